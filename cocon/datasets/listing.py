"""The lists of a data set: its videos, those that are stored, and those that are pretrained on."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.config.schema.datasets import Dataset
from cocon.datasets.manifest import UNUSED, Video
from cocon.datasets.split_checks import check_labels
from cocon.datasets.splits import pretraining_videos, with_labels_to_choose_by
from cocon.datasets.unlabelled import has_report
from cocon.errors import ConfigError

if TYPE_CHECKING:
    from cocon.datasets.observed_files import ObservedFiles
    from cocon.datasets.partner_names import Naming


@dataclass(frozen=True)
class Listing:
    """The lists of a data set, each sorted by id. For clips all three are the same; other forms extend it.

    Attributes:
        videos: all videos, with their labels and roles.
        stored: the videos that are extracted into shards.
        pretrained: the videos that pretraining draws from.
        observed: the files of tracks and sensors, by the name of their view.
        second_videos: by the name of their view, the file that belongs to each video's file.
        namings: how the files of each observed view are named.
        unfilmed: by the name of a second camera, the ids of the ranges that its file does not reach.
        set_aside: the ids that :mod:`wait for the test <cocon.own.known.set_aside>`.
        no_accuracy: a sentence on why no time can be held out from the training, if that is so.
    """

    videos: list[Video]
    stored: list[Video]
    pretrained: list[Video]
    observed: Mapping[str, ObservedFiles] = field(default_factory=dict)
    second_videos: Mapping[str, Mapping[Path, Path]] = field(default_factory=dict)
    namings: Mapping[str, Naming] = field(default_factory=dict)
    unfilmed: Mapping[str, set[str]] = field(default_factory=dict)
    set_aside: frozenset[str] = frozenset()
    no_accuracy: str = ""

    @property
    def rows(self) -> Sequence[Video]:
        """What the table says about the files, with a row for each file that it does not name."""
        return self.videos

    @property
    def has_own_pretraining_list(self) -> bool:
        """Whether pretraining draws from other parts of the files than the labelled ones."""
        return self.pretrained is not self.videos

    def without_set_aside(self, videos: list[Video]) -> list[Video]:
        """Return some videos, of which those that wait for the test have lost their role."""
        if not self.set_aside:
            return videos
        return [
            replace(video, splits=dict.fromkeys(video.splits, UNUSED))
            if video.id in self.set_aside
            else video
            for video in videos
        ]

    def pretrained_on(self, split: str) -> set[str]:
        """Return the ids of the files that the pretraining of a split sees."""
        return {video.id for video in pretraining_videos(self.pretrained, split)}

    def second_videos_of(self, name: str, videos: Iterable[Video]) -> list[Video]:
        """Return those videos that have a second one of this name, with its file in the place of theirs."""
        files = self.second_videos[name]
        return [replace(video, location=files[video.path]) for video in self.filmed_by(name, videos)]

    def second_videos_to_extract(self, settings: Dataset, name: str, videos: list[Video]) -> list[Video]:
        """Return what is extracted of the second camera of this name."""
        return self.second_videos_of(name, videos)

    def filmed_by(self, name: str, videos: Iterable[Video]) -> list[Video]:
        """Return those videos that have a second one of this name."""
        unfilmed = self.unfilmed.get(name, ())
        return [
            video for video in videos if video.path in self.second_videos[name] and video.id not in unfilmed
        ]

    def rows_for_pretraining(self, settings: Dataset, videos: list[Video]) -> list[Video]:
        """Return what pretraining reads in the place of these videos: the same, without test labels."""
        return self.without_set_aside(with_labels_to_choose_by(settings, videos))

    def has_report(self, settings: Dataset) -> bool:
        """Return whether there is anything to evaluate or to report."""
        return has_report(settings, self.videos)

    def check_labels(self, settings: Dataset) -> None:
        """Raise a ``CoConError`` unless the labels allow an evaluation."""
        check_labels(settings, self.videos)

    def write_events(self, path: Path) -> None:
        """Write the table of ``cocon index --events``. Clips have none, and raise ConfigError."""
        raise ConfigError("--events is for untrimmed recordings", "set `untrimmed: true` in the settings")
