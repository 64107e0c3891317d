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
        region: x, y, width and height of an arena, in pixels. Only the animals in it are read.
    """

    roles: tuple[tuple[str, ColumnRole], ...] = ()
    region: tuple[int, int, int, int] | None = None

    def with_defaults(self, roles: Mapping[str, ColumnRole]) -> Self:
        """Return options with further roles, for those columns that have none yet."""
        return self._replace(roles=tuple(sorted({**roles, **dict(self.roles)}.items())))


DEFAULT_OPTIONS = ReadOptions()


def read_as_option(column: str, role: str) -> str:
    """Return the command-line option that gives a column a role, for use in hints."""
    return f"--read-as {shlex.quote(f'{column}={role}')}"
