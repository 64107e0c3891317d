"""The two files by which a command tells a job its videos, and the job names their kept results."""

from collections.abc import Sequence
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.files import read_json, write_json
from cocon.inference.archive.kept import KeptResults


def write_part(path: Path, kept: KeptResults, videos: Sequence[Video]) -> None:
    """Write the file that a job gets as ``--part``."""
    write_json(path, {"folder": kept.folder.name, "videos": [video.id for video in videos]})


def videos_of_part(path: Path, videos: Sequence[Video]) -> list[Video]:
    """Return those of all videos that belong to a part."""
    ids = set(read_json(path)["videos"])
    return [video for video in videos if video.id in ids]


def check_model(path: Path, kept: KeptResults) -> None:
    """Raise ConfigError if the job of a part has opened another model than the user's command."""
    if read_json(path)["folder"] != kept.folder.name:
        raise ConfigError("the model has changed since the command began", "run the command again")


def write_finished(path: Path, kept: KeptResults) -> None:
    """Write the names of a part's results, which is the output of its job."""
    write_json(_finished(path), kept.names)


def read_finished(path: Path) -> dict[str, str]:
    """Return the names of a part's results by the ids of their videos."""
    return dict(read_json(_finished(path)))


def _finished(part: Path) -> Path:
    return part.with_suffix(".done.json")
