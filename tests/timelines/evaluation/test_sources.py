"""Recordings and stretches that lack a view."""

from dataclasses import replace

import numpy as np
import pytest

from cocon.errors import DatasetError
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.files import EVENTS
from cocon.timelines.evaluation.protocol import train
from cocon.timelines.evaluation.summary import format_evaluation
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.events import NONE
from tests.timelines.evaluation.test_protocol import f1_of, made_up, small  # noqa: F401


def only(features: StepFeatures, names: str) -> StepFeatures:
    return replace(
        features,
        times={n: features.times[n] for n in names},
        components={n: features.components[n] for n in names},
    )


@pytest.mark.parametrize("with_sensor", ["ab", "a"])
@pytest.mark.thorough
def test_time_is_learned_from_and_predicted_with_the_views_that_it_has(with_sensor: str) -> None:
    rows, features = made_up("abc", noise={"flow": 0.15, "acc.measures": 0.15})
    features["acc.measures"] = only(features["acc.measures"], with_sensor)
    features["acc.measures"].components["a"][40:240] = np.nan
    evaluation, _ = train(rows, features, "whole")
    assert (f1_of(evaluation)["groom"], f1_of(evaluation)["rear"]) == (1, 1)
    video, sensor = evaluation.sources
    assert (video.lacking, sensor.lacking) == (0, 4 - len(with_sensor))
    assert sensor.lacking_seconds == pytest.approx(40 + 120 * (3 - len(with_sensor)))


@pytest.mark.thorough
def test_the_loss_without_a_view_is_that_of_a_model_that_never_had_it() -> None:
    rows, features = made_up("abc", noise={"flow": 5, "acc.measures": 0.15})
    evaluation, classifiers = train(rows, features, "whole")
    video, sensor = evaluation.sources
    alone = train(rows, {"flow": features["flow"]}, "whole")[0].delivered.figures
    assert sensor.without.frame_f1 == pytest.approx(alone.frame_f1, abs=0.02)
    assert alone.frame_f1 + 0.2 < min(video.without.frame_f1, video.given.frame_f1)
    loss = StepClassifier.from_arrays(classifiers[EVENTS].arrays()).consequences["acc"]
    assert loss.endswith(f"frame F1 from {sensor.given.frame_f1:.2f} to {sensor.without.frame_f1:.2f}")
    assert f"acc: {loss}." in format_evaluation(evaluation)


def test_time_without_any_view_has_no_event_even_without_background() -> None:
    rows, features = made_up("abc", noise={"acc.measures": 0.15})
    features["acc.measures"].components["a"][200:400] = features["acc.measures"].components["c"][:] = np.nan
    rows = [row._replace(label="walk") if row.label == NONE else row for row in rows]
    evaluation, _ = train(rows, features, "whole")
    a, _, c = (timeline.found for timeline in evaluation.timelines)
    assert {(end <= 40, start >= 80) for start, end, _ in a} == {(True, False), (False, True)}
    assert c == ()
    assert "acc: it is missing for 2 min 40 s of 2 recordings." in format_evaluation(evaluation)


@pytest.mark.parametrize("width", [3, 60])
def test_absent_rows_pass_through_only_on_request(width: int) -> None:
    x_TD = np.random.default_rng(0).normal(size=(9, width)).astype(np.float32)
    x_TD[[0, 4, 5]] = np.nan
    arguments = {"a": np.arange(10) / 5}, lambda _: x_TD, ["a"]
    features = StepFeatures.compute(*arguments, may_lack=True)
    assert np.flatnonzero(np.isnan(features.components["a"]).any(1)).tolist() == [0, 4, 5]
    np.testing.assert_array_equal(
        features.at("a", np.array([0.6, 0.21, 1.8])), features.components["a"][[3, 1, 0]]
    )
    with pytest.raises(DatasetError, match="finite"):
        StepFeatures.compute(*arguments)
