"""Recordings of made-up features, in which each class adds a direction of its own to noise."""

from collections.abc import Mapping, Sequence

import numpy as np

from cocon.timelines.classifier.annotated import Annotated, classes_in
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.features.presence import ABSENT, MOVING
from cocon.timelines.features.tracks import Track
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

Marked = Sequence[tuple[float, float, str]]


def rows_of(name: str, marked: Marked, seconds: float) -> list[Event]:
    """The marked rows of a recording, and its background."""
    background = [(*span, NONE) for span in gaps((Span(a, b) for a, b, _ in marked), Span(0, seconds))]
    return [Event(name, *row, "train", name) for row in [*marked, *background]]


def during(seconds: float, *spans: tuple[float, float]) -> np.ndarray:
    """Whether each time step lies in one of the spans."""
    times_T = np.arange(round(5 * seconds)) / 5 + 1e-6
    return np.any([(start <= times_T) & (times_T < end) for start, end in spans] or [times_T < 0], axis=0)


def annotated(
    marked: Mapping[str, Marked],
    seconds: float,
    looks_like: Mapping[str, str] | None = None,
    presence_T: np.ndarray | None = None,
) -> Annotated:
    """With the view ``rgb``; ``looks_like`` gives a class the direction of another."""
    rows = [row for name, own in marked.items() for row in rows_of(name, own, seconds)]
    classes, random, tracks = classes_in(rows), np.random.default_rng(0), {}
    for name, own in marked.items():
        z_TK = random.normal(0, 0.1, (round(5 * seconds), 8))
        for start, end, label in own:
            z_TK[during(seconds, (start, end)), classes.index((looks_like or {}).get(label, label))] += 1
        times_T = np.arange(len(z_TK)) / 5
        tracks[name] = [Track(times_T, seconds, {"rgb": z_TK.astype(np.float16)}, presence_T)]
    return Annotated.of(rows, tracks, classes)


def curve(*scores: np.ndarray, absent_T: np.ndarray | None = None, presence: int = ABSENT) -> Curve:
    """Of the scores (T,) of each class, without smoothing; nothing moves in ``absent_T``."""
    presence_T = None if absent_T is None else np.where(absent_T, presence, MOVING)
    times_T = np.arange(len(scores[0])) / 5
    return Curve.of(
        [TrackScores(0, len(times_T) / 5, times_T, np.stack(scores, 1, dtype=float), presence_T)], 0
    )
