"""Frames without anybody, in the views that show persons: their share, and what to tell users about it."""

from collections.abc import Iterable

from cocon.shards.format import VideoInfo

MANY = 0.2
"""A larger share of the frames is worth a look."""

ADVICE = (
    "look at some with cocon shards show; persons in them may be too small or blurred for the network, see "
    "'Frames without anybody' in docs/backends.md"
)


def share(rows: Iterable[VideoInfo]) -> float | None:
    """The share of the frames of these videos that have nobody; None: it is not known."""
    known = [row for row in rows if row.usable and row.nobody >= 0]
    return sum(row.nobody for row in known) / sum(row.frames for row in known) if known else None


def sentence(view: str, part: float) -> str:
    """The share of a view in words, with advice when it is high."""
    text = f"{view}: nobody found in {100 * part:.{0 if part >= 0.1 or not part else 1}f} % of the frames"
    return f"{text}; {ADVICE}" if part > MANY else text
