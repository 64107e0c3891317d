"""Tells which data sets may have videos without labels, and whether they give an accuracy."""

from collections.abc import Sequence

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, Video

FEWEST_TESTED = 20
"""Test videos that an accuracy needs while most videos have no label; its interval is then 40 points wide."""


def uses_unlabelled(settings: Dataset) -> bool:
    """Return whether a data set consists of clips and has ``use_unlabelled`` switched on."""
    return isinstance(settings, FolderDataset) and settings.use_unlabelled and not settings.untrimmed


def is_untrimmed(settings: Dataset) -> bool:
    """Return whether a data set consists of whole recordings, in which its table marks events."""
    return isinstance(settings, FolderDataset) and settings.untrimmed


def takes_any_table(settings: Dataset) -> bool:
    """Return whether a data set uses all videos of its folder, whichever its table lists."""
    return uses_unlabelled(settings) or is_untrimmed(settings)


def has_classes(videos: Sequence[Video]) -> bool:
    """Return whether the training videos have at least two classes."""
    labels = (video.label for video in videos if video.label and TRAIN in video.splits.values())
    first = next(labels, "")
    return any(label != first for label in labels)


def has_report(settings: Dataset, videos: Sequence[Video]) -> bool:
    """Return whether a report is possible. It needs test labels or, with ``use_unlabelled``, classes."""
    if uses_unlabelled(settings):
        return has_classes(videos)
    return any(video.label and TEST in video.splits.values() for video in videos)


def why_no_accuracy(settings: Dataset, videos: Sequence[Video]) -> str:
    """Explain why a partly labelled or untrimmed data set has no accuracy of clips, or return ""."""
    if not takes_any_table(settings):
        return ""
    tested = sum(bool(video.label) and TEST in video.splits.values() for video in videos)
    if is_untrimmed(settings) and not (tested and has_classes(videos)):
        return "The marked ranges are not tested as clips: that needs two classes, and ranges to test on."
    if not uses_unlabelled(settings) or settings.evaluate_on != TEST:
        return ""
    mostly_unlabelled = 2 * sum(bool(video.label) for video in videos) < len(videos)
    if not tested:
        reason = "there are no test videos"
    elif mostly_unlabelled and tested < FEWEST_TESTED:
        reason = f"it needs {FEWEST_TESTED} test videos, not {tested}, or labels for half of all videos"
    elif len({video.label for video in videos if TEST in video.splits.values()} - {""}) < 2:
        reason = "all test videos belong to one class"
    else:
        return ""
    advice = "Label videos that are drawn at random and give them the split 'test'"
    if settings.is_multi_label:
        advice += "; a label can be tested once clips of two groups have it."
    else:
        advice += "; `cocon suggest` draws them."
    return f"There is no accuracy yet: {reason}. {advice}"
