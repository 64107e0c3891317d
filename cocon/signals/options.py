"""The choices that determine how the file of a tracker or a sensor is read."""

import shlex
from collections.abc import Mapping
from typing import Literal, NamedTuple, Self

ColumnRole = Literal[
    "ignore", "channel", "keypoint", "individual", "sensor", "frame", "h", "min", "s", "ms", "us", "ns"
]
"""What a user can declare a column to be. A unit makes it the column of times."""


class ReadOptions(NamedTuple):
    """How a file is read. Shards, models and fingerprints hold the values in this order, without their names.

    Attributes:
        roles: pairs of a column's name and its role, which overrule the reader's guesses.
        literal: whether the file is taken as it stands, without the inferences that the properties name.
        region: x, y, width and height of an arena, in pixels. Only the animals in it are read.
        corrects_skeletons: whether NTU's furniture is left out, and MediaPipe's hands are moved to the depth
            of the pose's wrists. It is off where the stored values lack it.
    """

    roles: tuple[tuple[str, ColumnRole], ...] = ()
    literal: bool = False
    region: tuple[int, int, int, int] | None = None
    corrects_skeletons: bool = False

    @property
    def reads_clocks(self) -> bool:
        """Whether dates and times of day are understood in any notation, and place files and events."""
        return not self.literal

    @property
    def finds_individuals(self) -> bool:
        """Whether animals and devices are also told apart where no known format or role marks them."""
        return not self.literal

    @property
    def keeps_only_measurements(self) -> bool:
        """Whether counters, derived vectors, totals, remarks and exports of events are recognised as such."""
        return not self.literal

    @property
    def repairs_tracks(self) -> bool:
        """Whether swaps, empty frames and doubtful points are mended, and saved corrections are read."""
        return not self.literal

    def with_defaults(self, roles: Mapping[str, ColumnRole]) -> Self:
        """Return options with further roles, for those columns that have none yet."""
        return self._replace(roles=tuple(sorted({**roles, **dict(self.roles)}.items())))


DEFAULT_OPTIONS = ReadOptions(corrects_skeletons=True)


def read_as_option(column: str, role: str) -> str:
    """Return the command-line option that gives a column a role, for use in hints."""
    return f"--read-as {shlex.quote(f'{column}={role}')}"
