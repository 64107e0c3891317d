"""Finds the lists and the videos of a public data set in a copy of any layout.

A video is known by its name alone, without suffix and in any capitals: the zips of UCF101 have
``v_HandstandPushups_*``, where its lists have ``v_HandStandPushups_*``. Paths are strings here, since 240,000
objects of ``Path`` take seconds. ``settings`` is the data set's section of the configuration.
"""

import os
import re
from collections import defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from cocon.config.schema import COMMON
from cocon.datasets.identity import fingerprint_of
from cocon.datasets.manifest import Video
from cocon.datasets.registry import source
from cocon.errors import DatasetError
from cocon.files.file_managers import is_hidden
from cocon.files.videos import VIDEO_SUFFIXES
from cocon.video.series import PICTURE_SUFFIXES

#: Matches the name of a numbered picture, unless it is flow, such as flow_x_00001.jpg or y_00001.jpg.
_FRAME = re.compile(rf"(?i)(?!\.|flow|[xy]_\d).*\d.*({'|'.join(map(re.escape, PICTURE_SUFFIXES))})")
_PUBLISHED_SUFFIX = {"ucf101": ".avi", "hmdb51": ".avi", "kinetics400": ".mp4"}


def name_of(path: str) -> str:
    """Return what identifies a video: its name in small letters, without suffixes such as ``.avi.mp4``."""
    name = path.rpartition(os.sep)[2].lower()
    while name.endswith(VIDEO_SUFFIXES):
        name = name.rpartition(".")[0]
    return name


def has_copy(settings: Any) -> bool:
    """Return whether the folder of videos has anything, or videos lie beside it. This needs no lists."""
    names = (entry.name.lower() for entry in _entries_below(_folder_of(settings)))
    videos = (name for name in names if name.endswith(VIDEO_SUFFIXES) or _FRAME.fullmatch(name))
    return any(_entries(settings.videos)) or any(videos)


def folder_of_lists(settings: Any, list_name: re.Pattern[str]) -> Path | None:
    """Return the first folder with a list of videos, from ``lists`` down, or else among the videos."""
    entries = (entry for root in (settings.lists, _folder_of(settings)) for entry in _entries_below(root))
    lists = (entry for entry in entries if list_name.fullmatch(entry.name) and entry.name != "classInd.txt")
    return next((Path(entry).parent for entry in lists), None)


def splits_with_lists(settings: Any, lists: Mapping[str, list[Path]], hint: str) -> list[str]:
    """Return the splits that have all their ``lists``. Whatever uses another split refuses it later.

    A ``DatasetError`` with the ``hint`` names a list that is certain to be needed.
    """
    absent = {split: [path for path in paths if not path.is_file()] for split, paths in lists.items()}
    complete = [split for split in lists if not absent[split]]
    for split, paths in absent.items():
        is_cut = split in settings.splits and len(paths) < len(lists[split])
        if paths and (is_cut or not complete or settings.pretrain_split == COMMON):
            raise DatasetError(f"the split list {paths[0]} is missing", hint)
    return complete


def locate(videos: Sequence[Video], settings: Any) -> None:
    """Point each video at its file or its folder of frames. One that is absent keeps its listed place."""
    names = [name_of(str(video.location)) for video in videos]
    paths_by_name = defaultdict(list)
    for entry in _entries_below(_folder_of(settings), frame_folders=set(names)):
        if entry.name.lower().endswith(VIDEO_SUFFIXES) or entry.is_dir():
            paths_by_name[name_of(entry.name)].append(entry.path)
    for video, name in zip(videos, names, strict=True):
        if paths := paths_by_name.get(name):
            video.location = _choose(paths, video.path, settings) if len(paths) > 1 else paths[0]
            video.there = True


def note_on_conversion(kind: str, videos: Sequence[Video]) -> str:
    """Return a sentence on the videos that are frames or have another suffix than the published, or ""."""
    suffixes = [os.path.splitext(video.location)[1].lower() for video in videos]
    others = [suffix for suffix in suffixes if suffix != _PUBLISHED_SUFFIX[kind]]
    forms = sorted({f"{suffix} files" if suffix else "folders of frames" for suffix in others})
    subject = f"{len(others):,} of the {len(videos):,} videos of {source(kind).title}"
    return f"{subject} are not the published files, but {' and '.join(forms)}." if others else ""


def _choose(paths: Sequence[str], listed: Path, settings: Any) -> Path:
    """Choose among videos of one name, or raise ``DatasetError`` if the best two differ.

    A replacement wins, then the published suffix, then any file, and then the ``listed`` place.
    """
    download = source(settings.kind).download

    def rank(path: Path) -> tuple[object, ...]:
        is_replacement = download and download.is_replacement(path.relative_to(_folder_of(settings)))
        form = path.suffix.lower() != listed.suffix, path.is_dir(), path.suffix.lower()
        return not is_replacement, form, path != listed, str(path).lower() != str(listed).lower()

    first, *others = sorted(map(Path, paths), key=rank)
    for other in others:
        is_rival = rank(other) == rank(first) and not other.samefile(first)
        if is_rival and fingerprint_of(other) != fingerprint_of(first):
            raise DatasetError(
                f"two videos with the same name differ: {first} and {other}",
                "remove the wrong one, or set `videos` to a folder that has only the right one",
            )
    return first


def _folder_of(settings: Any) -> Path:
    """Return the folder that is searched: that of the videos, or all of ``data/<kind>`` by default."""
    home = Path("data", settings.kind)
    return home if settings.videos == home / "videos" else Path(settings.videos)


def _entries_below(root: Path, frame_folders: Container[str] = ()) -> Iterator[os.DirEntry[str]]:
    """Yield all files below a folder, level by level, following links and skipping hidden entries.

    A folder that has frames and one of the names ``frame_folders`` is yielded in the place of its files.
    """
    folders = [(str(root), {os.path.realpath(root)})]
    for folder, above in folders:
        for entry in sorted(_entries(folder), key=lambda entry: entry.name):
            is_file = os.path.isfile(entry) if entry.is_symlink() else entry.is_file()  # links may be circles
            pictures = _entries(entry.path) if not is_file and name_of(entry.name) in frame_folders else ()
            if is_file or any(_FRAME.fullmatch(picture.name) for picture in pictures):
                yield entry
            elif (real_path := os.path.realpath(entry)) not in above:
                folders.append((entry.path, above | {real_path}))


def _entries(folder: Path | str) -> Iterator[os.DirEntry[str]]:
    """Yield the visible entries of a folder; none if it cannot be read."""
    with suppress(OSError), os.scandir(folder) as entries:
        yield from (entry for entry in entries if not is_hidden(entry.name))
