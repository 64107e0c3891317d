"""Tells whether a saved table is of a project. Two projects may have videos of the same names."""

import logging
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from cocon.config.load import load_settings
from cocon.config.schema import FolderDataset
from cocon.errors import CoConError
from cocon.files import fingerprint
from cocon.text.terminal import printable

log = logging.getLogger(__name__)

#: The file among the results in which ``cocon suggest`` notes what it has suggested.
SUGGESTED = "suggested.json"


def project_cell(results: Path) -> str:
    """Return how a table names the project of ``results/<name>``: by that name, and a hash of its place."""
    folder = results.resolve()
    return f"{folder.name} {fingerprint(str(folder))[:8]}"


def read_settings(results: Path) -> FolderDataset | None:
    """Return the settings that ``cocon run`` wrote for these results, if they are in the working folder."""
    name = results.resolve().name
    file = Path(f"{name}.yaml")
    if not file.is_file():
        return None
    config = load_settings(files=[file], lenient=True)
    settings = config.datasets.get(name)
    if isinstance(settings, FolderDataset) and (config.results / name).resolve() == results.resolve():
        return settings
    return None


def is_of_project(table: Path, cells: Collection[str], results: Path) -> bool:
    """Return whether a table that lists a project's videos is that project's. In doubt, warn that it is not.

    Args:
        table: a saved table other than the one that the project's settings name.
        cells: those of its column of the project; all are empty if it has none.
        results: ``results/<name>``.
    """
    if project_cell(results) in cells:
        return True
    name = results.resolve().name
    if names := {cell.rpartition(" ")[0] for cell in cells if cell}:
        if name not in names:
            return False
        if table.resolve().parent == results.absolute().parent.parent.resolve():
            return True  # it has been moved together with the project
        _warn_of_doubt(table, f"a project {name} in another folder")
        return False
    beside = sorted(results.absolute().parent.iterdir())
    rivals = [other for other in beside if other.resolve() != results.resolve()]
    if any(_is_table_of(table, rival) for rival in rivals):
        return False
    for rival in rivals:
        if (rival / SUGGESTED).exists():
            _warn_of_doubt(table, f"the project {rival.name}")
            return False
    return True


def _warn_of_doubt(table: Path, owner: str) -> None:
    message = "%s is passed over, since it may be of %s; if it is of this one, give it with --table"
    log.warning(message, printable(str(table)), printable(owner))


def _is_table_of(table: Path, results: Path) -> bool:
    with suppress(CoConError):  # a fault in the settings of another project must not stop this one
        settings = read_settings(results)
        return bool(settings and settings.table and settings.table.resolve() == table.resolve())
    return False
