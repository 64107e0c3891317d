"""What more annotation would give: the accuracy of a probe over the number of annotated recordings."""

from collections.abc import Collection, Iterator

import numpy as np

from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.fit import PROBE
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.metrics import FrameSeconds
from cocon.timelines.evaluation.prediction import Prediction, fit_fold, predict
from cocon.timelines.evaluation.result import CurvePoint, measure

#: random choices of recordings for each number
_DRAWS = 5
#: The curve is measured on whole recordings with about so many time steps together, usually 100 minutes.
_TESTED_STEPS = 30_000


def learning_curve(held_out: HeldOut, of_all: Prediction, frame: FrameSeconds) -> Iterator[CurvePoint]:
    """Yield the mean figures of random choices of 1, 3, 9, ... training recordings, and those of all.

    With only one training recording there is no curve.

    Args:
        held_out: the time to learn from and to measure on.
        of_all: the probe's prediction after learning from all training recordings.
        frame: the seconds between two frames.
    """
    steps = _TESTED_STEPS // len(held_out.pairs())
    pairs = [(training, _sampled(tested, steps)) for training, tested in held_out.pairs() if training.watched]
    available = round(np.mean([len(_recordings(training)) for training, _ in pairs] or 0))
    if available < 2:
        return
    for count in (3**power for power in range(20) if 1.5 * 3**power < available):
        measured = []
        seconds = []
        for draw in range(max(_DRAWS, len(pairs))):
            training, tested = pairs[draw % len(pairs)]
            chosen = np.random.RandomState(draw).permutation(_recordings(training))[:count]
            classifier = fit_fold(_only(training, set(chosen)), held_out.projections, PROBE)
            figures = measure(tested, predict(tested, classifier), frame)
            measured.append((figures.frame_accuracy, figures.f1[-1]))
            seconds.append(figures.seconds)
        accuracy, f1 = np.average(measured, 0, seconds).tolist()
        yield CurvePoint(recordings=count, frame_accuracy=accuracy, f1=f1)
    tested_stretches = sorted(stretch for _, tested in pairs for stretch in tested.stretches)
    figures = measure(held_out.tested.part(tested_stretches), of_all, frame)
    yield CurvePoint(recordings=available, frame_accuracy=figures.frame_accuracy, f1=figures.f1[-1])


def _sampled(data: Annotated, steps: int) -> Annotated:
    """Return the annotated time of random recordings, as few as have so many time steps together."""
    chosen = set()
    for number in np.random.RandomState(0).permutation(len(data.watched)):
        track = data.watched[number]
        chosen.add(data.recording_at(track.times_T[0]))
        steps -= len(track.times_T)
        if steps <= 0:
            return _only(data, chosen)
    return data


def _only(data: Annotated, recordings: Collection[str]) -> Annotated:
    """Return the annotated time of some recordings."""
    return data.part(
        [stretch for stretch in data.stretches if data.recording_at(stretch.start) in recordings]
    )


def _recordings(data: Annotated) -> list[str]:
    """Return the recordings that have annotated time, in order."""
    return list(dict.fromkeys(data.recording_at(stretch.start) for stretch in data.stretches))
