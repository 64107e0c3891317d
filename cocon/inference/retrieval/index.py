"""The search index, which holds a vector per video and per window, and its cache on disk."""

import contextlib
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.errors import CoConError, DatasetError
from cocon.files import atomic_path, check_folder, file_lock
from cocon.files.checked import read_npz, reading
from cocon.inference.views.windows import Windows
from cocon.text.progress import INDEXING, progress_of

log = logging.getLogger(__name__)

#: Progress is logged rarely, since an extraction reports its own.
_MIN_PROGRESS_STEP = 100

Embed = Callable[[Mapping[str, np.ndarray]], np.ndarray]
"""A function that maps features (N, D) by view to rows (N, E) whose dot products are similarities."""

#: Windows that share fewer seconds merely touch, however their times were rounded.
_TOUCHING = 1e-3


class Hit(NamedTuple):
    """A result: a video's file (its id if the file is not known), seconds in it, and the similarity."""

    video: str
    start: float
    end: float
    score: float


@dataclass(frozen=True)
class Index:
    """The R rows that a search ranks.

    Attributes:
        ids: the ids of the videos.
        video: the index of each row's video in ``ids``, (R,).
        times: start and end of each row, (R, 2), seconds.
        whole: whether a row is a whole video and not a window, (R,).
        vectors: float32 (R, E).
    """

    ids: Sequence[str]
    video: np.ndarray
    times: np.ndarray
    whole: np.ndarray
    vectors: np.ndarray

    def nearest(
        self, query_E: np.ndarray, k: int, *, whole: bool, file_of: Callable[[str], str]
    ) -> list[Hit]:
        """Return the rows with the largest dot products, best first. Ties keep their order.

        Args:
            query_E: the query's vector.
            k: the maximum number of hits.
            whole: whether to rank whole videos instead of windows. A window that overlaps a better one of the
                same file is left out.
            file_of: returns the file of a video id.
        """
        scores_R = self.vectors @ query_E.astype(np.float32)
        rows = np.flatnonzero(self.whole == whole)
        hits: list[Hit] = []
        hits_by_file: dict[str, list[Hit]] = {}
        for row in rows[np.argsort(-scores_R[rows], kind="stable")]:
            start, end = self.times[row].tolist()
            hit = Hit(file_of(self.ids[self.video[row]]), start, end, float(scores_R[row]))
            better = hits_by_file.setdefault(hit.video, [])
            if whole or all(min(end, other.end) - max(start, other.start) < _TOUCHING for other in better):
                better.append(hit)
                hits.append(hit)
                if len(hits) == k:
                    break
        return hits


def kept_index(
    path: Path, key: str, count: int, videos: Callable[[], Iterable[Windows]], embed: Embed
) -> Index:
    """Return the index cached in ``path``, and build it first if it is missing or outdated.

    Args:
        path: ``.npz`` file of the rows; their vectors are in a file of the same name with ``.f32``.
        key: identifies what it is computed from.
        count: number of videos, for showing the progress.
        videos: returns the videos' windows; it is called only if the index is built.
        embed: turns features into vectors.

    Raises:
        CoConError: the folder cannot be written, or no video has frames.
    """
    if index := _read(path, key):
        return index
    check_folder(path.parent)
    with file_lock(path.with_suffix(".lock")):
        if not _read(path, key):
            log.info("indexing %d videos into %s; this happens once", count, path.parent)
            counted = progress_of(videos(), count, INDEXING, min_step=_MIN_PROGRESS_STEP)
            _write(path, key, counted, embed)
        index = _read(path, key)
    assert index is not None
    return index


def is_current(path: Path, key: str) -> bool:
    """Return whether ``path`` holds a complete index with this key."""
    return _read(path, key) is not None


def shown(path: Path) -> str:
    """Format a path for display: relative to the working folder if it lies below it, else absolute."""
    path = path.absolute()
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)


def _read(path: Path, key: str) -> Index | None:
    """Read an index, or return None if it is missing, outdated or damaged."""
    with contextlib.suppress(CoConError), reading(path, "", DatasetError, missing="", damaged=""):
        arrays = read_npz(path)
        vectors = path.with_suffix(".f32")
        if str(arrays["key"]) == key:
            shape = len(arrays["video"]), int(arrays["width"])
            vectors_RE = np.memmap(vectors, "<f4", "r").reshape(shape)
            return Index(
                arrays["ids"].tolist(), arrays["video"], arrays["times"], arrays["whole"], vectors_RE
            )
    return None


def _write(path: Path, key: str, videos: Iterable[Windows], embed: Embed) -> None:
    """Write an index in which each video has one row as a whole, followed by a row per window."""
    ids = []
    times = []
    width = 0
    path.unlink(missing_ok=True)  # written last: an interrupted index must not look complete
    with atomic_path(path.with_suffix(".f32")) as temporary, temporary.open("wb") as file:
        for video in videos:
            if video.usable:
                rows_RE = np.concatenate([embed(video.mean()), embed(video.features)])
                file.write(rows_RE.astype("<f4").tobytes())
                ids.append(video.id)
                times.append(np.vstack([video.span, video.times]))
                width = rows_RE.shape[1]
        if not ids:
            raise DatasetError("no video has frames in all views", "see `cocon shards show --status`")
    video_R = np.repeat(np.arange(len(ids)), [len(rows) for rows in times])
    whole_R = np.diff(video_R, prepend=-1) > 0
    with atomic_path(path) as temporary, temporary.open("wb") as file:
        np.savez(file, key=key, width=width, ids=ids, video=video_R, times=np.vstack(times), whole=whole_R)
