"""Finds the classes that the folders or labels of new videos name, to adapt a model or to score it."""

import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from functools import cache, partial
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.datasets.own.wide_labels import is_indicator, marked_labels
from cocon.files.folders import shared_parts
from cocon.text.words import look_alike


def class_named(name: str, classes: Collection[str]) -> str | None:
    """Return the class that a name means, whatever its capitals, spaces and underscores; None unless one."""
    if name in classes:
        return name
    alike = [known for known in classes if look_alike(known) == look_alike(name)]
    return alike[0] if len(alike) == 1 else None


def label_in_table(video: Video, classes: Collection[str]) -> str:
    """Return the label of a video's row. A table without that column may have one for each class."""
    if video.label or "label" in video.cells:
        return video.label
    of_classes = {column: cell for column, cell in video.cells.items() if class_named(column, classes)}
    return marked_labels(of_classes) if all(map(is_indicator, of_classes.values())) else ""


def folder_of(video: Video) -> Path:
    """Return the absolute path of the folder that holds a video. Links are not followed."""
    return Path(os.path.abspath(video.path)).parent


def _folders_inside(video: Video) -> list[Path]:
    """Return the folders between a video and the folder that was given, the nearest first."""
    if not video.found_in:
        return []
    given = Path(os.path.abspath(video.found_in))
    nearest = folder_of(video)
    return [folder for folder in (nearest, *nearest.parents) if given in folder.parents]


def class_folders(videos: Sequence[Video], classes: Collection[str]) -> list[Path | None]:
    """Return the folder that names each video's class; None if there is none, and for the rows of tables.

    It is the nearest one inside the given folder. Any other may have a class's name by chance, as a study in
    ``fall/`` has. So the given folder itself, or that of a given file, counts only if it holds neither all
    videos nor the folder of another class. One further up counts only beside the folder of another class.
    """
    class_of = cache(partial(class_named, classes=classes))
    own_folders = {folder_of(video) for video in videos if not video.origin}
    all_levels = {folder for nearest in own_folders for folder in (nearest, *nearest.parents)}
    named = {folder for folder in all_levels if class_of(folder.name)}
    classes_by_parent = defaultdict(set)
    for folder in named:
        classes_by_parent[folder.parent].add(class_of(folder.name))
    # The videos of a table are elsewhere, whatever their paths are.
    top = None if any(video.origin for video in videos) else Path(*shared_parts(own_folders))
    enclosing = {parent for folder in named for parent in folder.parents}

    def candidates(video: Video) -> Iterable[Path]:
        yield from _folders_inside(video)
        typed = Path(video.found_in) if video.found_in else video.path.parent
        given = Path(os.path.abspath(typed))
        if typed.name == given.name and given != top and given not in enclosing:
            yield given
        yield from (folder for folder in (given, *given.parents) if len(classes_by_parent[folder.parent]) > 1)

    def class_folder(video: Video) -> Path | None:
        return next((folder for folder in candidates(video) if folder in named), None)

    return [None if video.origin else class_folder(video) for video in videos]


def unmatched_name(video: Video, beside_classes: Collection[Path]) -> str:
    """Return what stands in the place of a class in the path of a video that has none, or else "".

    Args:
        video: a video that is not from a table.
        beside_classes: the folders that hold those of the other videos' classes.
    """
    inside = _folders_inside(video)
    for folder in (folder_of(video), *inside):
        if folder.parent in beside_classes:
            return folder.name
    return "/".join(folder.name for folder in reversed(inside))
