"""The annotated time of recordings on one clock, and its folds."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.folds import FOLDS, held_out_rows
from cocon.classifiers.timelines.intervals import are_points, holding, merged, within
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.features.steps.tracks import WINDOWS, Track
from cocon.registry.protocols import STEP
from cocon.video import Span

#: s; annotated time of less between unknown time is an excerpt
_EXCERPT = 15.0
#: s between two recordings on the common clock
APART = 100.0
#: s; less between two rows is careless annotation, and not unknown
_CARELESS = 0.051


class Stretch(NamedTuple):
    """Annotated time without an interruption, from ``start`` to ``end`` on the common clock, s."""

    start: float
    end: float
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
        points: whether most events of each class are points.
        held_out: what a fold consists of: ``groups``, ``recordings`` or ``stretches``.
        step: s between the time steps of the tracks.
    """

    classes: tuple[str, ...]
    tracks: Sequence[Track]
    offsets: Mapping[str, float]
    stretches: Sequence[Stretch]
    events: Sequence[np.ndarray]
    points: tuple[bool, ...]
    held_out: str
    step: float

    @classmethod
    def of(
        cls,
        rows: Sequence[Event],
        tracks: Mapping[str, Sequence[Track]],
        classes: Sequence[str],
        folds: bool = True,
        step: float = STEP,
    ) -> Self:
        """Put the rows of a table of events on the tracks of their recordings, in ``folds`` or in one.

        The truth does not depend on the tracks: events in time that cannot be decoded are missed.
        """
        rows_of: dict[str, list[Event]] = defaultdict(list)
        for row in rows:
            rows_of[row.recording].append(row)
        offset, offsets = 0.0, {}
        moved: list[Track] = []
        known: list[tuple[Stretch, Event]] = []
        for recording, own in rows_of.items():
            offsets[recording], decoded = offset, tracks.get(recording, ())
            watched_K2 = merged(np.array([(row.start, row.end) for row in own]), _CARELESS) + offset
            known += [(Stretch(start, end, 0), own[0]) for start, end in watched_K2 if end > start]
            moved += [each._replace(times_T=each.times_T + offset, end=each.end + offset) for each in decoded]
            offset = np.ceil(max(watched_K2[-1, 1], moved[-1].end if moved else 0) + APART)
        held_out, stretches = _in_folds(known, rows) if folds else ("", [stretch for stretch, _ in known])
        spans: dict[str, list[np.ndarray]] = defaultdict(list)
        for row in rows:
            spans[row.label].append(offsets[row.recording] + np.array([row.start, row.end]))
        events = [merged(np.array(spans[label])) for label in classes]
        points = tuple(map(are_points, events))
        return cls(tuple(classes), moved, offsets, (), events, points, held_out, step).part(stretches)

    def part(self, stretches: Sequence[Stretch]) -> Self:
        """Only some of its time; the rest is unknown."""
        known_K2 = merged(np.array([stretch[:2] for stretch in stretches]))
        return replace(self, stretches=stretches, events=[within(e_E2, known_K2) for e_E2 in self.events])

    @cached_property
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
        return len({stretch.fold for stretch in self.stretches})

    @cached_property
    def known_K2(self) -> np.ndarray:  # noqa: N802
        """Start and end of the annotated time."""
        return merged(np.array([stretch[:2] for stretch in self.stretches]))

    @cached_property
    def watched(self) -> list[Track]:
        """The tracks that have an annotated time step."""
        return [track for track in self.tracks if (holding(self.known_K2, track.times_T + 1e-6) >= 0).any()]

    @property
    def has_excerpts(self) -> bool:
        """Whether the annotated time is mostly short excerpts of long recordings."""
        seconds_K = np.diff(self.known_K2)
        whole = sum(track.end - track.times_T[0] for track in self.tracks)
        return bool(np.median(seconds_K) < _EXCERPT and 2 * seconds_K.sum() < whole)

    @property
    def has_unknown_gaps(self) -> bool:
        """Whether most boundaries of events border on unknown time of their recordings."""
        beside_N = (np.concatenate(self.events) + np.array([-STEP, STEP])).ravel()
        recorded_N = (
            holding(np.array([(track.times_T[0], track.end) for track in self.tracks]), beside_N) >= 0
        )
        return bool(2 * (recorded_N & (holding(self.known_K2, beside_N) < 0)).sum() > len(beside_N))

    def recording_at(self, time: float) -> str:
        """The recording that a time of the common clock belongs to."""
        return list(self.offsets)[bisect_right(list(self.offsets.values()), time + 1e-6) - 1]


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
            Stretch(borders[fold], borders[fold + 1], fold)
            for fold in range(FOLDS)
            if borders[fold + 1] - borders[fold] > 1e-3
        ]
    return "stretches", parts
