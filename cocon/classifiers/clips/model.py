"""The classifiers of clips that a model holds: the videos they learn from, their fit, their thresholds."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Self

import numpy as np

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.self_training import sample_of, unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.view_choice import choose_views
from cocon.classifiers.costs import DELIVERED, FAST
from cocon.config.schema.evaluation import ClassifierSwitches
from cocon.datasets.manifest import TRAIN, Video, splits_of
from cocon.features.clips.table import Features
from cocon.files import fingerprint

#: assumed share of a recording that shows none of the classes, when a threshold is chosen
_UNKNOWN = 0.25


@dataclass(frozen=True)
class Examples:
    """The videos that a model learns from.

    Attributes:
        labelled: of the classifier: all that have a label and a role; none with fewer than two classes.
        gallery: of the similarity and of the choice of views: the training videos of one split.
        unlabelled: ids, for self-training.
    """

    labelled: Sequence[Video]
    gallery: Sequence[Video]
    unlabelled: Sequence[str] = ()

    @classmethod
    def of(cls, videos: Sequence[Video], split: str | None, sample: int, self_training: bool) -> Self:
        """By a split, or the first. Without classes, the gallery is a ``sample`` of so many videos."""
        labelled = [video for video in videos if video.label and any(video.splits.values())]
        if len({video.label for video in labelled}) < 2:
            taking_part = [video for video in videos if any(video.splits.values())] or videos
            return cls([], sorted(taking_part, key=lambda video: fingerprint(video.id))[:sample])
        split = split or splits_of(videos)[0]
        gallery = [video for video in labelled if video.splits.get(split) == TRAIN] or labelled
        unlabelled = sample_of(unlabelled_ids(videos, split), len(gallery)) if self_training else ()
        return cls(labelled, gallery, unlabelled)

    @cached_property
    def classes(self) -> tuple[str, ...]:
        """Sorted."""
        return tuple(sorted({video.label for video in self.labelled}))

    @cached_property
    def labels(self) -> dict[str, int]:
        """The number of the class, by id."""
        number = {name: index for index, name in enumerate(self.classes)}
        return {video.id: number[video.label] for video in self.labelled}

    @property
    def gallery_labels(self) -> dict[str, int]:
        """Those of the gallery."""
        return {video.id: self.labels[video.id] for video in self.gallery if video.id in self.labels}

    @property
    def groups(self) -> dict[str, str]:
        """By id, of the labelled videos and the gallery."""
        return {video.id: video.group for video in (*self.labelled, *self.gallery)}

    def threshold_of(self, classifier: LinearEnsemble) -> float:
        """See :func:`choose_threshold`; of a classifier that has learned from these videos."""
        held_out_NC = np.reshape(list(classifier.held_out.values()), (-1, len(self.classes)))
        return choose_threshold(held_out_NC, np.array([self.labels[video] for video in classifier.held_out]))


def fit_weighted(
    examples: Examples, features: Mapping[str, Features], framing: str, switches: ClassifierSwitches
) -> list[LinearEnsemble]:
    """The classifier on weighted views, and then the fast one if there is one.

    Args:
        examples: of two classes or more.
        features: by view.
        framing: of the clip, by which the cheapest views are chosen.
        switches: of the evaluation.
    """

    def training_set(labels: Mapping[str, int]) -> TrainingSet:
        return TrainingSet(features, labels, examples.groups, examples.unlabelled, switches)

    training, known, classes = training_set(examples.labels), examples.gallery_labels, len(examples.classes)
    if not switches.cheapest_views or len(set(known.values())) < 2:
        return [training.classifier(classes)]
    chosen = choose_views(training if known == examples.labels else training_set(known), framing)
    return [training.classifier(classes, chosen[name]) for name in (DELIVERED, FAST) if name in chosen]


def choose_threshold(p_NC: np.ndarray, labels_N: np.ndarray) -> float:
    """The score below which a timeline says "none of the classes", from held-out probabilities.

    It is an open-set threshold: the one that most often accepts a correctly classified video and rejects
    one of an unknown class. Unknown classes are simulated by removing each video's own class.
    """
    candidates_T = np.arange(0, 100) / 100
    if p_NC.shape[1] < 3 or not len(p_NC):  # with one class struck out, the other one would be certain
        return 0.7
    right_N = np.where(p_NC.argmax(1) == labels_N, p_NC.max(1), -1.0)
    others_NC = np.maximum(p_NC, 1e-30, dtype=np.float64)
    others_NC[np.arange(len(p_NC)), labels_N] = 0
    unknown_N = others_NC.max(1) / others_NC.sum(1)
    accepted_T = (right_N >= candidates_T[:, None]).mean(1)
    rejected_T = (unknown_N < candidates_T[:, None]).mean(1)
    share_T = (1 - _UNKNOWN) * accepted_T + _UNKNOWN * rejected_T
    # A recording is less certain than cut clips, so the lowest of the nearly equal thresholds is taken.
    return float(candidates_T[np.argmax(share_T >= share_T.max() - 0.01)])
