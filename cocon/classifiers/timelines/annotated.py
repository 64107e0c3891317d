"""The annotated time of recordings on one clock, its folds, and a sample of its time steps."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import combinations
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.folds import FOLDS, held_out_rows
from cocon.classifiers.timelines.intervals import are_moments, covered, holding, merged, within
from cocon.classifiers.timelines.network import Labelled
from cocon.classifiers.timelines.ridge import Sample
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.errors import DatasetError
from cocon.features.steps.encode import STEP
from cocon.features.steps.tracks import WINDOWS, Track
from cocon.video import Span

#: s; annotated time of less between unknown time is an excerpt
_EXCERPT = 15.0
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
        points: whether most events of each class are moments.
        held_out: what a fold consists of: ``groups``, ``recordings`` or ``stretches``.
    """

    classes: tuple[str, ...]
    tracks: Sequence[Track]
    offsets: Mapping[str, float]
    stretches: Sequence[Stretch]
    events: Sequence[np.ndarray]
    points: tuple[bool, ...]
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
            DatasetError: no annotated time has time steps.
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
                moved.append(track._replace(times_T=track.times_T + offset, end=track.end + offset))
                for start, end in watched_K2.clip(moved[-1].times_T[0], moved[-1].end):
                    if np.ptp(np.searchsorted(moved[-1].times_T, [start, end])) and end - start >= STEP / 2:
                        known.append((Stretch(start, end, len(moved) - 1, 0), own[0]))
        if not known:
            raise DatasetError("no annotated time could be decoded", "see `cocon shards show --status`")
        held_out, stretches = _in_folds(known, rows) if folds else ("", [stretch for stretch, _ in known])
        spans: dict[str, list[np.ndarray]] = defaultdict(list)
        for row in rows:
            if tracks.get(row.recording):
                ends_2 = offsets[row.recording] + np.array([row.start, row.end])
                spans[row.label].append(
                    ends_2.clip(None, offsets[row.recording] + tracks[row.recording][-1].end)
                )
        known_K2 = np.array([stretch[:2] for stretch in stretches])
        events = [within(merged(np.array(spans[label])), known_K2) for label in classes]
        return cls(
            tuple(classes), moved, offsets, stretches, events, tuple(map(are_moments, events)), held_out
        )

    def part(self, stretches: Sequence[Stretch]) -> Self:
        """Only some of its time; the rest is unknown."""
        known_K2 = np.reshape([stretch[:2] for stretch in stretches], (-1, 2))
        return replace(self, stretches=stretches, events=[within(e_E2, known_K2) for e_E2 in self.events])

    def in_turn(self) -> list[tuple[Self, Self]]:
        """For each fold the time to learn from, which may be none, and its own."""
        folds = sorted({stretch.fold for stretch in self.stretches})
        return [(self._without(f), self.part([s for s in self.stretches if s.fold == f])) for f in folds]

    def _without(self, number: int) -> Self:
        """The time of the other folds, but for what would share its context with this one."""
        gap = min(WINDOWS.reach * STEP, 0.1 * np.diff(self.known_K2).sum() / self.folds)
        near = [Span(each.start - gap, each.end + gap) for each in self.stretches if each.fold == number]
        return self.part(
            [
                stretch._replace(start=start, end=end)
                for stretch in self.stretches
                if stretch.fold != number
                for start, end in (
                    gaps(near, Span(*stretch[:2]), STEP) if self.held_out == "stretches" else [stretch[:2]]
                )
            ]
        )

    @property
    def folds(self) -> int:
        """Their number."""
        return 1 + max(stretch.fold for stretch in self.stretches)

    @cached_property
    def known_K2(self) -> np.ndarray:  # noqa: N802
        """Start and end of the stretches."""
        return np.array([stretch[:2] for stretch in self.stretches])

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
    def has_excerpts(self) -> bool:
        """Whether the annotated time is mostly short excerpts of long recordings."""
        parts_K2 = merged(self.known_K2)
        whole = sum(track.end - track.times_T[0] for track in self.tracks)
        return bool(np.median(np.diff(parts_K2)) < _EXCERPT and 2 * np.diff(parts_K2).sum() < whole)

    def recording_at(self, time: float) -> str:
        """The recording that a time of the common clock belongs to."""
        return list(self.offsets)[bisect_right(list(self.offsets.values()), time + 1e-6) - 1]

    def sample(self, views: Sequence[str], size: int) -> Sample:
        """About ``size`` time steps at most, of rare classes first."""
        labelled_L, targets_LC, weights_L = self._steps
        likely_L = _inclusion(weights_L, size)
        kept = np.flatnonzero(np.random.RandomState(0).random_sample(len(labelled_L)) < likely_L)
        batches = [
            {view: x_BPK[chosen_T[rows]] for view, x_BPK in contexts.items()}
            for track, chosen_T in zip(
                self.tracks, self._by_track(labelled_L[kept], np.ones(len(kept), bool)), strict=True
            )
            if chosen_T.any()
            for rows, contexts in track.contexts(views)
        ]
        contexts = {view: np.concatenate([batch.pop(view) for batch in batches]) for view in views}
        return Sample(contexts, targets_LC[kept], (weights_L / likely_L)[kept])

    def labelled(self, views: Sequence[str]) -> list[Labelled]:
        """The tracks that have annotated time, whole."""
        labelled_L, *values = self._steps
        every = zip(self.tracks, *(self._by_track(labelled_L, own) for own in values), strict=True)
        return [Labelled(track.joined(views), y_TC, w_T) for track, y_TC, w_T in every if w_T.any()]

    @cached_property
    def _steps(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """The numbers of the annotated time steps among all, (L,), with their targets and weights."""
        times_N = np.concatenate([track.times_T for track in self.tracks])
        labelled_L = np.flatnonzero(holding(self.known_K2, times_N + 1e-6) >= 0)
        return labelled_L, *self._targets(times_N[labelled_L])

    def _by_track(self, steps_L: np.ndarray, values_L: np.ndarray) -> list[np.ndarray]:
        """Values of some time steps as an array per track, with zeros for the others."""
        stops = np.cumsum([len(track.times_T) for track in self.tracks])
        every_N = np.zeros((stops[-1], *values_L.shape[1:]), values_L.dtype)
        every_N[steps_L] = values_L
        return np.split(every_N, stops[:-1])

    def _targets(self, times_N: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The share of each step that a class covers, (N, C), and the weights of the time steps, (N,).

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


def classes_in(rows: Sequence[Event]) -> tuple[str, ...]:
    """The classes of a table of events, sorted."""
    return tuple(sorted({row.label for row in rows} - {NONE}))


def _in_folds(known: Sequence[tuple[Stretch, Event]], rows: Sequence[Event]) -> tuple[str, list[Stretch]]:
    """Folds of whole groups; of recordings if there is one group; of stretches if there is one recording."""
    recordings = {row.recording: row for _, row in known}
    for held_out, name_of in (
        ("groups", {name: row.group for name, row in recordings.items()}),
        ("recordings", {name: name for name in recordings}),
    ):
        if len(names := sorted(set(name_of.values()))) > 1:
            events = [(row.label, name_of[row.recording]) for row in rows if row.recording in name_of]
            # With a row for each, a group without events has a fold too.
            labels, groups = zip(*events, *(("", name) for name in names), strict=True)
            fold_of = {
                groups[row]: fold for fold, own in enumerate(held_out_rows(labels, groups)) for row in own
            }
            stretches = [stretch._replace(fold=fold_of[name_of[row.recording]]) for stretch, row in known]
            return "recordings" if len(names) == len(recordings) else held_out, stretches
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
