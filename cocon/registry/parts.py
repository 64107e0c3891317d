"""The parts that plugins have added to the tables, each with its code, its settings and its origin."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from cocon.errors import CheckpointError

Kind = Literal["encoder", "term", "pretraining", "view", "backend", "protocol", "dataset", "reader"]


@dataclass(frozen=True)
class Origin:
    """The statement of a plugin that has registered a part.

    Attributes:
        file: the plugin's file.
        line: a line of the statement.
        package: the package that the file belongs to, or "".
    """

    file: Path
    line: int
    package: str


@dataclass(frozen=True)
class Part:
    """A part that a plugin has registered.

    Attributes:
        kind: the function of :mod:`cocon.plugins` that has registered it.
        name: its name in the settings.
        origin: where it was registered.
        code: the user's function or class; for a pretraining, which has none, a function without effect.
        section: the class of its settings, which has a key for each keyword-only parameter of ``code``.
        suffixes: those of the files that a reader reads.
    """

    kind: Kind
    name: str
    origin: Origin
    code: Callable[..., Any]
    section: Any
    suffixes: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"the {self.kind} '{self.name}' of {self.origin.file.name}"


PARTS: dict[tuple[str, str], Part] = {}
"""All parts of plugins, by kind and name. A backend's name begins with its view, as in ``edges/canny``."""


def parts_of(kind: Kind) -> dict[str, Part]:
    """Return the parts of one kind, by name."""
    return {name: part for (_, name), part in PARTS.items() if part.kind == kind}


def missing_part(needed_by: object, kind: Kind, name: object) -> CheckpointError:
    """Return the error for a stored file that names an unknown part. Such a file never loads a plugin.

    Args:
        needed_by: the file, or words for it.
        kind: the kind of the part.
        name: what the file gives as its name.
    """
    return CheckpointError(
        f"{needed_by} needs the {kind} '{str(name)[:40]}', which is not loaded",
        "name its plugin with `--plugin FILE`, or in Python with `cocon.plugins.load(FILE)`; if it is not "
        "from a plugin, use the version of cocon that wrote it, or a later one",
    )
