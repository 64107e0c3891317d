"""The choices that determine how the file of a tracker or a sensor is read."""

import shlex
from collections.abc import Mapping
from typing import Literal, NamedTuple, Self

ColumnRole = Literal[
    "ignore", "channel", "keypoint", "individual", "sensor", "frame", "h", "min", "s", "ms", "us", "ns"
]
"""What a user can declare a column to be. A unit makes it the column of times."""


class ReadOptions(NamedTuple):
    """How a file is read.

    Attributes:
        roles: pairs of a column's name and its role, which overrule the reader's guesses.
        legacy: read as release 0.9.0 did, so that its finished projects and its models stay valid.
        region: x, y, width and height of an arena, in pixels. Only the animals in it are read.
        corrects_skeletons: whether NTU's furniture is left out, and MediaPipe's hands are moved to the depth
            of the pose's wrists. What release 0.13.0 has stored lacks this, and was read without it.
    """

    roles: tuple[tuple[str, ColumnRole], ...] = ()
    legacy: bool = False
    region: tuple[int, int, int, int] | None = None
    corrects_skeletons: bool = False

    def with_defaults(self, roles: Mapping[str, ColumnRole]) -> Self:
        """Return options with further roles, for those columns that have none yet."""
        return self._replace(roles=tuple(sorted({**roles, **dict(self.roles)}.items())))


DEFAULT_OPTIONS = ReadOptions(corrects_skeletons=True)


def read_as_option(column: str, role: str) -> str:
    """Return the command-line option that gives a column a role, for use in hints."""
    return f"--read-as {shlex.quote(f'{column}={role}')}"
