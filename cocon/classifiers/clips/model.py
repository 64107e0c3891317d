"""Selects the training videos of a saved model, fits its clip classifiers, and chooses their thresholds."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Self

import numpy as np

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.novelty import Novelty
from cocon.classifiers.clips.self_training import sample_of, unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.view_choice import fast_shares
from cocon.config.schema.evaluation import ClassifierSwitches
from cocon.datasets.equal_files import counted_once
from cocon.datasets.manifest import TRAIN, Video, splits_of
from cocon.features.clips.table import Features, in_all
from cocon.files import fingerprint

#: The threshold is chosen as if this fraction of a recording showed none of the classes.
_UNKNOWN_FRACTION = 0.25
#: A sample of so many videos tells which new ones are unfamiliar.
_FAMILIAR_VIDEOS = 1000


@dataclass(frozen=True)
class Examples:
    """The videos that a model learns from.

    Attributes:
        labelled: the videos that the classifier is fitted on, which are all with a label and a role in a
            split, each file once. Empty if they have fewer than two classes.
        gallery: the training videos of one split, on which the similarity is fitted and views are chosen.
        unlabelled: the ids of the videos for self-training.
        unlabelled_groups: the group of each of these, by id.
    """

    labelled: Sequence[Video]
    gallery: Sequence[Video]
    unlabelled: Sequence[str] = ()
    unlabelled_groups: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def of(cls, videos: Sequence[Video], split: str | None, sample: int, self_training: bool) -> Self:
        """Select the examples from a manifest.

        Args:
            videos: all videos of the manifest.
            split: the split whose training videos are the gallery; None means the first.
            sample: the size of the gallery if there are fewer than two classes.
            self_training: whether to include unlabelled videos.
        """
        labelled = [video for video in videos if video.label and any(video.splits.values())]
        if len({video.label for video in labelled}) < 2:
            taking_part = [video for video in videos if any(video.splits.values())] or videos
            return cls([], sorted(taking_part, key=lambda video: fingerprint(video.id))[:sample])
        split = split or splits_of(videos)[0]
        # Of a file with copies on both sides, the gallery needs the one that trains.
        training_first = sorted(labelled, key=lambda video: video.splits.get(split) != TRAIN)
        kept = {video.id for video in counted_once(training_first, videos)}
        labelled = [video for video in labelled if video.id in kept]
        gallery = [video for video in labelled if video.splits.get(split) == TRAIN] or labelled
        unlabelled = sample_of(unlabelled_ids(videos, split), len(gallery)) if self_training else ()
        groups = {video.id: video.group for video in videos}
        return cls(labelled, gallery, unlabelled, {video: groups[video] for video in unlabelled})

    @cached_property
    def classes(self) -> tuple[str, ...]:
        """The class names, sorted."""
        return tuple(sorted({video.label for video in self.labelled}))

    @cached_property
    def labels(self) -> dict[str, int]:
        """The class index of each labelled video, by id."""
        class_indices = {name: index for index, name in enumerate(self.classes)}
        return {video.id: class_indices[video.label] for video in self.labelled}

    @property
    def gallery_labels(self) -> dict[str, int]:
        """The class index of each labelled video in the gallery, by id."""
        return {video.id: self.labels[video.id] for video in self.gallery if video.id in self.labels}

    @property
    def groups(self) -> dict[str, str]:
        """The group of each labelled video and of each video in the gallery, by id."""
        return {video.id: video.group for video in (*self.labelled, *self.gallery)}

    def threshold_of(self, classifier: LinearEnsemble, *, balanced: bool) -> float:
        """Return the open-set threshold of a classifier that was fitted on these examples.

        If ``balanced``, every class counts the same, so that the threshold does not sacrifice a rare one.
        """
        held_out_NC = np.reshape(list(classifier.held_out.values()), (-1, len(self.classes)))
        labels_N = np.array([self.labels[video] for video in classifier.held_out], int)
        weights_N = 1 / np.bincount(labels_N)[labels_N] if balanced else None
        return choose_threshold(held_out_NC, labels_N, weights_N)

    def novelty_of(self, classifier: LinearEnsemble, features: Mapping[str, Features]) -> Novelty:
        """Return the test for videos that are unlike these examples, in the views of their classifier."""
        groups = {**self.groups, **self.unlabelled_groups}
        ids = sorted(in_all(features, list(groups)), key=fingerprint)[:_FAMILIAR_VIDEOS]
        x = {view: features[view].vectors(ids) for view in classifier.weights}
        return Novelty.fit(x, [groups[video] or video for video in ids])


def fit_weighted(
    examples: Examples,
    features: Mapping[str, Features],
    framing: str,
    switches: ClassifierSwitches,
    teachers: Mapping[str, Features] | None = None,
) -> list[LinearEnsemble]:
    """Fit the default classifier on weighted views, followed by the fast one if any qualifies.

    Args:
        examples: training videos of at least two classes.
        features: the features of each view.
        framing: the value of ``clip.framing``, which affects what views cost.
        switches: can ask for heads, and for the fast classifier.
        teachers: the features of further views, which help to give the pseudo-labels.
    """
    groups = {**examples.groups, **examples.unlabelled_groups}

    def training_set(labels: Mapping[str, int]) -> TrainingSet:
        return TrainingSet(features, labels, groups, examples.unlabelled, switches, teachers=teachers)

    training = training_set(examples.labels)
    gallery_labels = examples.gallery_labels
    class_count = len(examples.classes)
    if not switches.cheapest_views or len(set(gallery_labels.values())) < 2:
        return [training.classifier(class_count)]
    gallery = training if gallery_labels == examples.labels else training_set(gallery_labels)
    chosen = [gallery.shares, fast_shares(gallery, framing)]
    return [training.classifier(class_count, shares) for shares in chosen if shares]


def choose_threshold(p_NC: np.ndarray, labels_N: np.ndarray, weights_N: np.ndarray | None = None) -> float:
    """Return the score below which a timeline says "none of the classes", from held-out probabilities.

    It is an open-set threshold: the one that most often accepts a correctly classified video and rejects
    one of an unknown class. Unknown classes are simulated by removing each video's own class. The videos
    count by their ``weights_N``, by default equally.
    """
    candidates_T = np.arange(0, 100) / 100
    if p_NC.shape[1] < 3 or not len(p_NC):  # with one class struck out, the other one would be certain
        return 0.7
    correct_scores_N = np.where(p_NC.argmax(1) == labels_N, p_NC.max(1), -1.0)
    others_NC = np.maximum(p_NC, 1e-30, dtype=np.float64)
    others_NC[np.arange(len(p_NC)), labels_N] = 0
    unknown_scores_N = others_NC.max(1) / others_NC.sum(1)
    accepted_T = np.average(correct_scores_N >= candidates_T[:, None], 1, weights_N)
    rejected_T = np.average(unknown_scores_N < candidates_T[:, None], 1, weights_N)
    accuracy_T = (1 - _UNKNOWN_FRACTION) * accepted_T + _UNKNOWN_FRACTION * rejected_T
    # A recording is less certain than cut clips, so the lowest of the nearly equal thresholds is taken.
    return float(candidates_T[np.argmax(accuracy_T >= accuracy_T.max() - 0.01)])
