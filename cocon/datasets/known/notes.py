"""What runs have noted about the content of each video.

Shards, tables and records name a video by its size and by the time that it had when its content was first
seen, its *original time*. The notes tell that time after a copy has given the file another one, and after the
file has gone. :mod:`cocon.workflow.records.fingerprints` keeps them up to date.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Self


class VideoNote(NamedTuple):
    """A video's file as a run has seen it. Times are ns since 1970.

    Attributes:
        path: its absolute path.
        size: its size in bytes.
        time: its modification time.
        original_time: the one that the results know it by.
        fingerprint: a hash of samples of its content; empty if none was noted.
        digest: a hash of all its content; empty if none was noted.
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
        measured: see :func:`cocon.files.measurements.measured`.
    """

    place: list[str] = field(default_factory=list)
    videos: Mapping[str, VideoNote] = field(default_factory=dict)
    former: Mapping[str, VideoNote] = field(default_factory=dict)
    measured: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        """Return the notes in a JSON object that has their attributes, with a list for each note."""
        videos = {key: VideoNote(*row) for key, row in stored["videos"].items()}
        former = {key: VideoNote(*row) for key, row in stored.get("former", {}).items()}
        return cls(stored["place"], videos, former, stored.get("measured", {}))
