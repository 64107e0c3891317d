"""Measures of a timeline: frame accuracy, frame mAP, segmental F1 (Lea et al. 2017, arXiv 1611.05267)."""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.intervals import holding
from cocon.classifiers.timelines.matching import OVERLAPS, Matches, average_precision

#: s between the frames that are compared
FRAME = 0.1


class ClassFigures(Record):
    """Of one class. A figure without a case is None; the error of boundaries is a median, s."""

    label: str
    events: int
    found: int
    precision: float | None
    recall: float | None
    f1: float | None
    frame_ap: float | None
    boundary_error: float | None
    false_alarms_per_hour: float


class Figures(Record):
    """Of all classes; ``f1`` is the segmental F1 of all events at each of :data:`OVERLAPS`."""

    seconds: float
    frame_accuracy: float
    frame_map: float
    f1: tuple[float, ...]
    false_alarms_per_hour: float
    classes: tuple[ClassFigures, ...]


def frames_in(known_K2: np.ndarray) -> np.ndarray:
    """The times of the frames of some intervals, s."""
    return np.concatenate([np.arange(start + FRAME / 2, end, FRAME) for start, end in known_K2])


def figures_of(
    classes: Sequence[str],
    points: Sequence[bool],
    true: Sequence[np.ndarray],
    found: Sequence[np.ndarray],
    frames_N: np.ndarray,
    scores_NC: np.ndarray,
) -> Figures:
    """Compare found events with the true ones.

    Args:
        classes: their names.
        points: whether the events of each are moments; these do not count for the frame accuracy.
        true: the events of each class, (E, 2), s.
        found: the same, as predicted.
        frames_N: from :func:`frames_in`, of the annotated time.
        scores_NC: at these frames.
    """
    hours, right_N, rows = len(frames_N) * FRAME / 3600, np.ones(len(frames_N), bool), []
    hits_O = np.zeros(len(OVERLAPS))
    for label, point, true_E2, found_F2, scores_N in zip(
        classes, points, true, found, scores_NC.T, strict=True
    ):
        shown_N = holding(true_E2 + np.array([-0.25, 0.25]) * point, frames_N) >= 0
        if not point:
            right_N &= shown_N == (holding(found_F2, frames_N) >= 0)
        matches = Matches.of(true_E2, found_F2, point)
        hits_O += [len(matches.hits(overlap)) for overlap in OVERLAPS]
        hits, near = len(matches.hits()), matches.hits(OVERLAPS[0])
        errors = np.abs(found_F2[near] - true_E2[matches.true_F[near]])
        rows.append(
            ClassFigures(
                label=label,
                events=len(true_E2),
                found=len(found_F2),
                precision=_share(hits, len(found_F2)),
                recall=_share(hits, len(true_E2)),
                f1=_share(2 * hits, len(true_E2) + len(found_F2)),
                frame_ap=average_precision(shown_N, scores_N) if shown_N.any() else None,
                boundary_error=float(np.median(errors)) if len(near) else None,
                false_alarms_per_hour=float((matches.true_F < 0).sum() / hours),
            )
        )
    precisions = [row.frame_ap for row in rows if row.frame_ap is not None]
    return Figures(
        seconds=3600 * hours,
        frame_accuracy=float(right_N.mean()),
        frame_map=float(np.mean(precisions or 0)),
        f1=tuple(2 * hits_O / max(1, sum(row.events + row.found for row in rows))),
        false_alarms_per_hour=sum(row.false_alarms_per_hour for row in rows),
        classes=tuple(rows),
    )


def _share(part: int, whole: int) -> float | None:
    return part / whole if whole else None
