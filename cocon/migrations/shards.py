"""Upgrades what a shard says of itself, and the work folder of an unfinished one.

The frames stay as they are. :mod:`cocon.migrations.dct` decodes those of the first codec.

Version 2 of the format is read everywhere. Its attributes have strings of variable length, and it lacks
``frames/xxh64``, ``videos/nobody`` and the columns about the source file (``source_bytes``,
``source_modified``, ``source_sha256``). So only ``cocon shards verify`` finds damaged frames, by
``videos/crc32``; only ids are compared with a manifest; and a shard is up to date while it is newer than all
of its videos.
"""

import contextlib
import json
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Protocol

from cocon.files import fingerprint, write_text
from cocon.migrations.extraction import has_sampled_borders, upgraded_parameters


class Row(Protocol):
    """What is read here of the row of a video."""

    @property
    def borders(self) -> Sequence[int]:
        """The pixels that were cut off its frames."""


class Contents(NamedTuple):
    """What a shard holds.

    Attributes:
        parameters: those of its extraction, in today's form.
        has_checksums: whether each frame has one, and not only each video.
        has_sources: whether the rows describe the files that they were extracted from.
        is_outdated: whether these parameters give other frames today, so that none of them may be reused.
    """

    parameters: dict[str, Any]
    has_checksums: bool
    has_sources: bool
    is_outdated: bool


def contents_of(version: int, parameters: Mapping[str, Any], rows: Iterable[Row]) -> Contents:
    """Describe a shard of format 2 or 3, given its parameters as stored."""
    return Contents(upgraded_parameters(parameters), version > 2, version > 2, _is_outdated(parameters, rows))


def _is_outdated(parameters: Mapping[str, Any], rows: Iterable[Row]) -> bool:
    # Today's rule cuts less, and so leaves a video whole that the former one has left whole.
    return has_sampled_borders(parameters) and any(any(row.borders) for row in rows)


def upgraded_work_settings(stored: Mapping[str, Any], rows: Iterable[Row]) -> dict[str, Any] | None:
    """Return the settings of a work folder in today's form, or None if its videos may not be reused."""
    if _is_outdated(stored["parameters"], rows):
        return None
    return {**stored, "parameters": upgraded_parameters(stored["parameters"])}


def upgrade_work_folder(work: Path, settings: Mapping[str, Any], sources: Mapping[str, object]) -> None:
    """Give the work folder of an interrupted extraction today's name and layout.

    Args:
        work: where it lies today.
        settings: those of the shard's writer.
        sources: the state of each video's file, by its id, in the order of the shard.
    """
    of_one_pass = work.with_name(f".{work.name}")  # up to 0.14.0
    if of_one_pass.is_dir() and not work.exists():
        of_one_pass.rename(work)

    # 0.2.0 numbered its videos, and kept only a hash of the settings.
    key = work / "key"
    if not key.exists():
        return
    hashed = [settings[name] for name in ("version", "view", "codec", "parameters")]
    if key.read_text() != fingerprint([*hashed, list(sources.items())]):
        return
    for number, video_id in enumerate(sources):
        for folder in (work / "data", work / "rows"):  # the row last: without it the video is extracted again
            with contextlib.suppress(FileNotFoundError):
                (folder / f"{number:06d}").replace(folder / fingerprint(video_id))
    write_text(work / "settings.json", json.dumps(settings))
    key.unlink()
