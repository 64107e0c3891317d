"""The entry ``made`` of the file that a run keeps. A run writes it, and it has no setting of the user's."""

from pathlib import Path
from typing import Any

from pydantic import BaseModel, Field

KEY = "made"


class Made(BaseModel):
    """How a run was made, apart from its settings. Paths of copies begin in the folder of the file.

    Attributes:
        command: the command line, without secrets.
        finished: whether all its jobs have succeeded.
        versions: those of Python and the packages, and under ``git`` the revision of this code.
        trained_by: the code that has trained each finished encoder of the run, in words.
        hidden: the values that have stars in the place of secrets, by dotted key.
        copies: the copy of each plugin and table, by the path that the settings give.
        known_files: the copy of each data set's ledger, which has any split that CoCon has chosen.
        backends: those that were chosen for masks and poses, by data set and view.
        defaults: those of each data set, as :mod:`cocon.config.defaults` stores them.
        file: the file that it was read from.
        replaced: the paths of the plugins and tables that have changed, by the copy that is read instead.
    """

    command: str = ""
    finished: bool = False
    versions: dict[str, str] = {}
    trained_by: dict[str, str] = {}
    hidden: dict[str, str] = {}
    copies: dict[str, Path] = {}
    known_files: dict[str, Path] = {}
    backends: dict[str, dict[str, str]] = {}
    defaults: dict[str, dict[str, dict[str, Any]]] = {}
    file: Path = Field(Path(), exclude=True)
    replaced: dict[Path, str] = Field({}, exclude=True)

    def as_named(self, path: Path) -> str:
        """Return the path that the settings give for a plugin or a table, also if this is its copy."""
        return self.replaced.get(path, str(path))

    @property
    def code(self) -> str:
        """The release and the git revision, in words."""
        commit, dirty, _ = self.versions.get("git", "").partition("-dirty")
        words = [f"cocon {self.versions.get('cocon', '')}"]
        if commit:
            words.append(f"commit {commit[:12]}")
        if dirty:
            words.append("with changes")
        return ", ".join(words)
