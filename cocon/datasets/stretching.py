"""When the file of a clip is stretched to the clip's length, and not placed by its time."""

from typing import Literal

Stretch = Literal["alike", "never"]
"""Which files of a whole clip are stretched.

A trimmed clip stretches those that last about as long or have no clock, and a timeline none.
"""

#: Without timestamps, two files of one action may differ by this factor, and by so many seconds. They are
#: trimmed separately, and their rates are nominal: UTD-MHAD's sensor lasts 0.7 to 1.4 times as long.
_MOST_FACTOR = 1.5
_MOST_SECONDS = 3.0
#: With timestamps, they begin and end within this share of the clip, and within so many seconds.
_NEGLIGIBLE_SHARE = 0.1
_NEGLIGIBLE_SECONDS = 1.0


def last_alike(seconds: float, clip_seconds: float) -> bool:
    """Return whether a file whose length follows from a rate shows the same action as its clip."""
    shorter, longer = sorted([seconds, clip_seconds])
    return longer <= min(_MOST_FACTOR * shorter, shorter + _MOST_SECONDS)


def negligible_seconds(clip_seconds: float) -> float:
    """Return by how much a file may miss the beginning or the end of a clip, and still cover it."""
    return min(_NEGLIGIBLE_SHARE * clip_seconds, _NEGLIGIBLE_SECONDS)
