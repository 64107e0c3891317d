"""Lists the videos of a kind of data set that a plugin has registered."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from cocon.config.schema.datasets import PluginDataset
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, Video
from cocon.datasets.published import Source
from cocon.errors import DatasetError
from cocon.registry.parts import Part
from cocon.registry.plugins import blamed_on

_REQUIRED = {"video", "split"}
_KEYS = {*_REQUIRED, "label", "group"}


def source_of(part: Part) -> Source:
    """Return the entry of a plugin's data set for the table of kinds."""
    return Source(part.name, partial(_list_videos, part), "put them below {videos}")


def _list_videos(part: Part, settings: PluginDataset) -> list[Video]:
    # With an absolute folder, a path that begins with it cannot be taken for one below it.
    folder = settings.videos.absolute()
    with blamed_on(part.origin.file, f"{part} cannot list {settings.videos}"):
        rows = list(part.code(folder, **dict(getattr(settings, part.name))))
    return [_video(part, row, settings.videos) for row in rows]


def _video(part: Part, row: Any, folder: Path) -> Video:
    if not isinstance(row, Mapping) or not _REQUIRED <= row.keys() <= _KEYS:
        hint = "yield dictionaries with the keys video and split, and optionally label and group"
        raise DatasetError(f"{part} yields {row!r:.200}", hint)
    path = folder.absolute() / row["video"]
    if not path.is_relative_to(folder.absolute()):
        raise DatasetError(f"{part} lists {path}, which is not below {folder}", "set `videos` to its folder")
    relative = path.relative_to(folder.absolute())
    roles = row["split"] if isinstance(row["split"], Mapping) else {"1": row["split"]}
    for role in roles.values():
        if role not in (TRAIN, VALIDATION, TEST, ""):
            raise DatasetError(f"{part} gives {relative} the split {role!r}", "use train, validation or test")
    video_id = relative.with_suffix("").as_posix()
    label, group = ("" if row.get(key) is None else str(row[key]) for key in ("label", "group"))
    splits = {str(name): role for name, role in roles.items()}
    return Video(video_id, folder / relative, label, group or video_id, splits)
