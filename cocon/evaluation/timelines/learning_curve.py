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
    """Yield the mean figures of random choices of 1, 3, 9, ... training recordings, and those of all.

    With only one training recording there is no curve.

    Args:
        held_out: the time to learn from and to measure on.
        of_all: the probe's prediction after learning from all training recordings.
        frame: the seconds between two frames.
    """
    pairs = [(training, tested) for training, tested in held_out.pairs() if training.watched]
    available = round(np.mean([len(_recordings(training)) for training, _ in pairs] or 0))
    if available < 2:
        return
    for count in (3**power for power in range(20) if 1.5 * 3**power < available):
        measured = []
        seconds = []
        for draw in range(max(_DRAWS, len(pairs))):
            training, tested = pairs[draw % len(pairs)]
            chosen = set(np.random.RandomState(draw).permutation(_recordings(training))[:count])
            subset = training.part(
                [s for s in training.stretches if training.recording_at(s.start) in chosen]
            )
            found = (
                predict(tested, fit(subset, held_out.projections, PROBE))
                if subset.watched
                else nothing(tested)
            )
            figures = measure(tested, found, frame)
            measured.append((figures.frame_accuracy, figures.f1[-1]))
            seconds.append(figures.seconds)
        accuracy, f1 = np.average(measured, 0, seconds).tolist()
        yield CurvePoint(recordings=count, frame_accuracy=accuracy, f1=f1)
    figures = measure(held_out.tested, of_all, frame)
    yield CurvePoint(recordings=available, frame_accuracy=figures.frame_accuracy, f1=figures.f1[-1])


def _recordings(data: Annotated) -> list[str]:
    """Return the recordings that have annotated time, in order."""
    return list(dict.fromkeys(data.recording_at(stretch.start) for stretch in data.stretches))
