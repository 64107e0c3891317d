"""Which animal is which counts only if the classes tell them apart."""

from pathlib import Path

import numpy as np
import pytest

from cocon.shards.signals import SignalShard, write_signals
from cocon.signals.measures import Measures
from cocon.timelines.classifier.fit import PROBE
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.result import measure
from cocon.timelines.features.observed import stored_features
from cocon.timelines.recordings.events import NONE, Event
from tests.signals.animals import wandering


@pytest.mark.parametrize("labels", [["shakes"], ["first shakes", "second shakes"]])
def test_the_classes_decide(tmp_path: Path, labels: list[str]) -> None:
    """With one class, the first animal shakes its head in all training, and the second in the test."""
    signals, rows = {}, []
    for day, split in enumerate(["train", "train", "train", "test"]):
        signal = signals[str(day)] = wandering(100, animals=2)
        signal.values_NPD[:] += np.random.default_rng(day).normal(0, 0.3, signal.values_NPD.shape)
        if day % 2:  # so that their paths do not tell them apart
            signal.values_NPD[:] = np.roll(signal.values_NPD, 3, 1)
        for bout, start in enumerate(range(2 * day, 90, 9)):
            who = bout % 2 if labels[1:] else split == "test"
            signal.values_NPD[20 * start : 20 * start + 60 : 2, 3 * who + 1] += 4
            rows.append(Event(str(day), start, start + 3, labels[bout % len(labels)], split, str(day)))
            rows.append(Event(str(day), start + 3, start + 9, NONE, split, str(day)))
    files = dict.fromkeys(signals, Path(__file__))
    write_signals(
        tmp_path / "tracks/00000.h5", "tracks", Measures.fit([signals["0"]], 0.2), files, signals.get
    )
    features = stored_features("tracks.measures", SignalShard(tmp_path, "tracks"), list(signals), [], ())
    held_out = HeldOut.of(rows, {"tracks.measures": features})
    assert measure(held_out.tested, held_out.predicted(PROBE), 0.05).frame_f1 > 0.9
