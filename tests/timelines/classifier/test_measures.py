from dataclasses import replace

import numpy as np
import pytest

from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.fit import Effort, fit
from cocon.timelines.classifier.measures import Reduction
from cocon.timelines.evaluation.prediction import predict
from cocon.timelines.features.components import Projection
from tests.timelines.classifier.made_up import annotated


def test_one_measure_among_hundreds_decides_brief_events() -> None:
    data = annotated({name: [(at, at + 0.6, "visit") for at in range(2, 80, 7)] for name in "xyz"}, 80)
    random, tracks = np.random.default_rng(0), []
    for track in data.tracks:
        x_TD = random.normal(size=(400, 200))
        x_TD[:, 150], x_TD[:4] = 3 * track.components["rgb"][:, 0], np.nan
        tracks.append(track._replace(components={"tracks.measures": (x_TD / 200**0.5).astype(np.float16)}))
    others, own = replace(data, tracks=tracks).in_turn[0]
    fitted = fit(others, {"tracks.measures": Projection.keeping(np.ones(200))}, Effort(600, 100, 16))
    stored = StepClassifier.from_arrays(fitted.arrays())
    assert stored.reductions["tracks.measures"].columns_S[0] == 150
    assert predict(own, stored).events[0] == pytest.approx(own.events[0], abs=0.2)


@pytest.mark.parametrize("is_switch", [False, True])
def test_the_scale_of_a_measure_changes_where_the_class_does(is_switch: bool) -> None:
    x_ND = np.random.default_rng(0).random((2000, 2), np.float32)
    targets_N1 = (x_ND[:, :1] > 0.75).astype(np.float32)
    if is_switch:
        x_ND[:, :1] = targets_N1
    reduction = Reduction.fit(x_ND, targets_N1, np.ones(2000), 8, np.ones(x_ND.shape[1]))
    assert np.corrcoef(reduction(x_ND)[1][:, 0], targets_N1[:, 0])[0, 1] > 0.97


def test_measures_that_never_change_give_numbers() -> None:
    x_ND = np.ones((5, 3), np.float32)
    assert np.isfinite(
        np.hstack(
            Reduction.fit(x_ND, np.eye(5, 2, dtype=np.float32), np.ones(5), 8, np.ones(x_ND.shape[1]))(x_ND)
        )
    ).all()


@pytest.mark.parametrize(("seconds", "is_brief"), [(0.6, True), (3.0, False)])
def test_only_brief_events_are_also_scored_without_context(seconds: float, is_brief: bool) -> None:
    data = annotated({name: [(at, at + seconds, "visit") for at in range(2, 36, 7)] for name in "xy"}, 40)
    tracks = [
        track._replace(components={"tracks.measures": track.components["rgb"]}) for track in data.tracks
    ]
    projection = Projection.keeping(np.ones(data.tracks[0].components["rgb"].shape[1]))
    fitted = fit(replace(data, tracks=tracks), {"tracks.measures": projection}, Effort(400, 50, 4))
    stored = StepClassifier.from_arrays(fitted.arrays())
    assert any(head.reach == 0 for head in stored.heads) == is_brief
    assert (stored.decoding.exclusive[0].reach < data.step * 2) == is_brief
