"""The training data of a timeline classifier: annotated recordings, divided into cross-validation folds.

All recordings are laid end to end on one common clock, so a single number identifies both a recording and a
time in it. Time that nobody has annotated is called unknown; it is neither learned from nor evaluated.
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.folds import FOLDS, held_out_rows
from cocon.grouping import grouped, lists_by_key
from cocon.registry.protocols import STEP
from cocon.registry.views import view_named
from cocon.timelines.classifier.intervals import are_points, holding, merged, within
from cocon.timelines.features.tracks import WINDOWS, Track
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

#: An annotated stretch of fewer seconds is an excerpt.
_EXCERPT_SECONDS = 15.0
#: Seconds between two recordings on the common clock.
APART = 100.0
#: A shorter gap between two rows of the table is imprecise annotation, and not unknown time.
_TOLERATED_GAP_SECONDS = 0.051


class Stretch(NamedTuple):
    """Uninterrupted annotated time, in seconds on the common clock, and the fold that it belongs to."""

    start: float
    end: float
    fold: int


@dataclass(frozen=True)
class Annotated:
    """Recordings and their true events on the common clock.

    Attributes:
        classes: the class names, sorted.
        tracks: the features of all annotated recordings, with their times on the common clock.
        offsets: the time on that clock at which each recording starts.
        stretches: the annotated time, in order.
        events: the starts and ends of each class's events, (E, 2), clipped to the stretches.
        points: for each class, whether most of its events are points without a duration.
        held_out: what a fold consists of: ``groups``, ``recordings`` or ``stretches``.
        step: seconds between the time steps of the tracks.
        reserved_R2: unknown time that is tested on, and so must not be learned from even without labels.
    """

    classes: tuple[str, ...]
    tracks: Sequence[Track]
    offsets: Mapping[str, float]
    stretches: Sequence[Stretch]
    events: Sequence[np.ndarray]
    points: tuple[bool, ...]
    held_out: str
    step: float
    reserved_R2: np.ndarray = field(default_factory=lambda: np.zeros((0, 2)))

    @classmethod
    def of(
        cls,
        rows: Sequence[Event],
        tracks: Mapping[str, Sequence[Track]],
        classes: Sequence[str],
        folds: bool = True,
        step: float = STEP,
    ) -> Self:
        """Put a table of events and the tracks of its recordings on the common clock.

        Events in time that could not be decoded are kept, so an evaluation counts them as missed.

        Args:
            rows: the table of events.
            tracks: the features of each recording.
            classes: the labels whose events are kept.
            folds: whether to divide the time into folds. Otherwise all of it is fold 0.
            step: seconds between the time steps of the tracks.
        """

        offset = 0.0
        offsets = {}
        moved: list[Track] = []
        known: list[tuple[Stretch, Event]] = []
        for recording, recording_rows in grouped(rows, lambda row: row.recording).items():
            offsets[recording] = offset
            spans_R2 = np.array([(row.start, row.end) for row in recording_rows])
            watched_K2 = merged(spans_R2, _TOLERATED_GAP_SECONDS) + offset
            known += [(Stretch(start, end, 0), recording_rows[0]) for start, end in watched_K2 if end > start]
            for track in tracks.get(recording, ()):
                moved.append(track._replace(times_T=track.times_T + offset, end=track.end + offset))
            last_track_end = moved[-1].end if moved else 0
            offset = np.ceil(max(watched_K2[-1, 1], last_track_end) + APART)

        if folds:
            held_out, stretches = _assign_folds(known, rows)
        else:
            held_out = ""
            stretches = [stretch for stretch, _ in known]

        spans = lists_by_key(
            (row.label, offsets[row.recording] + np.array([row.start, row.end])) for row in rows
        )
        events = [merged(np.array(spans.get(label, []))) for label in classes]
        points = tuple(map(are_points, events))
        return cls(tuple(classes), moved, offsets, (), events, points, held_out, step).part(stretches)

    def part(self, stretches: Sequence[Stretch]) -> Self:
        """Return a copy in which only these stretches are annotated."""
        known_K2 = merged(np.array([stretch[:2] for stretch in stretches]))
        events = [within(events_E2, known_K2) for events_E2 in self.events]
        return replace(self, stretches=stretches, events=events)

    @cached_property
    def in_turn(self) -> list[tuple[Self, Self]]:
        """The training data, which may be empty, and the held-out data of each fold."""
        splits = []
        for fold in sorted({stretch.fold for stretch in self.stretches}):
            held_out = [stretch for stretch in self.stretches if stretch.fold == fold]
            splits.append((self._without_fold(fold), self.part(held_out)))
        return splits

    def _without_fold(self, fold: int) -> Self:
        """Return the other folds, without time so close to this fold that they would share context."""
        others = [stretch for stretch in self.stretches if stretch.fold != fold]
        if self.held_out != "stretches":
            return self.part(others)
        margin = min(WINDOWS.reach * STEP, 0.1 * np.diff(self.known_K2).sum() / self.folds)
        excluded = [
            Span(stretch.start - margin, stretch.end + margin)
            for stretch in self.stretches
            if stretch.fold == fold
        ]
        remaining = []
        for stretch in others:
            for start, end in gaps(excluded, Span(stretch.start, stretch.end), STEP):
                remaining.append(stretch._replace(start=start, end=end))
        return self.part(remaining).reserving(np.array(excluded))

    def reserving(self, spans_S2: np.ndarray) -> Self:
        """Return a copy that also reserves these spans of the common clock for a test."""
        return replace(self, reserved_R2=merged(np.concatenate([self.reserved_R2, spans_S2])))

    @property
    def folds(self) -> int:
        """The number of folds."""
        return len({stretch.fold for stretch in self.stretches})

    @cached_property
    def known_K2(self) -> np.ndarray:  # noqa: N802
        """The starts and ends of the annotated time, with adjacent stretches merged."""
        return merged(np.array([stretch[:2] for stretch in self.stretches]))

    @cached_property
    def watched(self) -> list[Track]:
        """The tracks that have an annotated time step."""
        return [track for track in self.tracks if (holding(self.known_K2, track.times_T + 1e-6) >= 0).any()]

    @property
    def has_no_video(self) -> bool:
        """Whether all views are of tracks or sensors."""
        return all(view_named(view).is_observed for track in self.watched for view in track.components)

    @property
    def has_excerpts(self) -> bool:
        """Whether the annotated time is mostly short excerpts of long recordings."""
        seconds_K = np.diff(self.known_K2)
        recorded_seconds = sum(track.end - track.times_T[0] for track in self.watched)
        return bool(np.median(seconds_K) < _EXCERPT_SECONDS and 2 * seconds_K.sum() < recorded_seconds)

    @property
    def has_unknown_gaps(self) -> bool:
        """Whether most boundaries of events border on unknown time of their recordings."""
        beside_N = (np.concatenate(self.events) + np.array([-STEP, STEP])).ravel()
        track_spans_R2 = np.array([(track.times_T[0], track.end) for track in self.tracks])
        is_recorded_N = holding(track_spans_R2, beside_N) >= 0
        is_unknown_N = holding(self.known_K2, beside_N) < 0
        return bool(2 * (is_recorded_N & is_unknown_N).sum() > len(beside_N))

    def recording_at(self, time: float) -> str:
        """Return the recording that a time on the common clock belongs to."""
        index = bisect_right(list(self.offsets.values()), time + 1e-6) - 1
        return list(self.offsets)[index]


def classes_in(rows: Sequence[Event]) -> tuple[str, ...]:
    """Return the sorted classes of a table of events, without the background."""
    return tuple(sorted({row.label for row in rows} - {NONE}))


def _assign_folds(known: Sequence[tuple[Stretch, Event]], rows: Sequence[Event]) -> tuple[str, list[Stretch]]:
    """Return what a fold consists of, and the stretches with their folds.

    Whole groups are held out if there are several, otherwise whole recordings. A single recording is cut
    into parts. ``known`` pairs each stretch with any row of its recording.
    """
    group_by_recording = {row.recording: row.group for _, row in known}
    if len(group_by_recording) < 2:
        return "stretches", _cut_into_folds([stretch for stretch, _ in known])
    if len(set(group_by_recording.values())) == 1:
        group_by_recording = {recording: recording for recording in group_by_recording}
    group_names = sorted(set(group_by_recording.values()))

    events = [
        (row.label, group_by_recording[row.recording]) for row in rows if row.recording in group_by_recording
    ]
    events += [("", group) for group in group_names]  # so that a group without events gets a fold too
    labels, groups = zip(*events, strict=True)
    fold_by_group = {}
    for fold, indices in enumerate(held_out_rows(labels, groups)):
        fold_by_group.update({groups[index]: fold for index in indices})

    stretches = [
        stretch._replace(fold=fold_by_group[group_by_recording[row.recording]]) for stretch, row in known
    ]
    held_out = "recordings" if len(group_names) == len(group_by_recording) else "groups"
    return held_out, stretches


def _cut_into_folds(stretches: Sequence[Stretch]) -> list[Stretch]:
    """Cut the stretches into consecutive folds with equally much annotated time."""
    fold_seconds = sum(stretch.end - stretch.start for stretch in stretches) / FOLDS
    seconds_before = 0.0
    parts = []
    for start, end, _ in stretches:
        borders = (start - seconds_before + fold_seconds * np.arange(FOLDS + 1)).clip(start, end)
        seconds_before += end - start
        for fold in range(FOLDS):
            if borders[fold + 1] - borders[fold] > 1e-3:
                parts.append(Stretch(borders[fold], borders[fold + 1], fold))
    return parts
