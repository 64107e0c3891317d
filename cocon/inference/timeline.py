"""Decodes a timeline from a clip classifier's probabilities for overlapping windows.

Axes: F frames, W windows, C classes. ``edges`` are the F + 1 times between consecutive frames, in seconds.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from cocon.timelines.classifier.intervals import interpolated
from cocon.timelines.prediction.scores import Scores
from cocon.timelines.prediction.scores import Segment as Segment

Classify = Callable[[int, int], np.ndarray]
"""A function that classifies the mean features of the windows [start, stop), and returns (C,)."""


@dataclass(frozen=True, eq=False)
class WindowScores(Scores):
    """The scores of a classifier of clips: a row per window.

    Attributes:
        frames: the starts and ends of the frames, (F, 2), in seconds.
        pooled: float32 (P - 1, T, C); ``pooled[n - 2, t]`` is for the mean features of ``n`` windows from
            ``t`` on, as far as there are so many.
        threshold: the model's default threshold.
    """

    kind = "windows"

    frames: np.ndarray
    pooled: np.ndarray
    threshold: float

    def segments(self, threshold: float | None = None, min_duration: float | None = None) -> list[Segment]:
        """Decode the segments with :func:`segments_of`. None stands for the model's own value."""
        by_count = [self.probabilities, *self.pooled]
        return segments_of(
            self.frames,
            self.times,
            lambda first, last: by_count[last - first - 1][first],
            self.classes,
            self.threshold if threshold is None else threshold,
            min_duration,
            len(by_count),
        )

    @property
    def span(self) -> tuple[float, float]:
        """The start and the end of the video in seconds, including frames after the last window."""
        return self.extent or (float(self.frames[0, 0]), float(self.frames[-1, 1]))


@dataclass(frozen=True, eq=False)
class MultiLabelScores(WindowScores):
    """The scores of a classifier of several labels, each of which has segments of its own.

    Attributes:
        thresholds: the default threshold of each label, in the place of ``threshold``.
    """

    kind = "multi_label"

    thresholds: tuple[float, ...]

    def segments(self, threshold: float | None = None, min_duration: float | None = None) -> list[Segment]:
        """Decode each label by itself. The time that no label covers gets segments without one."""
        labelled = []
        for column, own in enumerate(self.thresholds):
            labelled += self._segments_of_label(column, own if threshold is None else threshold, min_duration)
        return sorted([*labelled, *self._uncovered(labelled)], key=lambda segment: segment.start)

    def _segments_of_label(self, column: int, threshold: float, min_duration: float | None) -> list[Segment]:
        by_count = [self.probabilities, *self.pooled]

        def against_threshold(first: int, last: int) -> np.ndarray:
            return np.array([by_count[last - first - 1][first, column], threshold])

        rivals = ("present", "absent")
        segments = segments_of(
            self.frames, self.times, against_threshold, rivals, 0.0, min_duration, len(by_count)
        )
        return [
            segment._replace(label=self.classes[column]) for segment in segments if segment.label == rivals[0]
        ]

    def _uncovered(self, labelled: Sequence[Segment]) -> list[Segment]:
        middles_F = self.frames.mean(1)
        is_free_F = np.ones(len(middles_F), bool)
        for segment in labelled:
            is_free_F[slice(*np.searchsorted(middles_F, [segment.start, segment.end]))] = False
        segments = []
        for run_F2 in _unbroken_runs(self.frames[is_free_F]) if is_free_F.any() else ():
            score = 1 - self.at(run_F2.mean(1)).mean(0).max()
            segments.append(Segment(float(run_F2[0, 0]), float(run_F2[-1, 1]), None, float(score)))
        return segments


def _unbroken_runs(frames_F2: np.ndarray) -> list[np.ndarray]:
    """Split the times of frames at their gaps."""
    return np.split(frames_F2, np.flatnonzero(frames_F2[1:, 0] > frames_F2[:-1, 1]) + 1)


def segments_of(
    frames_F2: np.ndarray,
    windows_W2: np.ndarray,
    classify: Classify,
    classes: Sequence[str],
    threshold: float,
    min_duration: float | None = None,
    pooled: int = 1,
) -> list[Segment]:
    """Label every frame by the windows around it, and join equal neighbours.

    Single windows place the boundaries. They show only a part of an action, and would often miss a threshold
    that was chosen on whole clips. So labels and scores come from several windows of one segment together.

    Args:
        frames_F2: the starts and ends of the frames, in seconds. No segment covers a gap between them.
        windows_W2: the starts and ends of the windows, in seconds.
        classify: scores a run of windows.
        classes: the class names, in the order of its scores.
        threshold: a frame whose best score is lower gets no class.
        min_duration: segments of fewer seconds are divided between their neighbours. The default is 0.6
            windows, a little more than a single window accounts for.
        pooled: the maximum number of windows that are scored together.
    """
    if min_duration is None:
        min_duration = 0.6 * float(np.median(np.diff(windows_W2)))
    segments = []
    centres_W = windows_W2.mean(1)
    for run_F2 in _unbroken_runs(frames_F2):
        edges = np.append(run_F2[:, 0], run_F2[-1, 1])
        windows = _windows_between(edges[0], edges[-1], windows_W2)
        cuts, _ = _without_short(edges, _scores(edges, centres_W, windows, classify, 1), min_duration)
        parts = []
        for first, last in pairwise(cuts):
            part = edges[first : last + 1]
            parts.append(_scores(part, centres_W, _centred_in(part, centres_W, windows), classify, pooled))
        # A last column that equals the threshold stands for "none of the classes".
        scores_FC = np.pad(np.concatenate(parts), ((0, 0), (0, 1)), constant_values=threshold)
        cuts, labels = _without_short(edges, scores_FC, min_duration)
        for (first, last), label in zip(pairwise(cuts), labels, strict=True):
            means_C = scores_FC[first:last].mean(0)
            has_class = label < len(classes)
            score = means_C[label] if has_class else 1 - means_C[:-1].max()
            name = classes[label] if has_class else None
            segments.append(Segment(float(edges[first]), float(edges[last]), name, float(score)))
    return segments


def _windows_between(start: float, end: float, windows_W2: np.ndarray) -> np.ndarray:
    """Return the indices of the windows between two gaps of a recording. There is at least one."""
    used_W = (windows_W2[:, 0] >= start) & (windows_W2[:, 1] <= end)
    if not used_W.any():  # less than a window between them
        used_W = (windows_W2[:, 0] <= end) & (windows_W2[:, 1] >= start)
    # A stride may leave out the frames after the last window.
    return np.flatnonzero(used_W) if used_W.any() else np.array([len(windows_W2) - 1])


def _centred_in(edges: np.ndarray, centres_W: np.ndarray, windows: np.ndarray) -> np.ndarray:
    """Return the windows whose centres lie within these frames, or else the nearest one."""
    distances = np.abs(centres_W[windows] - (edges[0] + edges[-1]) / 2)
    return np.asarray(windows[distances <= max((edges[-1] - edges[0]) / 2, distances.min())])


def _scores(
    edges: np.ndarray, centres_W: np.ndarray, windows: np.ndarray, classify: Classify, pooled: int
) -> np.ndarray:
    """Return the probabilities of consecutive frames, (F, C), interpolated between the windows' centres.

    Each window is scored together with its nearest neighbours among them, ``pooled`` in all.
    """
    pooled = min(pooled, len(windows))
    firsts = (windows - pooled // 2).clip(windows[0], windows[-1] + 1 - pooled)
    p_WC = np.array([classify(first, first + pooled) for first in firsts])
    middles_F = (edges[:-1] + edges[1:]) / 2
    return interpolated(middles_F, centres_W[windows], p_WC).astype(np.float32)


def _without_short(edges: np.ndarray, scores_FC: np.ndarray, shortest: float) -> tuple[np.ndarray, list[int]]:
    """Join frames with the same best class into segments, and dissolve those that are too short.

    Returns:
        The first frame of every segment followed by F, and the class index of every segment.
    """
    labels_F = scores_FC.argmax(1)
    cuts = np.concatenate([[0], np.flatnonzero(np.diff(labels_F)) + 1, [len(labels_F)]])
    labels: list[int] = labels_F[cuts[:-1]].tolist()
    while len(labels) > 1:
        durations = np.diff(edges[cuts])
        index = int(durations.argmin())
        if durations[index] >= shortest - 1e-6:
            break
        if index in (0, len(labels) - 1):
            cuts = np.delete(cuts, max(index, 1))
        elif labels[index - 1] == labels[index + 1]:
            cuts = np.delete(cuts, [index, index + 1])
            del labels[index + 1]
        else:  # the neighbours meet where their scores add up to most
            part_FC = scores_FC[cuts[index] : cuts[index + 1]]
            lead = np.cumsum(np.append(0, part_FC[:, labels[index - 1]] - part_FC[:, labels[index + 1]]))
            cuts[index] += lead.argmax()
            cuts = np.delete(cuts, index + 1)
        del labels[index]
    return cuts, labels
