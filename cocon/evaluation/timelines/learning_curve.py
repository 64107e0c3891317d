"""What more annotation would give: the accuracy of a probe over the number of annotated recordings."""

from collections.abc import Iterator

import numpy as np

from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.fit import PROBE, fit
from cocon.evaluation.timelines.held_out import HeldOut
from cocon.evaluation.timelines.metrics import FrameSeconds
from cocon.evaluation.timelines.prediction import Prediction, nothing, predict
from cocon.evaluation.timelines.result import CurvePoint, measure

#: random choices of recordings for each number
_DRAWS = 5


def learning_curve(held_out: HeldOut, of_all: Prediction, frame: FrameSeconds) -> Iterator[CurvePoint]:
    """Means over random choices of 1, 3, 9, ... training recordings, and of all; nothing with only one.

    ``of_all`` is the probe's prediction from all of them, and ``frame`` the seconds between two frames.
    """
    pairs = [(others, own) for others, own in held_out.pairs() if others.watched]
    most = round(np.mean([len(_recordings(others)) for others, _ in pairs] or 0))
    if most < 2:
        return
    for count in (3**power for power in range(20) if 1.5 * 3**power < most):
        measured, seconds = [], []
        for draw in range(max(_DRAWS, len(pairs))):
            others, own = pairs[draw % len(pairs)]
            chosen = set(np.random.RandomState(draw).permutation(_recordings(others))[:count])
            some = others.part([s for s in others.stretches if others.recording_at(s.start) in chosen])
            found = predict(own, fit(some, held_out.projections, PROBE)) if some.watched else nothing(own)
            figures = measure(own, found, frame)
            measured.append((figures.frame_accuracy, figures.f1[-1]))
            seconds.append(figures.seconds)
        accuracy, f1 = np.average(measured, 0, seconds).tolist()
        yield CurvePoint(recordings=count, frame_accuracy=accuracy, f1=f1)
    figures = measure(held_out.tested, of_all, frame)
    yield CurvePoint(recordings=most, frame_accuracy=figures.frame_accuracy, f1=figures.f1[-1])


def _recordings(data: Annotated) -> list[str]:
    return list(dict.fromkeys(data.recording_at(stretch.start) for stretch in data.stretches))
