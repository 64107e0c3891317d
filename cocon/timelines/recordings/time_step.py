"""The time step that the events of a table need.

The step is finer than 0.2 s if a class has three or more training events and most of them are points. It is
also finer if many events of a class, or many pauses between them, last under about 0.4 s. Many means a
quarter, and at least three.
"""

import contextlib
import math
import statistics
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache, partial
from itertools import islice, pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.files.measurements import measured
from cocon.grouping import grouped
from cocon.registry.protocols import STEP
from cocon.shards.format import FileState
from cocon.signals.recordings import signal_at
from cocon.timelines.recordings.events import NONE, Event
from cocon.video import VideoError
from cocon.video.reading import current_reading
from cocon.video.source import frames_from

#: time steps that a short event or pause should have; a class's lower quartile counts as short
_STEPS = 2.5
#: The step for point events, s, where the frames allow it.
_OF_POINTS = 0.025
#: fewer short events or pauses may be slips of the hand
_FEWEST = 3
#: The durations of annotated time that count as an excerpt, and the gap between rows that does not end it, s.
_SHORTEST_EXCERPT = 2.0
_LONGEST_EXCERPT = 15.0
_CARELESS = 0.051
#: The frame rate is measured in so many files, by so many frames of each.
_FILES = 5
_FRAMES = 24


class TimeStep(NamedTuple):
    """A time step in seconds, and the reason for it as a clause."""

    seconds: float
    reason: str


def time_step_of(events: Sequence[Event], frame: float) -> TimeStep:
    """Return the usual step or, for quick events, a whole number of frames of ``frame`` seconds."""
    by_class = grouped(sorted(events), lambda event: event.label)
    pauses = {(event.recording, event.start, event.end) for event in by_class.pop(NONE, ())}
    edges = _edges_of_excerpts(events)
    needs = [need for class_events in by_class.values() for need in _needs(class_events, pauses, edges)]
    needed, reason = min(needs, default=(STEP, ""))
    if needed > 0.75 * STEP:
        return TimeStep(STEP, "no class is too quick for it")
    seconds = frame * max(1, math.floor(needed / frame + 0.01))
    if seconds > 0.75 * STEP:
        return TimeStep(STEP, f"the videos have only {1 / frame:.3g} frames/s, although {reason}")
    return TimeStep(max(round(seconds, 8), 0.001), reason)


def _edges_of_excerpts(events: Sequence[Event]) -> set[tuple[str, float]]:
    """Return the recording and the time at which each annotated excerpt begins or ends.

    An excerpt is a few seconds of several rows, with unknown time around it. A single row is a whole event.
    """
    edges = set()
    whole_events = {event[:3] for event in events}
    for run in _joined(sorted(events), _CARELESS):
        if _SHORTEST_EXCERPT <= run.end - run.start <= _LONGEST_EXCERPT and run[:3] not in whole_events:
            edges |= {(run.recording, run.start), (run.recording, run.end)}
    return edges


def _joined(events: Sequence[Event], gap: float) -> list[Event]:
    """Join sorted rows of one recording that overlap, or are at most ``gap`` seconds apart."""
    joined = list(events[:1])
    for event in events[1:]:
        last = joined[-1]
        if event.recording == last.recording and event.start <= last.end + gap:
            joined[-1] = last._replace(end=max(event.end, last.end))
        else:
            joined.append(event)
    return joined


def _needs(
    events: Sequence[Event], pauses: set[tuple[str, float, float]], edges: set[tuple[str, float]]
) -> Iterator[tuple[float, str]]:
    """Yield the steps, s, that the events of one class and the pauses between them need, with reasons."""
    label = events[0].label
    bouts = _joined(events, 1e-3)  # rows that touch are one event
    lengths = [bout.end - bout.start for bout in bouts]
    if len(bouts) >= _FEWEST and statistics.median(lengths) == 0:
        yield _OF_POINTS, f"the events of '{label}' are points"
        return
    for number, bout in enumerate(bouts):
        if (bout.recording, bout.start) in edges or (bout.recording, bout.end) in edges:
            lengths[number] = math.inf  # it is cut off, and may have lasted for any time
    between = [b.start - a.end for a, b in pairwise(bouts) if (b.recording, a.end, b.start) in pauses]
    for what, seconds in (("events", lengths), ("pauses", between)):
        if (rank := max(_FEWEST - 1, len(bouts) // 4)) < len(seconds):
            short = sorted(seconds)[rank]
            yield short / _STEPS, f"many {what} of '{label}' last only {short:.2f} s"


def frame_seconds(paths: Iterable[Path]) -> float:
    """Return the typical seconds between frames in a few of these files; :data:`STEP` if all fail."""
    files = sorted(set(paths))
    intervals: list[float | None] = []
    for path in files[:: 1 + len(files) // (_FILES + 1)]:
        if file := signal_at(path):
            intervals.append(1 / file.usual_rate)
        else:
            measure = partial(_frame_seconds, path.absolute(), FileState.of(path), current_reading())
            intervals.append(measured(path, "frame rate", measure))
    return statistics.median_low([seconds for seconds in intervals if seconds] or [STEP])


@lru_cache(maxsize=64)
def _frame_seconds(path: Path, *state: object) -> float | None:
    """Measure the seconds between a file's first frames; ``state`` makes the cache notice a change.

    A file that drops frames may declare its mean rate. Where both agree, the declared rate is more exact.
    """
    with contextlib.suppress(VideoError), frames_from(path, 0.0) as frames:  # the extraction reports it
        gaps_F = np.diff([time for _, time in islice(frames, _FRAMES)])
        declared = 1 / frames.rate if frames.rate else math.inf
        if len(gaps_F := gaps_F[gaps_F > 0]):
            seen = float(gaps_F[gaps_F < 1.5 * np.quantile(gaps_F, 0.25)].mean())
            return declared if abs(seen / declared - 1) < 0.03 else seen
    return None
