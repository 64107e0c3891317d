"""The amount of work: the videos of a data set, and how many of them each stage uses."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from cocon.config.schema import Dataset
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.datasets.public.chosen_classes import UnknownClassError
from cocon.datasets.registry import check_published_classes, is_part, listing_of, source
from cocon.datasets.splits import evaluated_splits, pretraining_splits, role_in
from cocon.errors import DatasetError
from cocon.registry.forms import code_or, form_named


@dataclass(frozen=True)
class Roles:
    """How many videos a data set has, and how many of them a network learns from or is tested on.

    Attributes:
        videos: the number of all videos, which are all extracted.
        pretrained: videos that encoders are pretrained on, with or without a label; the mean if there are
            several pretrainings.
        labelled: videos that any split trains or tests a classifier with; features are made of these.
        train: labelled training videos of a split, the mean over the splits.
        test: labelled test videos of a split, the mean over the splits.
        classes: number of labels.
        source: where the numbers come from.
        splits: the names of the evaluated splits.
    """

    videos: int
    pretrained: int
    labelled: int
    train: int
    test: int
    classes: int
    source: str
    splits: tuple[str, ...] = ("1",)


def roles_of(name: str, settings: Dataset, listing: Listing | None = None) -> tuple[Roles, list[Video]]:
    """Return a data set's numbers of videos, and the videos that are extracted.

    Without lists, the numbers are the published ones, or the chosen classes' share of them, and there are no
    videos.

    The lists are read unless their ``listing`` is given.

    Raises:
        DatasetError: a chosen class is unknown, or there are no lists and the data set's size is unknown.
    """
    try:
        listing = listing or listing_of(settings)
    except UnknownClassError:
        raise
    except DatasetError:
        official = source(settings.kind).official
        if (extent := official.extent) is None:
            raise
        check_published_classes(settings)
        classes = len(settings.chosen_classes) or official.classes
        videos, train, test = (
            math.ceil(number * classes / official.classes) if is_part(settings) else number
            for number in (extent.videos, *official.typical_split)
        )
        roles = Roles(
            videos=videos,
            pretrained=train,
            labelled=videos,
            train=train,
            test=test,
            classes=classes,
            source=f"{classes} classes of {extent.source}" if is_part(settings) else extent.source,
            splits=settings.splits,
        )
        return roles, []
    count_roles = code_or(form_named(settings.form).roles, count_clips)
    return count_roles(name, settings, listing), listing.stored


def count_clips(name: str, settings: Dataset, listing: Listing) -> Roles:
    """Count the listed videos of a data set in each role."""
    splits = evaluated_splits(settings, listing.videos)
    pretrained_on = pretraining_splits(settings, listing.videos)
    return count(listing.videos, splits, pretrained_on, f"the lists of {name}")


def count(videos: list[Video], splits: Sequence[str], pretrained_on: Sequence[str], source: str) -> Roles:
    """Count the videos in each role.

    Args:
        videos: the listed videos.
        splits: the names of the evaluated splits.
        pretrained_on: the split, ``common`` or ``all`` of each pretraining.
        source: where the numbers come from.
    """

    def labelled(split: str, role: str) -> int:
        return sum(bool(video.label) and video.splits.get(split) == role for video in videos)

    return Roles(
        videos=len(videos),
        pretrained=round(
            sum(role_in(video, split) == TRAIN for video in videos for split in pretrained_on)
            / len(pretrained_on)
        ),
        labelled=sum(bool(v.label) and not {TRAIN, TEST}.isdisjoint(v.splits.values()) for v in videos),
        train=round(sum(labelled(split, TRAIN) for split in splits) / len(splits)),
        test=round(sum(labelled(split, TEST) for split in splits) / len(splits)),
        classes=len({video.label for video in videos} - {""}),
        source=source,
        splits=tuple(splits),
    )
