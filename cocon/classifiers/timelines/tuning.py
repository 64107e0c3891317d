"""Chooses smoothing, thresholds and shortest durations from cross-validated scores."""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.decoding import Curve, Decoding, TrackScores
from cocon.classifiers.timelines.intervals import covered
from cocon.classifiers.timelines.matching import Matches

_SMOOTHINGS = (0.5, 1.0, 2.0, 4.0)
_THRESHOLDS = np.arange(3, 15) / 20
#: what is taken unless the folds show better, and the gain in F1 per doubling or tenth that shows it
_USUAL_SMOOTHING, USUAL_THRESHOLD, _CONVINCING = 1.0, 0.45, 0.02
#: events and pauses are kept from this share of the short annotated ones on, and always from _LONG s on
_SHORTEST, _LONG = 0.5, 2.0


def choose_decodings(data: Annotated, scores: Sequence[TrackScores]) -> list[Decoding]:
    """The best decoding without each fold, and last that of all folds.

    The best has the highest mean over the classes of frame F1 and segmental F1, so a rare class counts as
    much as a frequent one.

    Args:
        data: the truth.
        scores: of its stretches, by classifiers that were fitted without their folds.
    """
    usual = _usual_decoding(data)
    has_background = data.known_K2.size and _background_share(data) > 0.02
    thresholds_H = _THRESHOLDS if has_background or data.overlaps or any(data.points) else np.zeros(1)
    counts = [_counts(data, usual, Curve.of(scores, smoothing), thresholds_H) for smoothing in _SMOOTHINGS]
    counts_SCHF22 = np.array(counts)
    chosen = []
    for left_out in (*range(data.folds), None):
        sums_SCH22 = counts_SCHF22[:, :, :, [fold != left_out for fold in range(data.folds)]].sum(3)
        f1_SCH = (2 * sums_SCH22[..., 0] / sums_SCH22[..., 1].clip(1e-9)).mean(3)
        # Few events make the curve rough: a threshold is as good as its neighbours are.
        padded_SCH = np.pad(f1_SCH, ((0, 0), (0, 0), (1, 1)), "edge")
        f1_SCH = (padded_SCH[..., :-2] + 2 * f1_SCH + padded_SCH[..., 2:]) / 4
        f1_SCH -= _CONVINCING * np.abs(thresholds_H - USUAL_THRESHOLD) / 0.1
        best = np.argmax(
            f1_SCH.max(2).mean(1) - _CONVINCING * np.abs(np.log2(_SMOOTHINGS) - np.log2(_USUAL_SMOOTHING))
        )
        thresholds = tuple(thresholds_H[f1_SCH[best].argmax(1)].tolist())
        chosen.append(usual.model_copy(update={"smoothing": _SMOOTHINGS[best], "thresholds": thresholds}))
    return chosen


def _background_share(data: Annotated) -> float:
    return float(
        1 - sum(np.diff(events_E2).sum() for events_E2 in data.events) / np.diff(data.known_K2).sum()
    )


def _usual_decoding(data: Annotated) -> Decoding:
    def short(seconds_E: np.ndarray) -> float:
        return float(min(_LONG, _SHORTEST * np.quantile(seconds_E, 0.1))) if len(seconds_E) else _LONG

    shortest = [short(e_E2[:, 1] - e_E2[:, 0]) for e_E2 in data.events]
    # Events that touch were cut at the border of a fold.
    pauses = [short((gaps := e_E2[1:, 0] - e_E2[:-1, 1])[gaps > 0]) for e_E2 in data.events]
    return Decoding(
        smoothing=_USUAL_SMOOTHING,
        thresholds=(USUAL_THRESHOLD,) * len(data.classes),
        shortest=tuple(shortest),
        pauses=tuple(min(pause, max(own, 0.3)) for pause, own in zip(pauses, shortest, strict=True)),
        points=data.points,
        overlaps=data.overlaps,
    )


def _counts(data: Annotated, decoding: Decoding, curve: Curve, thresholds_H: np.ndarray) -> np.ndarray:
    """By class, threshold and fold, of events and of seconds: the right ones, and the true plus the found."""
    counts_CHF22 = np.zeros((len(data.classes), len(thresholds_H), data.folds, 2, 2))

    def by_fold(events_E2: np.ndarray, values_E: np.ndarray | None = None) -> np.ndarray:
        return np.bincount(data.fold_at(events_E2.mean(1)), values_E, data.folds)

    for number, (true_E2, point) in enumerate(zip(data.events, data.points, strict=True)):
        for step, found_F2 in enumerate(decoding.of_class(curve, number, thresholds_H.tolist())):
            both_N2, hits = np.concatenate([true_E2, found_F2]), Matches.of(true_E2, found_F2, point).hits()
            events = by_fold(found_F2[hits]), by_fold(both_N2)
            seconds = by_fold(found_F2, covered(true_E2, found_F2)), by_fold(both_N2, np.diff(both_N2)[:, 0])
            counts_CHF22[number, step] = np.array([events, events if point else seconds]).transpose(2, 0, 1)
    return counts_CHF22
