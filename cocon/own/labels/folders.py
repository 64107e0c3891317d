"""Finds the classes of a model that the folders or rows of new videos name, to adapt it or to score it."""

import logging
import os
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from cocon.datasets.label_sets import class_named, labels_in
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files.folders import shared_parts
from cocon.grouping import sets_by_key
from cocon.own.labels.cells import class_in_cell
from cocon.text.terminal import printable
from cocon.text.words import listed

log = logging.getLogger(__name__)


def true_labels(
    videos: Sequence[Video], classes: Collection[str], *, several: bool = False
) -> list[str | None]:
    """Return the true label of each video, spelled as its class is.

    A video from a table has the label of its row, or None. Any other has that of its class's folder, or else
    the name of the folder in that place. It has None if it lies loose beside the classes' folders, or if
    its folder is named like a class only by chance.
    With ``several``, the labels of rows are cells of a manifest.

    Raises:
        DatasetError: no video has one of the classes.
    """
    folders = _class_folders(videos, classes)
    if not any(folders) and not any(class_named(video.label, classes) for video in videos):
        folders = _folders_of_one_class(videos, classes)
    beside_classes = {folder.parent for folder in folders if folder}
    labels: list[str | None] = []
    enclosing = {parent for folder in folders if folder for parent in folder.parents}
    loose = []
    for video, folder in zip(videos, folders, strict=True):
        if video.origin:  # a row of a table
            name = video.label
        elif folder:
            name = folder.name
        else:
            name = _unmatched_name(video, beside_classes) or _folder_of(video).name
        known = class_in_cell(name, classes)
        if not (folder or video.origin) and (known or _folder_of(video) in enclosing):
            loose.append(str(video.path))
            labels.append(None)
        else:
            labels.append(known or name or None)
    distinct = sorted(set(filter(None, labels)))
    if set(labels_in(*distinct) if several else distinct).isdisjoint(classes):
        others = f": their folders or labels are {printable(listed(distinct))}" if distinct else ""
        raise DatasetError(
            f"no video has one of the classes {', '.join(classes)}{others}",
            "give a folder with a folder per class, or a table with a column label",
        )
    if loose:
        log.warning("not scored, for lack of a folder that names a class: %s", printable(listed(loose, 5)))
    return labels


def _folders_of_one_class(videos: Sequence[Video], classes: Collection[str]) -> list[Path | None]:
    """Return the nearest folder of a class in each path as typed, for inputs such as ``test/fall/Ann``."""
    folders = []
    further_up = set()
    for video in videos:
        typed = [Path(os.path.abspath(part)) for part in video.path.parents if part.name not in ("", "..")]
        candidates = [] if video.origin else [_folder_of(video), *typed]
        folder = next((part for part in candidates if class_named(part.name, classes)), None)
        folders.append(folder)
        if folder and folder != _folder_of(video):
            further_up.add(str(folder))
    if further_up:
        names = printable(listed(sorted(further_up)))
        log.warning("no folder inside the inputs names a class, so the true labels are those of %s", names)
    return folders


def with_folder_labels(videos: Sequence[Video], classes: Sequence[str], quiet: bool = False) -> list[Video]:
    """Label each video that is not from a table with the name of its class's folder, if it is in one.

    Unless ``quiet``, a warning names the folders that may have been meant as those of classes.
    """
    folders = _class_folders(videos, classes)
    beside_classes = {folder.parent for folder in folders if folder}
    labelled = []
    unmatched = set()
    for video, folder in zip(videos, folders, strict=True):
        labelled.append(replace(video, label=folder.name) if folder else video)
        if not (folder or video.origin) and (name := _unmatched_name(video, beside_classes)):
            unmatched.add(name)
    if unmatched and not quiet:
        log.warning(
            "the videos in %s count as unlabelled, since the model's classes are %s",
            printable(listed(sorted(unmatched))),
            printable(listed(classes)),
        )
    return labelled


def with_known_labels(videos: Sequence[Video], classes: Sequence[str]) -> list[Video]:
    """Spell the videos' labels as the classes are. A label that is no class is removed, with a warning."""
    labels = sorted({video.label for video in videos if video.label})
    class_of = {label: class_in_cell(label, classes) or "" for label in labels}
    if unknown := [label for label in labels if not class_of[label]]:
        log.warning(
            "the model has no class %s, so these videos count as unlabelled; its classes are %s",
            printable(listed(unknown)),
            printable(listed(classes)),
        )
    return [replace(video, label=class_of.get(video.label, "")) for video in videos]


def _folder_of(video: Video) -> Path:
    """Return the absolute path of the folder that holds a video. Links are not followed."""
    return Path(os.path.abspath(video.path)).parent


def _folders_inside(video: Video) -> list[Path]:
    """Return the folders between a video and the folder that was given, the nearest first."""
    if not video.found_in:
        return []
    given = Path(os.path.abspath(video.found_in))
    nearest = _folder_of(video)
    return [folder for folder in (nearest, *nearest.parents) if given in folder.parents]


def _class_folders(videos: Sequence[Video], classes: Collection[str]) -> list[Path | None]:
    """Return the folder that names each video's class; None if there is none, and for the rows of tables.

    It is the nearest one inside the given folder. Any other may have a class's name by chance, as a study in
    ``fall/`` has. So the given folder itself, or that of a given file, counts only if it holds neither all
    videos nor the folder of another class. One further up counts only beside the folder of another class.
    """
    class_of = cache(partial(class_named, classes=classes))
    own_folders = {_folder_of(video) for video in videos if not video.origin}
    all_levels = {folder for nearest in own_folders for folder in (nearest, *nearest.parents)}
    named = {folder for folder in all_levels if class_of(folder.name)}
    classes_by_parent = sets_by_key((folder.parent, class_of(folder.name)) for folder in named)
    parents = {parent for parent, names in classes_by_parent.items() if len(names) > 1}
    # The videos of a table are elsewhere, whatever their paths are.
    top = None if any(video.origin for video in videos) else Path(*shared_parts(own_folders))
    enclosing = {parent for folder in named for parent in folder.parents}

    def candidates(video: Video) -> Iterable[Path]:
        yield from _folders_inside(video)
        typed = Path(video.found_in) if video.found_in else video.path.parent
        given = Path(os.path.abspath(typed))
        if typed.name == given.name and given != top and given not in enclosing:
            yield given
        yield from (folder for folder in (given, *given.parents) if folder.parent in parents)

    def class_folder(video: Video) -> Path | None:
        return next((folder for folder in candidates(video) if folder in named), None)

    return [None if video.origin else class_folder(video) for video in videos]


def _unmatched_name(video: Video, beside_classes: Collection[Path]) -> str:
    """Return what stands in the place of a class in the path of a video that has none, or else "".

    Args:
        video: a video that is not from a table.
        beside_classes: the folders that hold those of the other videos' classes.
    """
    inside = _folders_inside(video)
    for folder in (_folder_of(video), *inside):
        if folder.parent in beside_classes:
            return folder.name
    return "/".join(folder.name for folder in reversed(inside))
