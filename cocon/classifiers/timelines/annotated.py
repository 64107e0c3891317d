"""The annotated time of recordings on one clock, its folds, and a sample of its instants."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines.classifier import NO_FOLD, Sample
from cocon.classifiers.timelines.intervals import are_moments, covered, holding, merged, within
from cocon.datasets.manifest import TEST
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.splits import folds_of
from cocon.errors import DatasetError
from cocon.features.steps.encode import STEP
from cocon.features.steps.tracks import REACH, Track

FOLDS = 5
#: s; annotated time of less between unknown time is an excerpt
_EXCERPT = 15.0
#: s; a shorter event is brief
_BRIEF = 0.9
#: s between two recordings on the common clock
_APART = 100.0
#: s to either side of a moment in which the classifier learns it
_AROUND_MOMENT = 0.25
#: classes overlap if they do for more than this share of the rarer one's time; less is careless annotation
_CARELESS = 0.1


class Stretch(NamedTuple):
    """Annotated time without an interruption, from ``start`` to ``end`` on the common clock, s."""

    start: float
    end: float
    track: int
    fold: int


@dataclass(frozen=True)
class Annotated:
    """Recordings one after another.

    Attributes:
        classes: sorted.
        tracks: of all recordings with annotations; their times are on the common clock.
        offsets: by recording, the time on that clock of its second 0.
        stretches: in order.
        events: of each class, (E, 2), as far as they lie in the stretches.
        held_out: what a fold consists of: ``groups``, ``recordings`` or ``stretches``.
    """

    classes: tuple[str, ...]
    tracks: Sequence[Track]
    offsets: Mapping[str, float]
    stretches: Sequence[Stretch]
    events: Sequence[np.ndarray]
    held_out: str

    @classmethod
    def of(
        cls,
        rows: Sequence[Event],
        tracks: Mapping[str, Sequence[Track]],
        classes: Sequence[str],
        folds: bool = True,
    ) -> Self:
        """Put the rows of a table of events on the tracks of their recordings, in ``folds`` or in one.

        Raises:
            DatasetError: no annotated time has instants.
        """
        rows_of: dict[str, list[Event]] = defaultdict(list)
        for row in rows:
            rows_of[row.recording].append(row)
        offsets: dict[str, float] = {}
        moved: list[Track] = []
        known: list[tuple[Stretch, Event]] = []
        for recording, own in rows_of.items():
            offsets[recording] = offset = np.ceil(moved[-1].end + _APART) if moved else 0.0
            watched_K2 = merged(np.array([(row.start, row.end) for row in own]), STEP) + offset
            for track in tracks.get(recording, ()):
                moved.append(Track(track.times_T + offset, track.end + offset, track.components))
                for start, end in watched_K2.clip(moved[-1].times_T[0], moved[-1].end):
                    if np.ptp(np.searchsorted(moved[-1].times_T, [start, end])) and end - start >= STEP / 2:
                        known.append((Stretch(start, end, len(moved) - 1, 0), own[0]))
        if not known:
            raise DatasetError("no annotated time could be decoded", "see `cocon shards show --status`")
        held_out, stretches = _in_folds(known) if folds else ("", [stretch for stretch, _ in known])
        spans: dict[str, list[np.ndarray]] = defaultdict(list)
        for row in rows:
            if tracks.get(row.recording):
                ends_2 = offsets[row.recording] + np.array([row.start, row.end])
                spans[row.label].append(
                    ends_2.clip(None, offsets[row.recording] + tracks[row.recording][-1].end)
                )
        known_K2 = np.array([stretch[:2] for stretch in stretches])
        events = [within(merged(np.array(spans[label])), known_K2) for label in classes]
        return cls(tuple(classes), moved, offsets, stretches, events, held_out)

    @property
    def folds(self) -> int:
        """Their number."""
        return 1 + max(stretch.fold for stretch in self.stretches)

    @cached_property
    def known_K2(self) -> np.ndarray:  # noqa: N802
        """Start and end of the stretches."""
        return np.array([stretch[:2] for stretch in self.stretches])

    @cached_property
    def points(self) -> tuple[bool, ...]:
        """Whether most events of each class are moments."""
        return tuple(map(are_moments, self.events))

    @cached_property
    def overlaps(self) -> tuple[tuple[int, int], ...]:
        """The pairs of classes that happen at the same time."""
        seconds_C = [np.diff(events_E2).sum() for events_E2 in self.events]
        return tuple(
            (first, second)
            for first, second in combinations(range(len(self.classes)), 2)
            if covered(self.events[first], self.events[second]).sum()
            > _CARELESS * min(seconds_C[first], seconds_C[second])
        )

    @property
    def has_brief_events(self) -> bool:
        """Whether most events of some class are moments, or last a few instants."""
        return any(len(events_E2) and np.median(np.diff(events_E2)) < _BRIEF for events_E2 in self.events)

    @property
    def has_excerpts(self) -> bool:
        """Whether the annotated time is mostly short excerpts of long recordings."""
        parts_K2 = merged(self.known_K2)
        whole = sum(track.end - track.times_T[0] for track in self.tracks)
        return bool(np.median(np.diff(parts_K2)) < _EXCERPT and 2 * np.diff(parts_K2).sum() < whole)

    def fold_at(self, times_T: np.ndarray) -> np.ndarray:
        """The fold of each of some annotated times."""
        before_T = np.searchsorted(self.known_K2[:, 0], times_T + 1e-6).clip(1) - 1
        return np.asarray(np.array([stretch.fold for stretch in self.stretches])[before_T])

    def recording_at(self, time: float) -> str:
        """The recording that a time of the common clock belongs to."""
        begun = (name for name, offset in self.offsets.items() if offset <= time + 1e-6)
        return [*begun][-1]

    def sample(self, views: Sequence[str], size: int) -> tuple[Sample, np.ndarray]:
        """About ``size`` instants at most, of rare classes first; and how many each stands for."""
        times_N = np.concatenate([track.times_T for track in self.tracks])
        labelled = np.flatnonzero(holding(self.known_K2, times_N + 1e-6) >= 0)
        targets_NC, weights_N = self._targets(times_N[labelled])
        likely_N = _inclusion(weights_N, size)
        kept = np.flatnonzero(np.random.RandomState(0).random_sample(len(labelled)) < likely_N)
        chosen_N = np.zeros(len(times_N), bool)
        chosen_N[labelled[kept]] = True
        batches = list(self._contexts(views, chosen_N))
        contexts = {view: np.concatenate([batch.pop(view) for batch in batches]) for view in views}
        folds_N = self._training_folds(times_N[chosen_N])
        return Sample(contexts, targets_NC[kept], (weights_N / likely_N)[kept], folds_N), 1 / likely_N[kept]

    def _contexts(self, views: Sequence[str], chosen_N: np.ndarray) -> Iterator[dict[str, np.ndarray]]:
        stops = np.cumsum([len(track.times_T) for track in self.tracks])
        for track, chosen_T in zip(self.tracks, np.split(chosen_N, stops[:-1]), strict=True):
            for rows, contexts in track.contexts(views) if chosen_T.any() else ():
                yield {view: x_BPK[chosen_T[rows]] for view, x_BPK in contexts.items()}

    def _targets(self, times_N: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The share of each instant that a class covers, (N, C), and the weights of the instants, (N,).

        A class counts by the root of its rarity, and within it an event by the root of its shortness.
        """
        around_N2 = times_N[:, None] + np.array([-0.5, 0.5]) * STEP
        watched_N = covered(self.known_K2, around_N2).clip(1e-6)
        targets, weights_N = [], np.zeros(len(times_N))
        for events_E2, point in zip(self.events, self.points, strict=True):
            short_E = np.diff(events_E2) < STEP
            margin_2 = np.array([-1, 1]) * (_AROUND_MOMENT if point else STEP / 2)
            events_E2 = merged(events_E2 + short_E * margin_2)
            targets.append((covered(events_E2, around_N2) / watched_N).clip(0, 1))
            event_N = holding(events_E2, times_N)
            if (shown := np.flatnonzero(event_N >= 0)).size:
                within_S = np.bincount(event_N[shown])[event_N[shown]] ** -0.5
                weights_N[shown] = np.maximum(
                    weights_N[shown], within_S / within_S.mean() / len(shown) ** 0.5
                )
        weights_N[weights_N == 0] = max(1, (weights_N == 0).sum()) ** -0.5
        return np.stack(targets, axis=1, dtype=np.float32), weights_N

    def _training_folds(self, times_N: np.ndarray) -> np.ndarray:
        """The folds of instants; none near a border between folds, where they would share their context."""
        folds_N = self.fold_at(times_N)
        if self.held_out == "stretches":
            gap = min(REACH * STEP, 0.1 * np.diff(self.known_K2).sum() / self.folds)
            for before, after in zip(self.stretches, self.stretches[1:], strict=False):
                if before.fold != after.fold and after.start - before.end < gap:
                    folds_N[np.abs(times_N - after.start) < gap] = NO_FOLD
        return folds_N


def classes_in(rows: Sequence[Event]) -> tuple[str, ...]:
    """The classes of a table of events, sorted."""
    return tuple(sorted({row.label for row in rows} - {NONE}))


def by_role(rows: Sequence[Event]) -> tuple[list[Event], list[Event]]:
    """The rows to learn from, and those to test on."""
    return [row for row in rows if row.split != TEST], [row for row in rows if row.split == TEST]


def _in_folds(known: Sequence[tuple[Stretch, Event]]) -> tuple[str, list[Stretch]]:
    """Folds of whole groups; of recordings if there is one group; of stretches if there is one recording."""
    for held_out, names in (
        ("groups", [row.group for _, row in known]),
        ("recordings", [row.recording for _, row in known]),
    ):
        if (count := len(set(names))) > 1:
            fold_of = folds_of([(name, "") for name in names], min(FOLDS, count))
            whole = "recordings" if count == len({row.recording for _, row in known}) else held_out
            return whole, [
                s._replace(fold=int(fold_of[name]) - 1) for (s, _), name in zip(known, names, strict=True)
            ]
    each, before, parts = sum(s.end - s.start for s, _ in known) / FOLDS, 0.0, []
    for stretch, _ in known:
        borders = (stretch.start - before + each * np.arange(FOLDS + 1)).clip(stretch.start, stretch.end)
        before += stretch.end - stretch.start
        parts += [
            Stretch(borders[fold], borders[fold + 1], stretch.track, fold)
            for fold in range(FOLDS)
            if borders[fold + 1] - borders[fold] > 1e-3
        ]
    return "stretches", parts


def _inclusion(weights_N: np.ndarray, size: int) -> np.ndarray:
    """Probabilities in proportion to the weights, but at most 1, that add up to ``size``."""
    likely_N = np.ones(len(weights_N))
    if len(weights_N) > size:
        ordered_N = np.sort(weights_N)[::-1]
        # With the k heaviest certain, the factor of the others is (size - k) / their sum.
        factors = (size - np.arange(size)) / np.cumsum(ordered_N[::-1])[::-1][:size]
        likely_N = np.minimum(1, weights_N * factors[np.argmax(factors * ordered_N[:size] <= 1)])
    return likely_N
