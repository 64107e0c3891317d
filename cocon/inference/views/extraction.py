"""Extracts views of videos with the settings of an encoder's training shards.

The extractors are a separate program: it runs in other processes, if needed with another Python.
"""

import os
import shutil
import sys
import tempfile
import weakref
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from concurrent.futures import FIRST_EXCEPTION, Future, wait
from dataclasses import asdict, dataclass, field
from functools import partial
from itertools import chain, groupby, islice
from pathlib import Path
from threading import Lock
from typing import Any, NamedTuple

import numpy as np

from cocon.config.schema.extraction import decoding_of
from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError, ConfigError
from cocon.export.parameters import settings_of
from cocon.files import full_disk_named, leftovers
from cocon.inference.views.worker import Listener, Worker, new_worker
from cocon.installation import is_installed
from cocon.machine.exit_status import stops_postponed
from cocon.machine.gpu.choice import choose_device
from cocon.machine.host import available_cores
from cocon.registry.backends import FROM_FILES
from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.shards.compare import differences
from cocon.shards.format import FileState
from cocon.shards.reader import close_files
from cocon.shards.writer import VERSIONS
from cocon.text.progress import Progress
from cocon.video.footage import decoding_key
from cocon.video.precomputed import EXPECTED
from cocon.video.reading import READING, Reading
from cocon.video.subject import Subject

Parameters = Mapping[str, Mapping[str, Any]]
"""The attribute ``parameters`` of the training shards, by view."""
#: Identifies a kind of worker: its interpreter, and whether it runs the pretrained models.
_Key = tuple[str, bool]
#: A batch is full once its whole files have this many bytes, which is some minutes of video.
_BATCH_BYTES = 32 << 20
#: The maximum number of parallel copies of a worker. Each takes some hundred MB.
_REPLICAS = 4
#: A recording of up to this many chunks is so short that the survey of its scene may decode all of it.
_FEW_CHUNKS = 4


@dataclass(frozen=True)
class Machine:
    """The resources of the extraction.

    Attributes:
        device: where networks run: ``auto``, ``cpu`` or ``cuda``.
        threads: the number of CPU threads; None means all.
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

    @property
    def on_gpu(self) -> bool:
        """Whether encoders run on a GPU; raises as :func:`~cocon.machine.gpu.choice.choose_device`."""
        if self.device == "auto" and not is_installed("torch"):
            return False
        return choose_device(self.device, "training") != "cpu"


class _Batch(NamedTuple):
    """A started batch: the folder for ``<view>/00000.h5``, its size, its replica, and its results."""

    folder: Path
    videos: int
    replica: int
    futures: list[Future[None]]

    @property
    def running(self) -> bool:
        return not all(future.done() for future in self.futures)


class _SlowestWorker:
    """Shows the progress of the slowest of several workers, which all extract the same videos."""

    def __init__(self, workers: Iterable[_Key], progress: Progress) -> None:
        self._progress = progress
        self._done = dict.fromkeys(workers, 0.0)
        self._done_by_batch: dict[tuple[_Key, int], float] = {}
        self._lock = Lock()

    def update(self, worker: _Key, batch: int, videos: float) -> None:
        """Record that ``worker`` has finished this many ``videos`` of the batch with the number ``batch``."""
        with self._lock:
            self._done[worker] += videos - self._done_by_batch.get((worker, batch), 0)
            self._done_by_batch[worker, batch] = videos
            self._progress.show(min(self._done.values()))


class Extractor:
    """Extracts views into temporary shards, in processes that stay until :meth:`close`.

    The views of one interpreter share a process, which decodes every video once. With several threads the
    pretrained models have a process of their own. Each process may use all threads: which of them has more to
    do depends on the model and the video, and it takes over the cores when the others are done.

    A ``subject`` with a contrast is found even where it keeps its place, and is stored at its usual size.
    Weights in the folder ``networks`` are used before those of the cache.
    """

    def __init__(
        self, machine: Machine, subject: Subject | None = None, networks: Path | None = None
    ) -> None:
        self._bundles = [str(networks)] if networks else []
        self.machine = machine
        self._subject = asdict(subject) if subject and subject.contrast else None
        self._workers: dict[tuple[_Key, int], Worker] = {}
        self._warned: set[str] = set()
        self._folder: Path | None = None
        self._process = os.getpid()
        self._cleanup: Callable[[], object] = lambda: None

    def close(self) -> None:
        """End the processes and remove the temporary files; the next extraction starts new ones."""
        close_files()
        self._cleanup()
        self._workers = {}
        self._warned = set()
        self._folder = None

    def batches(
        self,
        videos: Sequence[Video],
        parameters: Parameters,
        at_once: int,
        meanwhile: Callable[[], object] = lambda: None,
        side_by_side: bool = False,
    ) -> Generator[tuple[Sequence[Video], dict[str, ShardSet]], None, None]:
        """Extract videos in batches; the next batch is extracted while the caller reads one.

        Args:
            videos: the videos, with distinct ids.
            parameters: the views to extract.
            at_once: the maximum size of a batch. It is exceeded to keep the regions of one file together,
                and with ``side_by_side`` the chunks of a short recording.
            meanwhile: called once, while the first batch is extracted.
            side_by_side: on a CPU, let replicas of the workers share the batches and the threads. One
                process decodes one video at a time, which leaves cores idle if the views are cheap.

        Yields:
            The videos of a batch and their shards by view, which exist until the next batch is asked for. A
            video that cannot be decoded is skipped in them.

        Raises:
            CoConError: the extraction failed as a whole.
            CheckpointError: its result is not what the encoder was trained on (settings, weights).
        """
        if at_once < 1:
            raise ConfigError("the number of videos at a time must be at least 1")
        settings = {view: settings_of(view, view_parameters) for view, view_parameters in parameters.items()}
        parts, replicas = self._plan(videos, parameters, at_once, side_by_side)
        waiting = enumerate(parts)
        groups = self._groups(parameters)
        threads = self._threads // replicas
        if replicas > 1 and not self.machine.threads:
            threads = max(threads, 2)  # the replica with the last batch takes over a core that is free
        started: list[_Batch] = []
        progress = Progress(len(videos), quiet=self.machine.quiet)
        slowest = _SlowestWorker(groups, progress)

        def start(batches: int) -> None:
            """Start this many of the waiting batches, each on the replica with the fewest queued videos."""
            for number, part in islice(waiting, batches):
                queued_videos = [0] * replicas
                for batch in started:
                    if batch.running:
                        queued_videos[batch.replica] += batch.videos
                idlest = queued_videos.index(min(queued_videos))
                listeners = {key: partial(slowest.update, key, number) for key in groups}
                started.append(self._start(part, parameters, settings, listeners, idlest, threads))

        try:
            for part in parts:
                if not started:
                    # Batches differ in length and are taken in order, so each replica has one in reserve.
                    start(2 * replicas if replicas > 1 else 1)
                    meanwhile()
                folder, *_, futures = started[0]
                for future in wait(futures, return_when=FIRST_EXCEPTION).done:
                    future.result()
                start(1)
                shards = {view: ShardSet.of_folder(folder / view) for view in parameters}
                for view, view_shards in shards.items():
                    _compare(view, parameters[view], view_shards.shards[0].parameters)
                yield part, shards
                shutil.rmtree(started.pop(0).folder)
        finally:
            if any(batch.running for batch in started):
                self.close()
            for batch in started:
                shutil.rmtree(batch.folder, ignore_errors=True)
            progress.close()

    def detect_persons(self, frames_THWC: np.ndarray) -> np.ndarray:
        """Return MoveNet's candidates in RGB frames, (T, 6, 5): x1, y1, x2, y2 in px, and the score.

        Raises:
            CoConError: the detector cannot be downloaded or run.
        """
        scratch = self._scratch()
        python = str(self.machine.interpreters.get("movenet", sys.executable))
        with tempfile.TemporaryDirectory(dir=scratch, ignore_cleanup_errors=True) as folder:
            frames_file = Path(folder, "frames.npy")
            candidates_file = Path(folder, "candidates.npy")
            with full_disk_named(frames_file):
                np.save(frames_file, frames_THWC)
            request = {
                "frames": str(frames_file),
                "candidates": str(candidates_file),
                "threads": self._threads,
                "device": self.machine.device,
                "bundles": self._bundles,
            }
            self._worker((python, False), 0, scratch).submit(request, lambda _: None).result()
            return np.asarray(np.load(candidates_file))

    def _plan(
        self, videos: Sequence[Video], parameters: Parameters, at_once: int, side_by_side: bool
    ) -> tuple[list[list[Video]], int]:
        """Divide the videos into batches, and choose how many replicas of the workers share them."""
        small_batches = _in_batches(videos, (at_once + 1) // 2)
        # Pretrained models keep all cores busy, and would be in memory once for each replica.
        has_pretrained = any(view_named(view).is_pretrained for view in parameters)
        if not side_by_side or len(small_batches) < 2 or has_pretrained or self.machine.on_gpu:
            return _in_batches(videos, at_once), 1
        replicas = min(self._threads, len(small_batches), _REPLICAS)
        if replicas > 1 and parameters.get("mask", {}).get("backend") == "motion":
            return _short_ones_joined(small_batches, replicas), replicas
        return small_batches, replicas

    @property
    def _threads(self) -> int:
        return self.machine.threads or available_cores()

    def _groups(self, parameters: Parameters) -> dict[_Key, list[str]]:
        """Group the views by the kind of worker that extracts them."""
        groups: dict[_Key, list[str]] = {}
        for view, view_parameters in parameters.items():
            python = str(self.machine.interpreters.get(str(view_parameters.get("backend")), sys.executable))
            runs_apart = view_named(view).is_pretrained and self._threads > 1
            groups.setdefault((python, runs_apart), []).append(view)
        return groups

    def _start(
        self,
        videos: Sequence[Video],
        parameters: Parameters,
        settings: Mapping[str, str],
        listeners: Mapping[_Key, Listener],
        replica: int,
        threads: int,
    ) -> _Batch:
        """Hand a batch to one replica of the workers."""
        scratch = self._scratch()
        folder = Path(tempfile.mkdtemp(dir=scratch))
        futures: list[Future[None]] = []
        for key, views in self._groups(parameters).items():
            as_trained = Reading.of(parameters[views[0]])
            request = {
                READING: asdict(videos[0].readings.get(view_named(views[0]).origin, as_trained)),
                "videos": {video.id: str(video.path.absolute()) for video in videos},
                "spans": {video.id: video.span for video in videos if video.span},
                "outputs": [(view, settings[view], str(folder / view / "00000.h5")) for view in views],
                "decoding": decoding_of(parameters[views[0]]),
                "precomputed": {
                    view: _folders_of_pictures(view, videos)
                    for view in views
                    if parameters[view].get("backend") == FROM_FILES
                },
                "threads": threads,
                "device": self.machine.device,
                "subject": self._subject,
                "bundles": self._bundles,
            }
            futures.append(self._worker(key, replica, scratch).submit(request, listeners[key]))
        return _Batch(folder, len(videos), replica, futures)

    def _scratch(self) -> Path:
        """Return the temporary folder of the workers."""
        # Cleaners remove old temporary folders, and the workers of a forked process are its parent's.
        if self._folder is None or not self._folder.is_dir() or self._process != os.getpid():
            self.close()
            self._process = os.getpid()
            leftovers.clear_scratch()
            self._folder = Path(tempfile.mkdtemp(prefix=leftovers.scratch_prefix("extract"))).absolute()
            self._cleanup = weakref.finalize(self, _end, self._workers, self._folder, self._process)
        return self._folder

    def _worker(self, key: _Key, replica: int, scratch: Path) -> Worker:
        """Return a running worker, and start one if there is none or it has died."""
        if (key, replica) in self._workers and not self._workers[key, replica].alive:
            self._workers.pop((key, replica)).close()
        if (key, replica) not in self._workers:
            with stops_postponed():
                self._workers[key, replica] = new_worker(key[0], scratch)
            self._workers[key, replica].warned = self._warned
        return self._workers[key, replica]


def _folders_of_pictures(view: str, videos: Sequence[Video]) -> dict[str, str]:
    """Return the folders of a precomputed view by the video's path. Raises ConfigError if none was given."""
    if not all(view in video.precomputed for video in videos):
        raise ConfigError(
            f"the model was trained on precomputed {view}, and needs it for new videos too",
            f"use `cocon predict --view {view}=FOLDER`, with a subfolder of {EXPECTED[view]} for each video",
        )
    folders = {video.path: video.precomputed[view] for video in videos}
    return {str(path.absolute()): str(folder.absolute()) for path, folder in folders.items() if folder}


def _in_batches(videos: Sequence[Video], at_once: int) -> list[list[Video]]:
    """Divide videos into batches of ``at_once``, keeping the regions of one file together.

    A long recording ends its batch, so that it is encoded and its result kept while the next is extracted.
    """
    batches: list[list[Video]] = []
    size = 0
    for _, (video, *regions) in groupby(videos, lambda video: decoding_key(video.id, video.path, video.span)):
        if not batches or len(batches[-1]) >= at_once or size >= _BATCH_BYTES:
            batches.append([])
            size = 0
        batches[-1] += [video, *regions]
        size += 0 if video.span else FileState.of(video.path).size
    return batches


def _short_ones_joined(batches: Sequence[list[Video]], replicas: int) -> list[list[Video]]:
    """Join the batches of each short file into one, while later batches keep the other replicas busy.

    For the mask of motion, every replica that gets a chunk surveys the whole file.
    """
    joined: list[list[Video]] = []
    remaining = len(batches)
    for _, group in groupby(batches, lambda batch: batch[0].path):
        file_batches = list(group)
        remaining -= len(file_batches)
        is_short = len(file_batches) <= _FEW_CHUNKS and remaining >= len(file_batches) * (replicas - 1)
        joined += [list(chain.from_iterable(file_batches))] if is_short else file_batches
    return joined


def _end(workers: Mapping[Any, Worker], folder: Path, process: int) -> None:
    """Close the workers and remove their folder, unless this process is a fork of their owner."""
    if process != os.getpid():
        return
    for worker in workers.values():
        worker.close()
    shutil.rmtree(folder, ignore_errors=True)


def _compare(view: str, expected: Mapping[str, Any], actual: Mapping[str, Any]) -> None:
    """Raise CheckpointError if a view was extracted with other parameters than in training."""
    ignored = [*VERSIONS, "version", READING]
    if "weights" in expected:  # they identify a pretrained model, wherever it lies
        ignored.append("model")
    different = differences({key: value for key, value in expected.items() if key not in ignored}, actual)
    if view_named(view).is_pretrained and different.keys() & {"weights", "processor"}:
        raise CheckpointError(
            f"the pretrained model {actual['model']} has changed since the training: its weights, its "
            "config.json or the settings of its processor differ, as they may after it is saved again",
            "restore its former files, or train again with the present ones",
        )
    if different:
        listed = "".join(f"\n    {key}: {change}" for key, change in different.items())
        raise CheckpointError(
            f"this version extracts {view} differently than for the training of the encoder:{listed}",
            "use the version of cocon that the encoder was trained with",
        )
