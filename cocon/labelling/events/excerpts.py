"""Chooses the excerpts of recordings in which marking the events would teach most.

Typical excerpts together resemble as many moments of the recordings as possible (greedy facility location).
So they spread over the motifs, and those with several behaviours are preferred. Once there is a classifier,
most are chosen where it is unsure of a class that seems to begin or end.

Both kinds would bias figures, so every fourth excerpt is drawn at random for the test, and starts empty.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from itertools import cycle, groupby, pairwise
from typing import NamedTuple

import numpy as np

from cocon.datasets.chunks import CHUNK
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.splits import sorted_by_hash
from cocon.grouping import lists_by_key
from cocon.labelling.choice import RANDOM, SKIPPED, TEST_EVERY, TYPICAL, UNSURE
from cocon.labelling.events.coverage import coverage, describe_moments
from cocon.shards.ranges import range_of
from cocon.timelines.classifier.annotated import Annotated, classes_in
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.classifier.fit import PROBE, fit
from cocon.timelines.classifier.intervals import covered, merged, within
from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.features.tracks import Track
from cocon.timelines.recordings.events import NONE, Event
from cocon.video import Span

#: The usual length of an excerpt, s.
EXCERPT_SECONDS = 4.0
#: An excerpt is longer where it would otherwise have fewer time steps or frames, as in a time lapse.
_MIN_STEPS = 5
#: Excerpts are drawn for the test until it has so many seconds.
_TEST_SECONDS = 300
#: Moments that describe an excerpt.
_MOMENTS = 5
#: Excerpts that compete in a round, and moments that they should resemble, at most.
_POOL = 2000
#: With a classifier, one chosen excerpt in so many is still typical, so that new classes can turn up.
_TYPICAL_EVERY = 4
#: An unsure excerpt is the most typical of so many in which its class is most in doubt.
_SHORTLIST = 40
#: A lower doubt is only rounding.
_MIN_DOUBT = 1e-3
#: An annotation that reaches less far into an excerpt leaves it unmarked, s.
_ROUNDING = 0.002


class Excerpt(NamedTuple):
    """A few seconds of a recording to mark.

    Attributes:
        recording: its id.
        span: the time in it, s.
        reason: "typical", "unsure", "random" or "skipped".
        predicted: the events that the page begins with; None without a classifier, and for the test.
    """

    recording: str
    span: Span
    reason: str
    predicted: Sequence[Event] | None = None

    @property
    def split(self) -> str:
        """Return "test" for an excerpt that was drawn at random, else "train"."""
        return TEST if self.reason == RANDOM else TRAIN


class _Window(NamedTuple):
    """A possible excerpt, with the number of its track and its time steps in that."""

    recording: str
    span: Span
    track: int
    steps: slice


def _lies_in(window: _Window, ranges: Iterable[tuple[str, float, float]]) -> bool:
    """Return whether a window is within one of some ranges (recording, start, end)."""
    return any(
        name == window.recording
        and start - _ROUNDING <= window.span.start
        and window.span.end <= end + _ROUNDING
        for name, start, end in ranges
    )


class ExcerptChooser:
    """Cuts recordings into W windows, and chooses among them for any state of the annotation.

    Args:
        features: of all recordings, by view.
        groups: the group of each recording from which excerpts may come.
        seconds: the usual length of an excerpt.
        set_aside: the recordings and ranges that the encoders have not seen, so that they can be tested.
    """

    def __init__(
        self,
        features: Mapping[str, StepFeatures],
        groups: Mapping[str, str],
        seconds: float = EXCERPT_SECONDS,
        set_aside: Collection[str] = (),
    ) -> None:
        self._groups = groups
        self._set_aside = set_aside
        self._seen_groups = {group for recording, group in groups.items() if recording not in set_aside}
        self._projections = {view: stored.projection for view, stored in features.items()}
        self._step = next(iter(features.values())).step
        self._recordings = recordings_in(features)
        self._tracks: list[Track] = []
        self._windows: list[_Window] = []
        for recording in sorted(groups):
            for track in self._recordings.get(recording, ()):
                self._add_windows(recording, track, max(seconds, _MIN_STEPS * max(self._step, track.frame)))

    def _add_windows(self, recording: str, track: Track, seconds: float) -> None:
        """Cut a track into equal windows of about so many seconds."""
        count = max(1, round((track.end - track.times_T[0]) / seconds))
        edges = np.linspace(track.times_T[0], track.end, count + 1).round(3).tolist()
        for start, end in pairwise(edges):
            first, stop = np.searchsorted(track.times_T + 1e-3, [start, end]).tolist()
            if stop > first:
                self._windows.append(
                    _Window(recording, Span(start, end), len(self._tracks), slice(first, stop))
                )
        self._tracks.append(track)

    @cached_property
    def _moments(self) -> np.ndarray:
        """Return the vectors of M evenly spaced moments of each window, (W, M, D)."""
        places_M = (np.arange(_MOMENTS) + 0.5) / _MOMENTS
        steps = defaultdict(list)
        for window in self._windows:
            length = window.steps.stop - window.steps.start
            steps[window.track].append(window.steps.start + (length * places_M).astype(int))
        tracks = [self._tracks[number] for number in steps]
        moments_ND = describe_moments(tracks, [np.concatenate(parts) for parts in steps.values()])
        return moments_ND.reshape(len(self._windows), _MOMENTS, -1)

    def choose(self, events: Sequence[Event], count: int, skipped: Collection[str] = ()) -> list[Excerpt]:
        """Return excerpts of unknown time, in the order in which to mark them; always the same ones.

        Args:
            events: all annotated time so far, including the background.
            count: how many; there are fewer if the unknown time runs out.
            skipped: ids of ranges that the user has passed over. They come only if no others are left.
        """
        marked_W = self._touched(event[:3] for event in events)
        skipped_W = self._touched(map(range_of, skipped)) & ~marked_W
        if marked_W.all():
            return []
        fresh_W = ~marked_W & ~skipped_W
        reserved_W, drawn = self._draw_for_test(events, fresh_W)
        classifier = self._fit(events)
        scores = [classifier.scores(track) for track in self._tracks] if classifier else []
        training_count = count - min(len(drawn), count // TEST_EVERY)
        reasons = self._most_useful(fresh_W & ~reserved_W, marked_W, scores, training_count)
        drawn = drawn[: count - len(reasons)]
        for number in np.flatnonzero(skipped_W & ~reserved_W)[: count - len(reasons) - len(drawn)]:
            reasons[number] = SKIPPED

        excerpts = []
        for number, reason in reasons.items():
            window = self._windows[number]
            predicted = None
            if classifier:
                predicted = _predict(window, classifier, scores[window.track], classes_in(events))
            excerpts.append(Excerpt(window.recording, window.span, reason, predicted))
        # They are spread among the others, so that a user who stops early has marked some of both.
        for place, number in enumerate(drawn, 1):
            window = self._windows[number]
            excerpts.insert(TEST_EVERY * place - 1, Excerpt(window.recording, window.span, RANDOM))
        return excerpts

    def _touched(self, ranges: Iterable[tuple[str, float, float]]) -> np.ndarray:
        """Return whether each window overlaps one of some ranges (recording, start, end), bool (W,)."""
        spans = lists_by_key((recording, (start, end)) for recording, start, end in ranges)
        touched: list[bool] = []
        for recording, windows in groupby(self._windows, lambda window: window.recording):
            windows_N2 = np.array([window.span for window in windows])
            touched.extend(covered(merged(np.array(spans.get(recording, []))), windows_N2) > _ROUNDING)
        return np.array(touched, bool)

    def _draw_for_test(self, events: Sequence[Event], fresh_W: np.ndarray) -> tuple[np.ndarray, list[int]]:
        """Return which windows are reserved for the test, and those that it still needs in random order.

        A quarter of the groups is reserved, the same in every round, and first those that are set aside.
        With too few groups that have no training labels, it is the ranges that are set aside, or else a
        quarter of the chunks of the recordings.
        """
        training = [event for event in events if event.split == TRAIN]
        testing = [event for event in events if event.split == TEST]
        trained_W = self._touched(event[:3] for event in training)
        tested_W = self._touched(event[:3] for event in testing)
        groups_W = np.array([self._groups[window.recording] for window in self._windows])
        chunks_W = np.array([f"{window.recording}@{window.span.start // CHUNK}" for window in self._windows])
        is_complete = sum(event.end - event.start for event in testing) >= _TEST_SECONDS
        order_W = np.random.RandomState(0).permutation(len(self._windows))
        ranges = [range_of(name) for name in self._set_aside if range_of(name)[0] != name]
        aside_W = self._touched(ranges) | [window.recording in self._set_aside for window in self._windows]
        marked_W = self._touched(event[:3] for event in training if event.label != NONE)
        if not testing and (marked_W & aside_W).any():  # the run tests on these events
            return aside_W, []
        inside_W = np.array([_lies_in(window, ranges) for window in self._windows])
        if inside_W.any():
            return aside_W, [] if is_complete else order_W[(inside_W & fresh_W)[order_W]].tolist()
        for units_W in (groups_W, chunks_W):
            tested = set(units_W[tested_W])
            untrained = sorted_by_hash(set(units_W) - set(units_W[trained_W]), "test")
            untrained.sort(key=lambda unit: unit in self._seen_groups)
            reserved = [unit for unit in untrained if unit in tested]
            # Some of the unknown time always stays for training.
            wanted = 0 if is_complete else len(set(units_W[fresh_W | tested_W])) // TEST_EVERY
            reserved += [unit for unit in untrained if unit not in tested][: max(0, wanted - len(reserved))]
            if reserved:
                break
        reserved_W = np.isin(units_W, reserved)
        drawn = [] if is_complete else order_W[(reserved_W & fresh_W)[order_W]].tolist()
        return reserved_W, drawn

    def _fit(self, events: Sequence[Event]) -> StepClassifier | None:
        """Return a quick classifier of the annotated time; None while that has no event or no features."""
        classes = classes_in(events)
        if not classes:
            return None
        annotated = Annotated.of(events, self._recordings, classes, step=self._step)
        return fit(annotated, self._projections, PROBE) if annotated.watched else None

    def _most_useful(
        self, open_W: np.ndarray, marked_W: np.ndarray, scores: Sequence[TrackScores], count: int
    ) -> dict[int, str]:
        """Return the reason for each chosen window, by its number, the most useful first."""
        if not open_W.any():
            return {}
        random = np.random.RandomState(marked_W.sum())
        candidates_E = random.permutation(np.flatnonzero(open_W))[:_POOL]
        marked_K = random.permutation(np.flatnonzero(marked_W))[:_POOL]
        moments_RD = random.permutation(np.concatenate(self._moments))[:_POOL]
        coverage_ER = coverage(self._moments[candidates_E], moments_RD)
        covered_R = coverage(self._moments[marked_K], moments_RD).max(0, initial=0)
        _, recording_W = np.unique([window.recording for window in self._windows], return_inverse=True)
        doubts = cycle(_doubts([self._windows[number] for number in candidates_E], scores) if scores else ())
        taken_W = marked_W.copy()
        reasons = {}
        for turn in range(1, min(count, len(candidates_E)) + 1):
            rows = np.flatnonzero(~taken_W[candidates_E])
            # A recording counts less with each excerpt that it has given.
            worth_E = (1 + np.bincount(recording_W, taken_W)[recording_W[candidates_E]]) ** -0.5
            reason = TYPICAL
            if scores and turn % _TYPICAL_EVERY:
                doubt_E = next(doubts)
                # A classifier that has seen only one class has no doubts.
                if doubt_E[rows].max() > _MIN_DOUBT:
                    rows = rows[np.argsort(-doubt_E[rows], kind="stable")[:_SHORTLIST]]
                    worth_E *= doubt_E
                    reason = UNSURE
            gains = np.maximum(coverage_ER[rows] - covered_R, 0).sum(1)
            best = rows[np.argmax(gains * worth_E[rows])]
            reasons[int(candidates_E[best])] = reason
            taken_W[candidates_E[best]] = True
            covered_R = np.maximum(covered_R, coverage_ER[best])
        return reasons


def _doubts(windows: Sequence[_Window], scores: Sequence[TrackScores]) -> np.ndarray:
    """Return how much each class is in doubt in each window, (C, E), from 0 to 1; the rarest class is first.

    The doubt is high where a score is often near one half, and also changes within the window.
    """
    doubts = []
    shares = []
    for window in windows:
        p_TC = scores[window.track].p_TC[window.steps]
        hesitation_C = np.sqrt(np.square(4 * p_TC * (1 - p_TC)).mean(0))
        doubts.append(hesitation_C * np.ptp(p_TC, axis=0))
        shares.append(p_TC.mean(0))
    return np.transpose(doubts)[np.argsort(np.mean(shares, 0))]


def _predict(
    window: _Window, classifier: StepClassifier, scores: TrackScores, classes: Sequence[str]
) -> list[Event]:
    """Return the predicted events of a window, from the scores of its track."""
    # Only the surroundings are decoded: a track may last for hours.
    margin = 5 * (window.steps.stop - window.steps.start)
    near = scores.part(slice(max(0, window.steps.start - margin), window.steps.stop + margin))
    decoding = classifier.decoding
    events_by_class = decoding.events(Curve.of([near], decoding.smoothing, decoding.delay))
    return [
        Event(window.recording, start, end, label, TRAIN, "")
        for label, events_E2 in zip(classes, events_by_class, strict=True)
        for start, end in within(events_E2, np.array([window.span])).tolist()
    ]
