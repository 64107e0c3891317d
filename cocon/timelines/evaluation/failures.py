"""Why a class is not found well, and what to do about it."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from cocon.text.words import counted
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import covered, merged, nearest
from cocon.timelines.classifier.peaks import NEAR_SECONDS
from cocon.timelines.evaluation.matching import in_annotated_time, untouched
from cocon.timelines.evaluation.metrics import ClassFigures, Figures, FrameSeconds

#: A class fails below this F1.
_FAILS = 0.6
#: A class with fewer training events has too few.
_FEW = 10
#: A group is named if it has this share of a class's events.
_IN_ONE_GROUP = 0.7
#: A confusion is named if it concerns this share of a class's time.
_CONFUSED = 0.25
#: Frames or time steps that an event must last, or that must lie between two points.
_RESOLVED = 1.9


class Failure(Record):
    """A class that fails, and a sentence for each cause, with what to do."""

    label: str
    causes: tuple[str, ...]


def failures_of(
    training: Annotated,
    tested: Annotated,
    found: Sequence[np.ndarray],
    figures: Figures,
    groups: Mapping[str, str],
    frame: FrameSeconds,
) -> Iterator[Failure]:
    """Yield the classes whose F1 is low, with the causes. Points must be right within two frames.

    Args:
        training: the time that was learned from.
        tested: the time that was measured on.
        found: the events of each class on its clock, (E, 2), s.
        figures: the metrics of the found events.
        groups: the group of each recording.
        frame: s from one frame of the videos to the next.
    """
    predicted = [in_annotated_time(events_F2, tested.known_K2) for events_F2 in found]
    usual_frame = float(np.median([*frame.values()])) if isinstance(frame, Mapping) else frame
    for number, row in enumerate(figures.classes):
        f1 = (row.points or row).f1
        if f1 is not None and f1 < _FAILS:
            causes = (
                *_too_few(training, number, groups),
                *_too_short(training, number, usual_frame),
                *_confused(tested, predicted, number),
            )
            yield Failure(label=row.label, causes=causes or (_other_cause(tested, predicted, number, row),))


def _too_few(data: Annotated, number: int, groups: Mapping[str, str]) -> Iterator[str]:
    """Yield a sentence if a class has few events, and one if most of them are in one group."""
    counts = Counter(groups[data.recording_at(start)] for start in data.events[number][:, 0])
    if counts.total() < _FEW:
        yield f"It has too few events to learn from ({counts.total()}): annotate {2 * _FEW} or more."
    if counts.total() > 1 and len(set(groups.values())) > 1:
        ((group, most),) = counts.most_common(1)
        if most >= _IN_ONE_GROUP * counts.total():
            portion = "All" if most == counts.total() else f"{most} of"
            yield f"{portion} its {counts.total()} events are in one group, '{group}': annotate other groups."


def _too_short(data: Annotated, number: int, frame: float) -> Iterator[str]:
    """Yield a sentence if the events of a class are too quick for the frames or for the time step."""
    events_E2 = data.events[number]
    point = data.points[number]
    needed = 2 if point else 1
    if len(events_E2) < needed:
        return
    seconds = np.median(np.diff(events_E2[:, 0]) if point else np.diff(events_E2))
    fact = f"Its events are {seconds:.2f} s {'apart' if point else 'long'}"
    if seconds < _RESOLVED * frame:
        other = "mark each burst as one event" if point else "mark them as points"
        yield f"{fact}, shorter than {1 / frame:.3g} frames/s can show: film at a higher rate, or {other}."
    elif seconds < _RESOLVED * data.step:
        yield f"{fact}, too short for the time step of {data.step:.2g} s: a new project takes a finer one."


def _confused(data: Annotated, predicted: Sequence[np.ndarray], number: int) -> Iterator[str]:
    """Yield a sentence if a class is confused with another, either way; true overlaps do not count."""
    for one_side, others, sentence in (
        (data.events, predicted, "{} of it is taken for that"),
        (predicted, data.events, "{} of what is found is that"),
    ):
        if not len(one_side[number]):
            continue
        shares = {}
        for other, point in enumerate(data.points):
            if other != number and point == data.points[number]:
                # Time is no confusion where both sides agree, or where this side has both classes.
                explained_E2 = merged(np.r_[one_side[other], others[number]])
                with_other_E2 = merged(np.r_[explained_E2, others[other]])
                explained = _share_in(one_side[number], explained_E2, point)
                shares[other] = _share_in(one_side[number], with_other_E2, point) - explained
        most = max(shares, key=shares.__getitem__, default=None)
        if most is not None and shares[most] >= _CONFUSED:
            how = sentence.format(f"{100 * shares[most]:.0f} %")
            yield (
                f"It is confused with '{data.classes[most]}' ({how}): "
                "annotate more of both, or join them if they look alike."
            )
            return


def _share_in(events_E2: np.ndarray, others_F2: np.ndarray, point: bool) -> float:
    """Return the share of the events' time that others cover; of points, the share that is near one."""
    if point:
        return float((nearest(others_F2[:, 0], events_E2[:, 0]) <= NEAR_SECONDS).mean())
    return float(covered(others_F2, events_E2).sum() / max(np.diff(events_E2).sum(), 1e-9))


def _other_cause(data: Annotated, predicted: Sequence[np.ndarray], number: int, row: ClassFigures) -> str:
    """Return a sentence on what kind of mistake prevails in a class that has no known cause."""
    missed = untouched(data.events[number], predicted[number], data.points[number]).sum()
    false = untouched(predicted[number], data.events[number], data.points[number]).sum()
    if missed + false < _CONFUSED * (row.events + row.found):
        return "It is found, but not at the annotated times: check that all its rows follow the same rule."
    if false > missed:
        return f"It has {counted(int(false), 'false alarm')}: see whether the table lacks these events."
    return f"{missed} of its {row.events} events are missed: check that the views show it, and annotate more."
