"""Keeps the scores of finished videos beside an output, so that a stopped command resumes."""

import base64
import contextlib
import io
import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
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


@contextlib.contextmanager
def resumed(
    videos: Sequence[Video],
    compute: Callable[[Sequence[Video]], Iterable[list[Result]]],
    output: Path,
    job: Any,
) -> Iterator[list[Result]]:
    """Provide the results of every video, computing only those that an earlier run has not finished.

    The journal ``.<output>.partial`` is removed when the block succeeds. If some videos were unreadable or
    damaged, it keeps the others, so that the same command computes only those again.

    Args:
        videos: the videos whose results are wanted.
        compute: yields the results of each video that it is given, in order: its own, or one per person.
        output: the file that the block writes.
        job: JSON-like; all that the scores depend on besides the video.
    """
    journal = output.with_name(f".{output.name}.partial")
    keys = {video.id: _key(video, job) for video in videos}
    done = dict(_entries(journal))
    pending = [video for video in videos if keys[video.id] not in done]
    if len(pending) < len(videos):
        log.info("resuming: %d of %d videos are done", len(videos) - len(pending), len(videos))
    journal.parent.mkdir(parents=True, exist_ok=True)
    try:
        with journal.open("a", encoding="ascii") as file:
            for video, results in zip(pending, compute(pending), strict=True):
                done[keys[video.id]] = results
                if all(result.usable for result in results):  # an unreadable video is tried again
                    with full_disk_named(journal):
                        file.write(_line(keys[video.id], results))
                        file.flush()
    finally:
        if journal.exists() and not journal.stat().st_size:
            journal.unlink()
    # The table's own columns may have been edited since.
    yield [
        replace(result, cells=video.cells, signals=video.signals)
        for video in videos
        for result in done[keys[video.id]]
    ]
    undamaged = [key for key in keys.values() if all(map(_is_undamaged, done[key]))]
    if 0 < len(undamaged) < len(videos):
        write_text(journal, "".join(_line(key, done[key]) for key in undamaged))
    else:
        journal.unlink(missing_ok=True)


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


def _line(key: str, results: Sequence[Result]) -> str:
    """Encode a journal entry. It starts with a line break, because the previous one may be cut short."""
    memory = io.BytesIO()
    np.savez_compressed(memory, allow_pickle=False, **to_arrays(results, results[0].over_time is not None))
    return f"\n{key} {base64.b64encode(memory.getvalue()).decode()}"


def _entries(journal: Path) -> Iterator[tuple[str, list[Result]]]:
    """Yield the keys and results in a journal, skipping damaged lines."""
    if not journal.is_file():
        return
    for line in journal.read_bytes().splitlines():
        with contextlib.suppress(ValueError, KeyError, EOFError, BadZipFile):
            key, content = line.split()
            results, _ = from_arrays(np.load(io.BytesIO(base64.b64decode(content))))
            yield key.decode(), results
