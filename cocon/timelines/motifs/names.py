"""Reads the table by which a user names motifs. Motifs that get one name are merged."""

import re
from pathlib import Path

from cocon.errors import DatasetError
from cocon.own.tables.columns import rows_of
from cocon.text.tables import check_text, open_table
from cocon.text.words import look_alike
from cocon.timelines.annotations.annotation import as_meant

_COLUMNS = {"motif": ["number"], "name": ["label", "class", "behaviour", "behavior"]}
_EXAMPLE = "write the columns motif,name, and rows such as motif_03,groom"
_MOTIF = re.compile(r"(?:motif[ _]?)?0*([1-9][0-9]{0,5})", re.IGNORECASE)


def read_motif_names(path: Path, last_number: int | None = None) -> dict[int, str]:
    """Return the names by the number of their motif. A row without a name leaves its motif as it is.

    Args:
        path: a CSV or Excel table with the columns ``motif`` and ``name``.
        last_number: the highest number that a motif has had, if that is known.

    Raises:
        DatasetError: the table is missing, a row is of no motif, or a motif has two names.
    """
    if not path.is_file():
        raise DatasetError(f"there is no table {path} with the names of motifs", _EXAMPLE)
    with open_table(path, _COLUMNS) as table:
        table.need("motif", "name", hint=_EXAMPLE)
        table.read_only(_COLUMNS)
        rows = rows_of(table, literal=False)
    names: dict[int, str] = {}
    spellings: dict[str, str] = {}
    for where, row in rows:
        check_text(row["name"], "name", where)
        name = as_meant(" ".join(row["name"].split()))
        if not name:
            continue
        match = _MOTIF.fullmatch(row["motif"])
        if not match or (last_number and int(match[1]) > last_number):
            raise DatasetError(f"{where}: there is no motif '{row['motif']}'", _EXAMPLE)
        name = spellings.setdefault(look_alike(name), name)
        if (other := names.setdefault(int(match[1]), name)) != name:
            raise DatasetError(f"{where}: {row['motif']} is already named '{other}'", "keep one of the rows")
    return names
