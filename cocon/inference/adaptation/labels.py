"""Finds the labels that folders or a table give to some of a new camera's videos."""

import logging
import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from cocon.classifiers.clips.adaptation import UNLABELLED
from cocon.datasets.manifest import Video
from cocon.files.folders import shared_parts
from cocon.text.terminal import printable
from cocon.text.words import listed, look_alike

log = logging.getLogger(__name__)


def with_folder_labels(videos: Sequence[Video], classes: Sequence[str]) -> list[Video]:
    """Label each video that is not from a table with the nearest enclosing folder that names a class.

    Folders above the one that holds all videos do not count: ``fall/ward_b/`` is not full of falls.
    """
    folders = {video.id: Path(os.path.abspath(video.path)).parent for video in videos if not video.origin}
    top_level = max(len(shared_parts(folders.values())) - 1, 0)
    spellings = set(map(look_alike, classes))

    def label_of(video: Video) -> str:
        names = reversed(folders[video.id].parts[top_level:])
        return next((name for name in names if look_alike(name) in spellings), "")

    return [video if video.origin else replace(video, label=label_of(video)) for video in videos]


def with_known_labels(videos: Sequence[Video], classes: Sequence[str]) -> list[Video]:
    """Spell the videos' labels as the classes are. A label that is no class is removed, with a warning."""
    by_spelling = {look_alike(name): name for name in classes}
    labels = sorted({video.label for video in videos if video.label})
    class_of = {
        label: label if label in classes else by_spelling.get(look_alike(label), "") for label in labels
    }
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
