"""Extracts views of videos with the settings of an encoder's training shards.

The extractors are a separate program: it runs in other processes, if needed with another Python.
"""

import os
import shutil
import sys
import tempfile
import weakref
from collections.abc import Callable, Generator, Mapping, Sequence
from concurrent.futures import FIRST_EXCEPTION, Future, wait
from dataclasses import dataclass, field
from functools import partial
from itertools import accumulate
from pathlib import Path
from typing import Any

from cocon.config.schema.extraction import DECODING
from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError, ConfigError
from cocon.export.parameters import settings_of
from cocon.inference.views.progress import Progress
from cocon.inference.views.worker import Listener, Worker
from cocon.machine.host import available_cores
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from cocon.shards.compare import differences
from cocon.shards.format import FileState
from cocon.shards.writer import VERSIONS

Parameters = Mapping[str, Mapping[str, Any]]
"""The attribute ``parameters`` of the training shards, by view."""
#: of a worker: its interpreter, and whether it runs the pretrained models
_Key = tuple[str, bool]
#: whole files of so many bytes, some minutes of video, fill a batch
_BATCH_BYTES = 32 << 20


@dataclass(frozen=True)
class Machine:
    """The resources of the extraction.

    Attributes:
        device: where networks run: ``auto``, ``cpu`` or ``cuda``.
        threads: of the CPU; None: all.
        interpreters: Python interpreter by name of the backend, if not this one.
        quiet: do not report the progress of the extraction.
    """

    device: str = "auto"
    threads: int | None = None
    interpreters: Mapping[str, Path] = field(default_factory=dict)
    quiet: bool = True

    def __post_init__(self) -> None:
        if self.device not in ("auto", "cpu", "cuda"):
            raise ConfigError(f"there is no device '{self.device}'", "use auto, cpu or cuda")
        if self.threads is not None and self.threads < 1:
            raise ConfigError("the number of threads must be at least 1")


class Extractor:
    """Extracts views into temporary shards, in processes that stay until :meth:`close`.

    The views of one interpreter share a process, which decodes every video once. With several threads the
    pretrained models have a process of their own. Each process may use all threads: which of them has more to
    do depends on the model and the video, and it takes over the cores when the others are done.
    """

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self._workers: dict[_Key, Worker] = {}
        self._folder: Path | None = None
        self._process = os.getpid()
        self._cleanup: Callable[[], object] = lambda: None

    def close(self) -> None:
        """End the processes and remove the temporary files; the next extraction starts new ones."""
        self._cleanup()
        self._workers, self._folder = {}, None

    def batches(
        self,
        videos: Sequence[Video],
        parameters: Parameters,
        at_once: int,
        meanwhile: Callable[[], object] = lambda: None,
    ) -> Generator[tuple[Sequence[Video], dict[str, ShardSet]], None, None]:
        """Extract videos in batches; the next batch is extracted while the caller reads one.

        Args:
            videos: with different ids.
            parameters: the views to extract.
            at_once: videos in a batch, at most.
            meanwhile: called once, while the first batch is extracted.

        Yields:
            The videos of a batch and their shards by view, which exist until the next batch is asked for. A
            video that cannot be decoded is skipped in them.

        Raises:
            CoConError: the extraction failed as a whole.
            CheckpointError: its result is not what the encoder was trained on (settings, weights).
        """
        if at_once < 1:
            raise ConfigError("the number of videos at a time must be at least 1")
        settings = {view: settings_of(view, known) for view, known in parameters.items()}
        parts = _in_batches(videos, at_once)
        firsts = [0, *accumulate(map(len, parts))]
        started: list[tuple[Path, list[Future[None]]]] = []
        groups = self._groups(parameters)
        progress = Progress(len(videos), groups, self.machine.quiet)

        def start(number: int) -> None:
            listeners = {key: partial(progress.update, key, firsts[number]) for key in groups}
            started.append(self._start(parts[number], parameters, settings, listeners))

        try:
            for number, part in enumerate(parts):
                if not started:
                    start(number)
                    meanwhile()
                folder, futures = started[0]
                for future in wait(futures, return_when=FIRST_EXCEPTION).done:
                    future.result()
                if number + 1 < len(parts):
                    start(number + 1)
                shards = {view: ShardSet.of_folder(folder / view) for view in parameters}
                for view, found in shards.items():
                    _compare(view, parameters[view], found.shards[0].parameters)
                yield part, shards
                shutil.rmtree(started.pop(0)[0])
        finally:
            if not all(future.done() for _, futures in started for future in futures):
                self.close()
            for folder, _ in started:
                shutil.rmtree(folder, ignore_errors=True)
            progress.close()

    @property
    def _threads(self) -> int:
        return self.machine.threads or available_cores()

    def _groups(self, parameters: Parameters) -> dict[_Key, list[str]]:
        """The views of each worker."""
        groups: dict[_Key, list[str]] = {}
        for view, known in parameters.items():
            python = str(self.machine.interpreters.get(str(known.get("backend")), sys.executable))
            groups.setdefault((python, view not in VIEWS and self._threads > 1), []).append(view)
        return groups

    def _start(
        self,
        videos: Sequence[Video],
        parameters: Parameters,
        settings: Mapping[str, str],
        listeners: Mapping[_Key, Listener],
    ) -> tuple[Path, list[Future[None]]]:
        """Hand a batch to the workers; returns the folder for ``<view>/00000.h5``, and their results."""
        # Cleaners remove old temporary folders, and the workers of a forked process are its parent's.
        if self._folder is None or not self._folder.is_dir() or self._process != os.getpid():
            self.close()
            self._process = os.getpid()
            self._folder = Path(tempfile.mkdtemp(prefix="cocon-extract-")).absolute()
            self._cleanup = weakref.finalize(self, _end, self._workers, self._folder, self._process)
        folder = Path(tempfile.mkdtemp(dir=self._folder))
        futures: list[Future[None]] = []
        for key, views in self._groups(parameters).items():
            if key in self._workers and not self._workers[key].alive:
                self._workers.pop(key).close()
            if key not in self._workers:
                self._workers[key] = Worker(key[0], self._folder)
            request = {
                "videos": {video.id: str(video.path.absolute()) for video in videos},
                "spans": {video.id: video.span for video in videos if video.span},
                "outputs": [(view, settings[view], str(folder / view / "00000.h5")) for view in views],
                "decoding": {name: value for name, value in parameters[views[0]].items() if name in DECODING},
                "threads": self._threads,
                "device": self.machine.device,
            }
            futures.append(self._workers[key].submit(request, listeners[key]))
        return folder, futures


def _in_batches(videos: Sequence[Video], at_once: int) -> list[list[Video]]:
    """A long recording ends its batch: it is encoded, and its result kept, while the next is extracted."""
    batches: list[list[Video]] = []
    size = 0
    for video in videos:
        if not batches or len(batches[-1]) == at_once or size >= _BATCH_BYTES:
            batches.append([])
            size = 0
        batches[-1].append(video)
        size += 0 if video.span else FileState.of(video.path).size
    return batches


def _end(workers: Mapping[Any, Worker], folder: Path, process: int) -> None:
    if process != os.getpid():
        return
    for worker in workers.values():
        worker.close()
    shutil.rmtree(folder, ignore_errors=True)


def _compare(view: str, expected: Mapping[str, Any], found: Mapping[str, Any]) -> None:
    different = differences({k: v for k, v in expected.items() if k not in (*VERSIONS, "version")}, found)
    if different:
        listed = "".join(f"\n    {key}: {change}" for key, change in different.items())
        raise CheckpointError(
            f"this version extracts {view} differently than for the training of the encoder:{listed}",
            "use the version of cocon that the encoder was trained with",
        )
