"""Tells by content which clips a training has seen, and keeps it from seeing the test clips."""

import os
from collections.abc import Iterable, Sequence
from functools import cached_property

from cocon.config.schema import Dataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, splits_of
from cocon.datasets.ranges import overlapping
from cocon.grouping import grouped
from cocon.own.split.contents import Contents


class Relatives:
    """Finds the clips that are, copy or share a file with others.

    Ranges of one file, or of its copies, are related only where they overlap.

    Args:
        settings: the data set, which tells the other modalities; None: there are none.
        videos: all clips that will be asked about. Their files are looked at on the first question.
    """

    def __init__(self, settings: Dataset | None, videos: Sequence[Video]) -> None:
        self._settings = settings
        self._videos = videos

    def among(self, videos: Iterable[Video], others: Iterable[Video]) -> list[Video]:
        """Return those of the ``videos`` that are related to one of the ``others``."""
        others = list(others)
        videos = list(videos)
        if not (videos and others):
            return []
        others_by_family = self._by_family(others)
        related = []
        for family, members in self._by_family(videos).items():
            if family in others_by_family:
                related += self._within_family(members, others_by_family[family])
        return related

    def _within_family(self, videos: list[Video], others: list[Video]) -> list[Video]:
        if not any(video.span for video in videos) or not all(other.span for other in others):
            return videos
        contents = {self._content_of[_place(video)] for video in (*videos, *others)}
        if len(contents) > 1:  # the clocks of different recordings cannot be compared
            return videos
        return [video for video, _ in overlapping(videos, others)]

    def _by_family(self, videos: Iterable[Video]) -> dict[int, list[Video]]:
        return grouped(videos, lambda video: self._family_of[_place(video)])

    @cached_property
    def _contents(self) -> Contents:
        return Contents(self._settings, self._videos)

    @cached_property
    def _family_of(self) -> dict[str, int]:
        return dict(zip(map(_place, self._videos), self._contents.families, strict=True))

    @cached_property
    def _content_of(self) -> dict[str, int]:
        return dict(zip(map(_place, self._videos), self._contents.originals, strict=True))


def _place(video: Video) -> str:
    return os.fspath(video.location)


def keep_out_of_training(relatives: Relatives, videos: Sequence[Video]) -> None:
    """Take their role from the unlabelled training clips that are related to a test clip, in place.

    A labelled one stays, since it was given to be learned. The test clip then counts as seen.
    """
    unlabelled = [video for video in videos if not video.label]
    for split in splits_of(unlabelled):
        trained = (video for video in unlabelled if video.splits.get(split) == TRAIN)
        tested = (video for video in videos if video.label and video.splits.get(split) == TEST)
        for video in relatives.among(trained, tested):
            video.splits = video.splits | {split: UNUSED}
