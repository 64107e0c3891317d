"""Tells the user's edits in a table that follows its folders.

The hidden file ``.NAME.csv.json`` beside the table has what the folders had said about each clip. A cell that
differs from that is an edit of the user's. Edits must outlast the results with their :mod:`ledger
<cocon.datasets.known.ledger>`, so the file is no part of it, and names each clip by its path and its content.
"""

import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from pydantic import TypeAdapter

from cocon.datasets.known.recognition import SeenFile, recognise
from cocon.errors import DatasetError, OutputError
from cocon.files import atomic_path, check_output, read_json, write_json
from cocon.own.folder.levels import FolderLevels, Place
from cocon.system import ignore_unsupported

Cells = dict[str, str]
"""The cells of a row, by column."""


@dataclass(frozen=True)
class KnownClip:
    """A clip as the last run has seen it.

    Attributes:
        file: its file.
        place: what its folders said.
        split: the role that CoCon has given it, whatever the user has made of that.
        group: likewise its group.
        is_tested: whether its last row said "test".
        is_gone: whether its file has left the folder.
        last_rows: the rows of a clip that is gone, which it gets back if it returns.
        is_left_out: whether its last row said that it is not used.
        grouped_by: see :class:`~cocon.datasets.manifest.Video`; None if no run has noted that.
    """

    file: SeenFile
    place: Place
    split: str
    group: str
    is_tested: bool = False
    is_gone: bool = False
    last_rows: tuple[Cells, ...] = ()
    is_left_out: bool = False
    grouped_by: tuple[str, ...] | None = None


@dataclass(frozen=True)
class KnownClips:
    """The content of the hidden file.

    Attributes:
        levels: how the folders were read.
        clips: all clips that the folder has ever had.
        has_scenes: whether clips without labels have been grouped by their scenes.
        version: the version of the format.
    """

    levels: FolderLevels
    clips: tuple[KnownClip, ...]
    has_scenes: bool = False
    version: Literal[1] = 1

    def among(self, files: Sequence[SeenFile]) -> tuple[dict[str, KnownClip], list[KnownClip]]:
        """Return the clip of each file that is not new, by the file's path; and the clips without a file."""
        last = [clip for clip in self.clips if not clip.is_gone]
        gone = [clip for clip in self.clips if clip.is_gone]
        positions = recognise(files, [clip.file for clip in last], [clip.file for clip in gone])
        lost = dict(enumerate([*last, *gone]))
        recognised = {path: lost.pop(position) for path, position in positions.items()}
        return recognised, list(lost.values())


_FORMAT = TypeAdapter(KnownClips)


def known_clips_file(table: Path) -> Path:
    """Return the path of the hidden file that belongs to a table."""
    return table.with_name(f".{table.name}.json")


def read_known_clips(table: Path) -> KnownClips:
    """Read the clips that belong to a table.

    Raises:
        DatasetError: the file is damaged.
    """
    file = _upcoming_file(table) if _was_killed_after_table(table) else known_clips_file(table)
    try:
        return _FORMAT.validate_python(read_json(file))
    except ValueError:
        raise DatasetError(f"{file} is damaged", "delete it, and add --follow-folders once") from None


def write_known_clips(table: Path, known: KnownClips, new_table: bytes | None = None) -> None:
    """Write the clips of a table and, if it is given, its new content. A killed run changes both or none.

    Both wait under other names at first. From the moment that the table has its own, the waiting clips count.
    """
    if _was_killed_after_table(table):
        _upcoming_file(table).replace(known_clips_file(table))
    _upcoming_file(table).unlink(missing_ok=True)
    if new_table is None:
        write_json(known_clips_file(table), _FORMAT.dump_python(known))
        return
    check_output(table)
    with atomic_path(_upcoming_table(table)) as temporary:
        temporary.write_bytes(new_table)
    with ignore_unsupported():
        shutil.copymode(table, _upcoming_table(table))
    write_json(_upcoming_file(table), _FORMAT.dump_python(known))
    try:
        _upcoming_table(table).replace(table.resolve())
    except PermissionError:
        raise OutputError(
            f"{table} cannot be updated", "close it in your spreadsheet, and run again"
        ) from None
    _upcoming_file(table).replace(known_clips_file(table))


def forget_known_clips(table: Path) -> None:
    """Delete what is known about the clips of a table that is about to be written anew."""
    for file in (known_clips_file(table), _upcoming_file(table), _upcoming_table(table)):
        file.unlink(missing_ok=True)


def _was_killed_after_table(table: Path) -> bool:
    return _upcoming_file(table).exists() and not _upcoming_table(table).exists()


def _upcoming_file(table: Path) -> Path:
    return table.with_name(f".{table.name}.next.json")


def _upcoming_table(table: Path) -> Path:
    return table.resolve().with_name(f".{table.name}.next")
