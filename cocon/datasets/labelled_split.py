"""The labelled training and test videos of a split, with their class numbers."""

import logging
from collections import Counter
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from cocon.datasets.equal_files import counted_once
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest, videos_of
from cocon.errors import DatasetError
from cocon.text.terminal import printable

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Split:
    """Labelled videos of one split: ``train`` and ``test`` map a video's id to its class number.

    ``classes`` holds the names of all classes of the split, sorted: the same for every view, whatever
    videos a view lacks, so that scores of different views can be added.
    """

    name: str
    classes: tuple[str, ...]
    train: Mapping[str, int]
    test: Mapping[str, int]

    @cached_property
    def chance(self) -> float:
        """Accuracy of always predicting the most frequent class of the test list."""
        return max(Counter(self.test.values()).values()) / len(self.test)

    def available(self, ids: Container[str]) -> tuple[list[str], list[str]]:
        """Return the ids of the training and of the test videos that are among ``ids``, in order.

        Raises:
            DatasetError: All training or all test videos are absent, or only one class is left to learn.
        """
        train = [video for video in self.train if video in ids]
        test = [video for video in self.test if video in ids]
        for role, left, listed in (("training", train, self.train), ("test", test, self.test)):
            if listed and not left:
                raise DatasetError(
                    f"split {self.name}: none of the {len(listed)} {role} videos is available",
                    "look at the status of the videos in the shards: all of these were skipped",
                )
        known = {self.train[video] for video in train}
        if len(known) < 2:
            raise DatasetError(
                f"split {self.name}: only the class '{self.classes[known.pop()]}' has training videos, "
                "so there is nothing to classify",
                "add training videos of at least one more class",
            )
        unknown = {self.test[video] for video in test} - known
        if unknown:
            names = ", ".join(self.classes[number] for number in sorted(unknown))
            log.warning("no training video for: %s; their test videos count as wrong", printable(names))
        return train, test


def labelled_split(videos: Sequence[Video], name: str, *, need_test: bool = True) -> Split:
    """Return the labelled training and test videos of a split. Copies of a file count once in each.

    Args:
        videos: the rows of a manifest.
        name: the name of the split.
        need_test: whether a split without test videos is an error.

    Raises:
        DatasetError: The manifest has no such split, or it has no labelled training video or, with
            ``need_test``, no test video.
    """
    roles = {}
    for role in (TRAIN, TEST):
        labelled = videos_of(videos, name, role, labelled=True)
        roles[role] = {video.id: video.label for video in counted_once(labelled, videos)}
    for role, members in roles.items():
        if not members and (need_test or role == TRAIN):
            raise DatasetError(
                f"split {name} has no labelled {role} video",
                f"give at least some videos a label and '{role}' in the column of split {name}",
            )
    classes = tuple(sorted({label for members in roles.values() for label in members.values()}))
    class_numbers = {label: index for index, label in enumerate(classes)}
    train = {video_id: class_numbers[label] for video_id, label in roles[TRAIN].items()}
    test = {video_id: class_numbers[label] for video_id, label in roles[TEST].items()}
    return Split(name, classes, train, test)


def groups_in(manifest: Path) -> dict[str, str]:
    """Return the group of each video in a manifest, by id. It is empty for a video without a group."""
    return {video.id: video.group for video in read_manifest(manifest)}
