"""Frames without anybody, in the views that show persons: how many there are, and what to do about it."""

from collections.abc import Iterable, Sequence

import numpy as np
from xxhash import xxh64_intdigest

from cocon.registry.views import VIEWS
from cocon.shards.codecs import encode_as
from cocon.shards.format import VideoInfo

MANY = 0.2
"""A larger share of the frames is worth a look."""

ADVICE = (
    "look at some with cocon shards show; persons in them may be too small or blurred for the network, see "
    "'Frames without anybody' in docs/backends.md"
)


def count(
    view: str, codec: str, rows: Sequence[VideoInfo], offsets: np.ndarray, checksums: np.ndarray | None
) -> list[int]:
    """Frames without anybody by video; -1 where that is not known, or the view does not show persons.

    Frames are not decoded: one without keypoints has no bytes, and all empty masks of a size have the same.

    Args:
        view: name of the view.
        codec: of its frames.
        rows: of all videos.
        offsets: ``int64`` (frames + 1), of each frame.
        checksums: ``uint64`` (frames), XXH64 of each; None: not known.
    """
    frames_V = np.array([row.frames for row in rows], np.int64)
    if codec == "keypoints":
        empty_F = np.diff(offsets) == 0
    elif VIEWS[view].content == "silhouette" and codec == "delta" and checksums is not None:
        sizes = {(row.height, row.width) for row in rows if row.usable}
        pictures = {size: encode_as("delta", np.zeros((*size, 1), np.uint8), 0) for size in sizes}
        sums = {size: xxh64_intdigest(picture) for size, picture in pictures.items()}
        expected_V = np.array([sums.get((row.height, row.width), 0) for row in rows], np.uint64)
        empty_F = checksums == np.repeat(expected_V, frames_V)
    else:
        return [-1] * len(rows)
    before_F = np.concatenate([[0], np.cumsum(empty_F)])
    end_V = np.cumsum(frames_V)
    counts: list[int] = (before_F[end_V] - before_F[end_V - frames_V]).tolist()
    return counts


def share(rows: Iterable[VideoInfo]) -> float | None:
    """The share of the frames of these videos that have nobody; None: it is not known."""
    known = [row for row in rows if row.usable and row.nobody >= 0]
    return sum(row.nobody for row in known) / sum(row.frames for row in known) if known else None


def sentence(view: str, part: float) -> str:
    """The share of a view in words, with advice when it is high."""
    text = f"{view}: nobody found in {100 * part:.{0 if part >= 0.1 or not part else 1}f} % of the frames"
    return f"{text}; {ADVICE}" if part > MANY else text
