"""Metrics of frames and of events: segmental F1 and edit score are of Lea et al. 2017, arXiv 1611.05267."""

from collections.abc import Mapping, Sequence

import numpy as np

from cocon.timelines.classifier.annotated import APART, Annotated
from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import holding, merged, nearest
from cocon.timelines.classifier.peaks import NEAR_SECONDS
from cocon.timelines.evaluation.matching import (
    NEAR_FRAMES,
    OVERLAPS,
    in_annotated_time,
    matched_events,
    matched_points,
    untouched,
)

#: s between the frames that are compared
FRAME = 0.1

FrameSeconds = float | Mapping[str, float]
"""The seconds between two frames: one number for all recordings, or one for each."""


class PointFigures(Record):
    """The metrics of a class of points: precision, recall and F1 within two frames, and the count error.

    That error is the sum over the recordings of how far their counts are off, as a share of all true events.
    """

    precision: float | None
    recall: float | None
    f1: float | None
    count_error: float | None


class ClassFigures(Record):
    """The metrics of one class. An undefined one is None; the boundary error is a median, s.

    Precision, recall and F1 are at an overlap of 0.5; of points, within half a second. Points have no
    ``frame_f1``.
    """

    label: str
    events: int
    found: int
    precision: float | None
    recall: float | None
    f1: float | None
    frame_ap: float | None
    boundary_error: float | None
    false_alarms_per_hour: float
    false_seconds_per_hour: float | None = None
    points: PointFigures | None = None
    frame_f1: float | None = None


class Figures(Record):
    """The metrics of all classes; ``f1`` is the segmental F1 of all events at each of :data:`OVERLAPS`.

    ``edit`` is the mean :func:`edit_score` of the recordings. ``false_seconds_per_hour`` is the time in which
    a class is found that is not happening. ``frame_f1`` is the mean of the classes that have true events.
    """

    seconds: float
    frame_accuracy: float
    frame_map: float
    f1: tuple[float, ...]
    false_alarms_per_hour: float
    classes: tuple[ClassFigures, ...]
    edit: float | None = None
    false_seconds_per_hour: float | None = None
    frame_f1: float | None = None

    @property
    def only_points(self) -> bool:
        """Whether no event lasts; the frame accuracy then says nothing."""
        return all(row.points for row in self.classes)


def frames_in(known_K2: np.ndarray) -> np.ndarray:
    """Return the times at which some intervals are compared, :data:`FRAME` seconds apart."""
    return np.concatenate(
        [np.arange(start + min(FRAME, end - start) / 2, end, FRAME) for start, end in known_K2]
    )


def edit_score(true: Sequence[int], found: Sequence[int]) -> float:
    """Return 1 minus the Levenshtein distance of two sequences of classes over the longer one's length."""
    predicted_F = np.array(found)
    steps_G = np.arange(len(found) + 1)
    distances_G = steps_G
    for row, number in enumerate(true, 1):
        kept_G = np.r_[row, np.minimum(distances_G[1:] + 1, distances_G[:-1] + (predicted_F != number))]
        distances_G = np.minimum.accumulate(kept_G - steps_G) + steps_G  # insertions
    return 1 - float(distances_G[-1]) / max(len(true), len(found), 1)


def _sequences(events: Sequence[np.ndarray], starts_R: np.ndarray) -> list[list[int]]:
    """Return the classes of each recording's events, in the order of their starts."""
    sequences: list[list[int]] = [[] for _ in starts_R]
    onsets = [(start, number) for number, events_E2 in enumerate(events) for start in events_E2[:, 0]]
    for start, number in sorted(onsets):
        sequences[np.searchsorted(starts_R, start + 1e-6) - 1].append(number)
    return sequences


def figures_of(
    truth: Annotated, found: Sequence[np.ndarray], scores_NC: np.ndarray, frame: FrameSeconds
) -> Figures:
    """Compare timelines with annotated time.

    Args:
        truth: the annotated time. Its classes of points do not count for the frame accuracy.
        found: the events of each class on its clock, (E, 2), s; also those in unknown time.
        scores_NC: at :func:`frames_in` the annotated time.
        frame: s from one frame of the videos to the next.
    """
    known_K2 = truth.known_K2
    starts_R = np.array([*truth.offsets.values()])
    frames_N = frames_in(known_K2)
    predicted = [holding(events_F2, frames_N) >= 0 for events_F2 in found]
    detections = [in_annotated_time(events_F2, known_K2) for events_F2 in found]
    hours = len(frames_N) * FRAME / 3600
    right_N = np.ones(len(frames_N), bool)
    rows = []
    hits_O = np.zeros(len(OVERLAPS))
    false_N = np.zeros(len(frames_N), bool)
    for label, point, true_E2, detections_F2, predicted_N, scores_N in zip(
        truth.classes, truth.points, truth.events, detections, predicted, scores_NC.T, strict=True
    ):
        margin = FRAME if point else 0
        true_N = holding(true_E2 + np.array([-margin, margin]), frames_N) >= 0
        false_N |= predicted_N & ~true_N
        if point:
            pairs = [matched_points(true_E2, detections_F2, NEAR_SECONDS)] * len(OVERLAPS)
            errors = nearest(detections_F2.mean(1), true_E2[pairs[0][:, 0]].mean(1))
        else:
            right_N &= true_N == predicted_N
            pairs = [matched_events(true_E2, detections_F2, known_K2, overlap) for overlap in OVERLAPS]
            errors = _boundary_errors(true_E2[pairs[0][:, 0]], detections_F2[pairs[0][:, 1]], known_K2)
        hits_O += [len(matches_M2) for matches_M2 in pairs]
        frame_f1 = _share(2 * (predicted_N & true_N).sum(), predicted_N.sum() + true_N.sum())
        rows.append(
            ClassFigures(
                label=label,
                events=len(true_E2),
                found=len(detections_F2),
                precision=_share(len(pairs[-1]), len(detections_F2)),
                recall=_share(len(pairs[-1]), len(true_E2)),
                f1=_share(2 * len(pairs[-1]), len(true_E2) + len(detections_F2)),
                frame_f1=None if point else frame_f1,
                frame_ap=_average_precision(true_N, scores_N),
                boundary_error=float(np.median(errors)) if len(errors) else None,
                false_alarms_per_hour=float(untouched(detections_F2, true_E2, point).sum() / hours),
                false_seconds_per_hour=3600 * float((predicted_N & ~true_N).mean()),
                points=_point_figures(true_E2, detections_F2, truth, frame) if point else None,
            )
        )
    precisions = [row.frame_ap for row in rows if row.frame_ap is not None]
    frame_f1s = [row.frame_f1 for row in rows if row.frame_f1 is not None and row.events]
    orders = zip(_sequences(truth.events, starts_R), _sequences(detections, starts_R), strict=True)
    return Figures(
        seconds=3600 * hours,
        frame_accuracy=float(right_N.mean()),
        frame_f1=float(np.mean(frame_f1s)) if frame_f1s else None,
        frame_map=float(np.mean(precisions or 0)),
        f1=tuple(2 * hits_O / max(1, sum(row.events + row.found for row in rows))),
        false_alarms_per_hour=sum(row.false_alarms_per_hour for row in rows),
        classes=tuple(rows),
        edit=float(np.mean([edit_score(*both) for both in orders if any(both)] or 1)),
        false_seconds_per_hour=3600 * float(false_N.mean()),
    )


def _point_figures(
    true_E2: np.ndarray, found_F2: np.ndarray, truth: Annotated, frame: FrameSeconds
) -> PointFigures:
    """Return the strict metrics of a class of point events."""
    starts_R = np.array([*truth.offsets.values()])
    frames_R = np.array([frame[name] if isinstance(frame, Mapping) else frame for name in truth.offsets])
    frames_F = frames_R[np.searchsorted(starts_R, found_F2[:, 0] + 1e-6) - 1]
    # A found time lies between frames, and counts as the nearest one.
    hits = len(matched_points(true_E2, found_F2, (NEAR_FRAMES + 0.5) * frames_F - 2e-3))
    borders = np.r_[starts_R, np.inf]
    true_R, _ = np.histogram(true_E2[:, 0], borders)
    predicted_R, _ = np.histogram(found_F2[:, 0], borders)
    return PointFigures(
        precision=_share(hits, len(found_F2)),
        recall=_share(hits, len(true_E2)),
        f1=_share(2 * hits, len(true_E2) + len(found_F2)),
        count_error=_share(np.abs(true_R - predicted_R).sum(), len(true_E2)),
    )


def _boundary_errors(true_M2: np.ndarray, found_M2: np.ndarray, known_K2: np.ndarray) -> np.ndarray:
    """Return how far the boundaries of matched events are off, s.

    An event may go on in unknown time, so boundaries beside that count only if there are no others.
    """
    errors_M2 = np.abs(found_M2 - true_M2)
    sure_M2 = holding(known_K2, true_M2 + np.array([-0.01, 0.01])) >= 0
    return np.asarray(errors_M2[sure_M2] if sure_M2.any() else errors_M2)


def _average_precision(true_N: np.ndarray, scores_N: np.ndarray) -> float | None:
    from sklearn.metrics import average_precision_score

    return float(average_precision_score(true_N, scores_N)) if true_N.any() else None


def most_frequent(data: Annotated) -> int | None:
    """Return the class that covers most of the annotated time; None if the background does."""
    seconds_C = [
        0 if point else np.diff(events_E2).sum()
        for events_E2, point in zip(data.events, data.points, strict=True)
    ]
    background = np.diff(data.known_K2).sum() - np.diff(merged(np.concatenate(data.events))).sum()
    return int(np.argmax(seconds_C)) if max(seconds_C) > background else None


def always(number: int | None, data: Annotated) -> list[np.ndarray]:
    """Return the events of a timeline in which one class always happens; with None, nothing does."""
    whole_R2 = merged(data.known_K2, APART / 2)
    return [whole_R2 if index == number else np.zeros((0, 2)) for index in range(len(data.classes))]


def _share(part: int, whole: int) -> float | None:
    return part / whole if whole else None
