"""What runs have noted about the videos of a data set, in ``<results>/<data set>/fingerprints.json``.

Shards, tables and records name a video by its size and by the time that it had when its content was first
seen, its *original time*. The notes tell that time after a copy has given the file another one, and after the
file has gone. :mod:`cocon.workflow.records.fingerprints` keeps them up to date.
"""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, Self

from cocon.files import read_json, write_text

FILE = "fingerprints.json"
#: The table of an extraction lies so many folders below that of its data set, in ``logs/extract/``.
_DEEPEST_TABLE = 2
_TABLE_OF_SHARD = re.compile(r".+_(?P<shard>\d+)\.videos\.csv")
#: The folder of :mod:`cocon.datasets.shard_lists`, among a data set's results.
OF_SHARDS = ".shard_lists"

#: In a job: the size and the original time of videos, by their absolute path, size and time on the disk.
original_states: dict[tuple[str, int, int], tuple[int, int]] = {}


class VideoNote(NamedTuple):
    """A video's file as a run has seen it. Times are ns since 1970.

    Attributes:
        path: its absolute path.
        size: its size in bytes.
        time: its modification time.
        original_time: the one that the results know it by.
        fingerprint: a hash of samples of its content; releases before 0.13.0 have noted none.
        digest: a hash of all its content; releases before 0.16.0 have noted none.
        is_gone: whether the file was missing, and counted with its stored frames.
    """

    path: str
    size: int
    time: int
    original_time: int
    fingerprint: str = ""
    digest: str = ""
    is_gone: bool = False


@dataclass(frozen=True)
class VideoNotes:
    """The notes of a data set. A key is ``ORIGIN:ID``, where the origin is empty for the videos themselves.

    Attributes:
        place: the working folder and the folder of the videos, from which the paths have started.
        videos: the videos of the last run.
        former: the content that each had before its present one, or before it left the data set.
        measured: see :func:`cocon.files.absent_videos.measured`.
    """

    place: list[str] = field(default_factory=list)
    videos: Mapping[str, VideoNote] = field(default_factory=dict)
    former: Mapping[str, VideoNote] = field(default_factory=dict)
    measured: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Read the notes among a data set's results. They are empty if the file is missing or damaged."""
        with suppress(OSError, ValueError, TypeError, KeyError, AttributeError):
            stored = read_json(folder / FILE)
            videos = {key: VideoNote(*row) for key, row in stored["videos"].items()}
            former = {key: VideoNote(*row) for key, row in stored.get("former", {}).items()}
            return cls(stored["place"], videos, former, stored.get("measured", {}))
        return cls()

    def write(self, folder: Path) -> None:
        """Store the notes among a data set's results."""
        write_text(folder / FILE, json.dumps(vars(self)) + "\n")  # indenting takes several times as long


def folder_of_shard(results: Path, shard: int) -> Path:
    """Return where a run leaves the list and the notes of one shard, given the data set's results."""
    return results / OF_SHARDS / f"{shard:05d}"


def results_around(table: Path) -> Path | None:
    """Return the folder of the data set's results that a table of videos lies in, if a run has noted any."""
    for folder in table.absolute().parents[: _DEEPEST_TABLE + 1]:
        if (folder / FILE).is_file() or (folder / OF_SHARDS).is_dir():
            return folder
    return None


def _folder_of_notes(table: Path) -> Path | None:
    """Return the folder with the notes on a table's videos: that of its shard, or else of its data set."""
    results = results_around(table)
    if results and (match := _TABLE_OF_SHARD.fullmatch(table.name)):
        folder = folder_of_shard(results, int(match["shard"]))
        if (folder / FILE).is_file():
            return folder
    return results


def use_original_states(table: Path | None) -> None:
    """Let the videos of a table among the results count with their original times, in this process."""
    original_states.clear()
    folder = _folder_of_notes(table) if table else None
    notes = VideoNotes.read(folder).videos.values() if folder else ()
    for note in notes:
        if note.is_gone:
            original_states.setdefault((note.path, 0, 0), (note.size, note.original_time))
        elif note.time != note.original_time:
            original_states[note.path, note.size, note.time] = note.size, note.original_time
