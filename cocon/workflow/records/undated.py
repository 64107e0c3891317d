"""Judges the videos and results of which no run has noted a hash, by the little that is known of them.

That is so after a run was killed, and in a project without a ledger. The next run notes them.
"""

import os
from contextlib import suppress
from pathlib import Path

from cocon.datasets.known.notes import VideoNote, VideoNotes
from cocon.datasets.manifest import read_manifest
from cocon.errors import CoConError
from cocon.files import read_json
from cocon.registry.views import SECOND_VIDEO
from cocon.shards import ShardSet
from cocon.shards.format import FileState

#: seconds by which a file may be newer than its job's end, on slow file systems or with other clocks
_CLOCK_TOLERANCE = 60


def was_written_after_its_job(path: str, record: Path, ended: float) -> bool:
    """Return whether an output is clearly newer than its job's end, although its record was not copied."""
    return os.path.getmtime(path) - ended > _CLOCK_TOLERANCE >= abs(record.stat().st_mtime - ended)


def have_lost_their_times(folder: Path) -> bool:
    """Return whether a copy has given a record among a data set's results a new time."""
    for record in folder.glob("made/**/*.json"):
        with suppress(OSError, ValueError, KeyError, TypeError):
            if record.stat().st_mtime - read_json(record)["at"] > _CLOCK_TOLERANCE:
                return True
    return False


def notes_from_results(folder: Path) -> VideoNotes:
    """Return notes without hashes, from the manifest and the shards among a data set's results."""
    table = folder / "manifest.csv"
    if not table.exists():  # the data set is only pretrained on
        table = min(folder.glob("pretraining*.csv"), default=table)
    notes: dict[str, FileState] = {}
    with suppress(CoConError, OSError):
        states = {f":{video.id}": video.source for video in read_manifest(table)}
        notes |= {key: state for key, state in states.items() if state.known}
        # The manifest lacks the files of further cameras.
        for shards in folder.glob(f"shards/*{SECOND_VIDEO}"):
            rows = ShardSet.of_folder(shards).videos.values()
            notes |= {f"{shards.stem}:{row.id}": row.source for row in rows if row.source.known}
    return VideoNotes(videos={key: VideoNote("", size, time, time) for key, (size, time, _) in notes.items()})
