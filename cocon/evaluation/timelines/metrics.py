"""Metrics of frames and of events: segmental F1 and edit score are of Lea et al. 2017, arXiv 1611.05267."""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.intervals import holding, merged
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
    false_seconds_per_hour: float | None = None


class Figures(Record):
    """Of all classes; ``f1`` is the segmental F1 of all events at each of :data:`OVERLAPS`.

    ``edit`` is the mean :func:`edit_score` of the recordings. ``false_seconds_per_hour`` is the time in which
    a class is found that is not happening. Results of 0.6.0 have neither.
    """

    seconds: float
    frame_accuracy: float
    frame_map: float
    f1: tuple[float, ...]
    false_alarms_per_hour: float
    classes: tuple[ClassFigures, ...]
    edit: float | None = None
    false_seconds_per_hour: float | None = None


def frames_in(known_K2: np.ndarray) -> np.ndarray:
    """The times of the frames of some intervals, s."""
    return np.concatenate([np.arange(start + FRAME / 2, end, FRAME) for start, end in known_K2])


def edit_score(true: Sequence[int], found: Sequence[int]) -> float:
    """1 less the Levenshtein distance of two sequences of classes, over the longer one's length; 0 to 1."""
    found_F, steps_G = np.array(found), np.arange(len(found) + 1)
    distances_G = steps_G
    for row, number in enumerate(true, 1):
        kept_G = np.r_[row, np.minimum(distances_G[1:] + 1, distances_G[:-1] + (found_F != number))]
        distances_G = np.minimum.accumulate(kept_G - steps_G) + steps_G  # insertions
    return 1 - float(distances_G[-1]) / max(len(true), len(found), 1)


def _sequences(events: Sequence[np.ndarray], starts_R: np.ndarray) -> list[list[int]]:
    """The classes of each recording's events, in the order of their starts."""
    sequences: list[list[int]] = [[] for _ in starts_R]
    for start, number in sorted(
        (start, c) for c, events_E2 in enumerate(events) for start in events_E2[:, 0]
    ):
        sequences[np.searchsorted(starts_R, start + 1e-6) - 1].append(number)
    return sequences


def figures_of(
    classes: Sequence[str],
    points: Sequence[bool],
    true: Sequence[np.ndarray],
    found: Sequence[np.ndarray],
    frames_N: np.ndarray,
    scores_NC: np.ndarray,
    starts: Sequence[float] = (0.0,),
) -> Figures:
    """Compare found events with the true ones.

    Args:
        classes: their names.
        points: whether the events of each are moments; these do not count for the frame accuracy.
        true: the events of each class, (E, 2), s.
        found: the same, as predicted.
        frames_N: from :func:`frames_in`, of the annotated time.
        scores_NC: at these frames.
        starts: of the recordings, s, rising.
    """
    hours, right_N, rows = len(frames_N) * FRAME / 3600, np.ones(len(frames_N), bool), []
    hits_O, false_N = np.zeros(len(OVERLAPS)), np.zeros(len(frames_N), bool)
    for label, point, true_E2, found_F2, scores_N in zip(
        classes, points, true, found, scores_NC.T, strict=True
    ):
        shown_N = holding(true_E2 + np.array([-0.25, 0.25]) * point, frames_N) >= 0
        said_N = holding(found_F2, frames_N) >= 0
        if not point:
            right_N &= shown_N == said_N
        false_N |= said_N & ~shown_N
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
                false_seconds_per_hour=3600 * float((said_N & ~shown_N).mean()),
            )
        )
    precisions = [row.frame_ap for row in rows if row.frame_ap is not None]
    pairs = zip(*(_sequences(events, np.array(starts)) for events in (true, found)), strict=True)
    return Figures(
        seconds=3600 * hours,
        frame_accuracy=float(right_N.mean()),
        frame_map=float(np.mean(precisions or 0)),
        f1=tuple(2 * hits_O / max(1, sum(row.events + row.found for row in rows))),
        false_alarms_per_hour=sum(row.false_alarms_per_hour for row in rows),
        classes=tuple(rows),
        edit=float(np.mean([edit_score(*pair) for pair in pairs if any(pair)] or 1)),
        false_seconds_per_hour=3600 * float(false_N.mean()),
    )


def most_frequent(points: Sequence[bool], true: Sequence[np.ndarray], known_K2: np.ndarray) -> int | None:
    """The class that covers most of the annotated time; None if the background does."""
    seconds_C = [
        0 if point else np.diff(events_E2).sum() for events_E2, point in zip(true, points, strict=True)
    ]
    background = np.diff(known_K2).sum() - np.diff(merged(np.concatenate(true))).sum()
    return int(np.argmax(seconds_C)) if max(seconds_C) > background else None


def always(number: int | None, classes: int, known_K2: np.ndarray) -> list[np.ndarray]:
    """The events of a timeline in which one class always happens; with None, nothing does."""
    return [merged(known_K2) if each == number else np.zeros((0, 2)) for each in range(classes)]


def _share(part: int, whole: int) -> float | None:
    return part / whole if whole else None
