"""Keeps the scores of finished videos beside an output, so that a stopped command resumes."""

import base64
import contextlib
import io
import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple
from zipfile import BadZipFile

import numpy as np

from cocon.datasets.manifest import Video
from cocon.files import fingerprint, full_disk_named, write_text
from cocon.inference.outputs.result import NO_PERSON, OVERLAPPED, UNFAMILIAR, UNLIKE_ADAPTATION, Result
from cocon.inference.outputs.scores_file import from_arrays, to_arrays
from cocon.inference.views.reference import MORE_PERSONS
from cocon.shards.format import FileState

log = logging.getLogger(__name__)

#: These remarks are about what an intact video shows.
_NO_DAMAGE = {UNFAMILIAR, UNLIKE_ADAPTATION, MORE_PERSONS, NO_PERSON, OVERLAPPED}


class Finished(NamedTuple):
    """The results of a video, its own or one per person, and any text that the command has made of it."""

    results: list[Result]
    text: str = ""


class Journal:
    """The finished videos of a command, which ``.<output>.partial`` keeps for its next run.

    Args:
        videos: the videos whose results are wanted.
        output: the file that the command writes.
        job: JSON-like; all that the results depend on besides the video.
    """

    def __init__(self, videos: Sequence[Video], output: Path, job: Any) -> None:
        self._videos = videos
        self._path = output.with_name(f".{output.name}.partial")
        self._keys = {video.id: _key(video, job) for video in videos}
        self._by_key = dict(_entries(self._path))

    def finished(self) -> list[Finished]:
        """Return the videos that this run or an earlier one has finished, in order."""
        entries = []
        for video in self._videos:
            if entry := self._by_key.get(self._keys[video.id]):
                # The table's own columns may have been edited since.
                results = [replace(one, cells=video.cells, signals=video.signals) for one in entry.results]
                entries.append(entry._replace(results=results))
        return entries

    def complete(self, compute: Callable[[Sequence[Video]], Iterable[Finished]]) -> None:
        """Give the unfinished videos to ``compute``, and note each as soon as it is yielded."""
        pending = [video for video in self._videos if self._keys[video.id] not in self._by_key]
        if done_count := len(self._videos) - len(pending):
            log.info("resuming: %d of %d videos are done", done_count, len(self._videos))
        self._path.parent.mkdir(parents=True, exist_ok=True)
        try:
            with self._path.open("a", encoding="ascii") as file:
                for video, entry in zip(pending, compute(pending), strict=True):
                    key = self._keys[video.id]
                    self._by_key[key] = entry
                    if all(result.usable for result in entry.results):  # an unreadable video is tried again
                        with full_disk_named(self._path):
                            file.write(_line(key, entry))
                            file.flush()
        finally:
            if self._path.exists() and not self._path.stat().st_size:
                self._path.unlink()

    def clear(self) -> None:
        """Remove the file, once the outputs are written.

        If some videos were unreadable or damaged, it keeps the others, so that only those are computed again.
        """
        undamaged = [key for key in self._keys.values() if all(map(_is_undamaged, self._by_key[key].results))]
        if 0 < len(undamaged) < len(self._videos):
            write_text(self._path, "".join(_line(key, self._by_key[key]) for key in undamaged))
        else:
            self._path.unlink(missing_ok=True)


@contextlib.contextmanager
def resumed(
    videos: Sequence[Video],
    compute: Callable[[Sequence[Video]], Iterable[list[Result]]],
    output: Path,
    job: Any,
) -> Iterator[list[Result]]:
    """Provide the results of every video to the block that writes them, by way of a :class:`Journal`.

    ``compute`` yields the results of each video that it is given, in order.
    """
    journal = Journal(videos, output, job)
    journal.complete(lambda pending: map(Finished, compute(pending)))
    yield [result for entry in journal.finished() for result in entry.results]
    journal.clear()


def _is_undamaged(result: Result) -> bool:
    return set(result.remarks) <= _NO_DAMAGE


def _key(video: Video, job: Any) -> str:
    """Return a fingerprint of everything that a video's result depends on."""
    signals = (
        [name, file.path.absolute(), file.rate, file.options, file.offset, FileState.of(file.path)]
        for name, file in video.signals.items()
    )
    seconds = ([name, path.absolute(), FileState.of(path)] for name, path in video.second_videos.items())
    return fingerprint(
        [
            job,
            video.id,
            video.path.absolute(),
            video.span,
            FileState.of(video.path),
            *signals,
            *seconds,
            *video.states_of_pictures,
        ]
    )


def _line(key: str, entry: Finished) -> str:
    """Encode a journal entry. It starts with a line break, because the previous one may be cut short."""
    arrays = to_arrays(entry.results, timeline=entry.results[0].over_time is not None)
    if entry.text:
        arrays["text"] = np.array(entry.text)
    memory = io.BytesIO()
    np.savez_compressed(memory, allow_pickle=False, **arrays)
    return f"\n{key} {base64.b64encode(memory.getvalue()).decode()}"


def _entries(journal: Path) -> Iterator[tuple[str, Finished]]:
    """Yield the keys and entries in a journal, skipping damaged lines."""
    if not journal.is_file():
        return
    for line in journal.read_bytes().splitlines():
        with contextlib.suppress(ValueError, KeyError, EOFError, BadZipFile):
            key, content = line.split()
            arrays = np.load(io.BytesIO(base64.b64decode(content)))
            results, _ = from_arrays(arrays)
            yield key.decode(), Finished(results, str(arrays.get("text", "")))
