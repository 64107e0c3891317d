"""Lets a job count each video with its :mod:`original time <cocon.datasets.known.notes>`.

A job is given only a table of videos, so it finds the ledger from the place of that table.
"""

import re
from pathlib import Path

from cocon.datasets.known.ledger import has_ledger, read_notes
from cocon.shards.format import original_states

#: The folder of :mod:`cocon.datasets.shard_lists`, among a data set's results.
OF_SHARDS = ".shard_lists"
#: The table of an extraction lies so many folders below that of its data set, in ``logs/extract/``.
_DEEPEST_TABLE = 2
_TABLE_OF_SHARD = re.compile(r".+_(?P<shard>\d+)\.videos\.csv")


def folder_of_shard(results: Path, shard: int) -> Path:
    """Return where a run leaves the list and the ledger of one shard, given the data set's results."""
    return results / OF_SHARDS / f"{shard:05d}"


def results_around(table: Path) -> Path | None:
    """Return the folder of the data set's results that a table of videos lies in, if a run has noted any."""
    for folder in table.absolute().parents[: _DEEPEST_TABLE + 1]:
        if has_ledger(folder) or (folder / OF_SHARDS).is_dir():
            return folder
    return None


def _folder_of_ledger(table: Path) -> Path | None:
    """Return the folder with the ledger of a table's videos: that of its shard, or else of its data set."""
    results = results_around(table)
    if results and (match := _TABLE_OF_SHARD.fullmatch(table.name)):
        folder = folder_of_shard(results, int(match["shard"]))
        if has_ledger(folder):
            return folder
    return results


def use_original_states(table: Path | None) -> None:
    """Let the videos of a table among the results count with their original times, in this process."""
    original_states.clear()
    folder = _folder_of_ledger(table) if table else None
    notes = read_notes(folder).videos.values() if folder else ()
    for note in notes:
        if note.is_gone:
            original_states.setdefault((note.path, 0, 0), (note.size, note.original_time))
        elif note.time != note.original_time:
            original_states[note.path, note.size, note.time] = note.size, note.original_time
