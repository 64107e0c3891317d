"""Finds the labels that folders or a table give to some of a new camera's videos."""

import logging
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from cocon.classifiers.clips.adaptation import UNLABELLED
from cocon.datasets.manifest import Video
from cocon.inference.class_names import class_folders, class_named, unmatched_name
from cocon.text.terminal import printable
from cocon.text.words import listed

log = logging.getLogger(__name__)


def with_folder_labels(videos: Sequence[Video], classes: Sequence[str], quiet: bool = False) -> list[Video]:
    """Label each video that is not from a table with the name of its class's folder, if it is in one.

    Unless ``quiet``, a warning names the folders that may have been meant as those of classes.
    """
    folders = class_folders(videos, classes)
    beside_classes = {folder.parent for folder in folders if folder}
    labelled = []
    unmatched = set()
    for video, folder in zip(videos, folders, strict=True):
        labelled.append(replace(video, label=folder.name) if folder else video)
        if not (folder or video.origin) and (name := unmatched_name(video, beside_classes)):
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
    class_of = {label: class_named(label, classes) or "" for label in labels}
    if unknown := [label for label in labels if not class_of[label]]:
        log.warning(
            "the model has no class %s, so these videos count as unlabelled; its classes are %s",
            printable(listed(unknown)),
            printable(listed(classes)),
        )
    return [replace(video, label=class_of.get(video.label, "")) for video in videos]


def class_indices(videos: Sequence[Video], classes: Sequence[str]) -> np.ndarray:
    """Return the index of each video's label among the classes, or ``UNLABELLED``, (N,)."""
    return np.array([classes.index(video.label) if video.label else UNLABELLED for video in videos], int)
