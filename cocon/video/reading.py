"""What pictures do not say about themselves: their rate, which of them are meant, and their scale.

Many readers of tables ask for a video's length or frames, so this is a context and no argument::

    with Reading(rate=30).applied():
        seconds = duration(folder)

A new thread or process has to apply it again.
"""

import contextlib
from collections.abc import Iterator, Mapping
from contextvars import ContextVar
from dataclasses import asdict, dataclass
from typing import Any, Self

#: The key of a reading among the parameters of a shard.
READING = "reading"


@dataclass(frozen=True)
class Reading:
    """How folders of frames and grey of more than 8 bit are read.

    Attributes:
        rate: the frames per second of a folder; None means 25. A video file has its own.
        series: of several series in a folder, the one with this word in its names; otherwise that in colour.
            Of several tracks in a file, the one with this title.
        levels: the 16-bit values that become black and white; None gives each video its own.
        timestamps: whether pictures that are named by the Unix time are shown at those times.
    """

    rate: float | None = None
    series: str | None = None
    levels: tuple[int, int] | None = None
    timestamps: bool = False

    @classmethod
    def of(cls, parameters: Mapping[str, Any]) -> Self:
        """Return the reading that a shard with these parameters was made with."""
        keys = parameters.get(READING) or {}
        levels = keys.get("levels")
        return cls(
            keys.get("rate"),
            keys.get("series"),
            tuple(levels) if levels else None,
            bool(keys.get("timestamps")),
        )

    def parameters(self) -> dict[str, Any]:
        """Return what a shard notes of it, which is nothing for the usual reading."""
        keys = {key: value for key, value in asdict(self).items() if value}
        if self.levels:
            keys["levels"] = list(self.levels)
        return {READING: keys} if keys else {}

    @contextlib.contextmanager
    def applied(self) -> Iterator[None]:
        """Read all videos in this way within the block."""
        token = _current.set(self)
        try:
            yield
        finally:
            _current.reset(token)


_USUAL = Reading()
_current = ContextVar("reading", default=_USUAL)


def current_reading() -> Reading:
    """Return the reading that is applied."""
    return _current.get()
