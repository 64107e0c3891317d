"""The time step that the events of a table need."""

import contextlib
import math
import statistics
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import islice, pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.registry.protocols import STEP
from cocon.shards.format import FileState
from cocon.signals.recordings import signal_at
from cocon.video import VideoError
from cocon.video.source import frames_from

#: time steps that a short event or pause should have; a class's lower quartile counts as short
_STEPS = 2.5
#: s; the step of point events, where the frames allow it
_OF_POINTS = 0.025
#: fewer short events or pauses may be slips of the hand
_FEWEST = 3
#: files whose frame rate is looked up, and their frames that tell
_FILES, _FRAMES = 5, 24


class TimeStep(NamedTuple):
    """Its seconds, and the reason for them."""

    seconds: float
    reason: str


def time_step_of(events: Sequence[Event], frame: float) -> TimeStep:
    """The usual step or, for quick events, a whole number of frames of ``frame`` seconds."""
    of_class: dict[str, list[Event]] = defaultdict(list)
    for event in sorted(events):
        of_class[event.label].append(event)
    pauses = {(event.recording, event.start, event.end) for event in of_class.pop(NONE, ())}
    needed, reason = min(
        (need for own in of_class.values() for need in _needs(own, pauses)), default=(STEP, "")
    )
    seconds = frame * max(1, math.floor(needed / frame + 0.01))
    if needed > 0.75 * STEP:
        return TimeStep(STEP, "no class is too quick for it")
    if seconds > 0.75 * STEP:
        return TimeStep(STEP, f"the videos have only {1 / frame:.3g} frames/s, although {reason}")
    return TimeStep(max(round(seconds, 8), 0.001), reason)


def _needs(events: Sequence[Event], pauses: set[tuple[str, float, float]]) -> Iterator[tuple[float, str]]:
    """The steps that the events of one class ask for, s, with the reasons."""
    label, bouts = events[0].label, [events[0]]
    for event in events[1:]:  # rows that touch are one event
        if event.recording == bouts[-1].recording and event.start <= bouts[-1].end + 1e-3:
            bouts[-1] = bouts[-1]._replace(end=max(event.end, bouts[-1].end))
        else:
            bouts.append(event)
    lengths = [bout.end - bout.start for bout in bouts]
    if len(bouts) >= _FEWEST and statistics.median(lengths) == 0:
        yield _OF_POINTS, f"the events of '{label}' are points"
        return
    between = [b.start - a.end for a, b in pairwise(bouts) if (b.recording, a.end, b.start) in pauses]
    for what, seconds in (("events", lengths), ("pauses", between)):
        if (rank := max(_FEWEST - 1, len(bouts) // 4)) < len(seconds):
            short = sorted(seconds)[rank]
            yield short / _STEPS, f"many {what} of '{label}' last only {short:.2f} s"


def frame_seconds(paths: Iterable[Path]) -> float:
    """The usual time from one frame to the next in some of these videos; :data:`STEP` if none can be read."""
    files = sorted(set(paths))
    found = [
        1 / file.usual_rate
        if (file := signal_at(path))
        else _frame_seconds(path.absolute(), FileState.of(path))
        for path in files[:: 1 + len(files) // (_FILES + 1)]
    ]
    return statistics.median_low([seconds for seconds in found if seconds] or [STEP])


@lru_cache(maxsize=64)
def _frame_seconds(path: Path, state: FileState) -> float | None:
    """By its first frames: a file that drops frames may declare its mean rate. Timestamps may be rounded."""
    with contextlib.suppress(VideoError), frames_from(path, 0.0) as frames:  # the extraction reports it
        gaps_F = np.diff([time for _, time in islice(frames, _FRAMES)])
        declared = 1 / frames.rate if frames.rate else math.inf
        if len(gaps_F := gaps_F[gaps_F > 0]):
            seen = float(gaps_F[gaps_F < 1.5 * np.quantile(gaps_F, 0.25)].mean())
            return declared if abs(seen / declared - 1) < 0.03 else seen
    return None
