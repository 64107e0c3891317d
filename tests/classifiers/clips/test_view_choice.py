"""The views that a model pays for."""

from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.view_choice import fast_shares
from cocon.classifiers.costs import cost_of
from cocon.evaluation.fusion import fuse_cheapest, scores_of
from cocon.evaluation.metrics import Tradeoff
from tests.evaluation.conftest import TASK
from tests.evaluation.test_fusion import IDS, LABELS, SPLIT, view_of


def training_set(noises: dict[str, float]) -> TrainingSet:
    features = {view: view_of(view, LABELS, noise) for view, noise in noises.items()}
    return TrainingSet(features, dict(zip(IDS, LABELS.tolist(), strict=True)), {})


def test_cost_chooses_only_the_fast_classifier() -> None:
    training = training_set({"flow": 1, "xclip": 1, "rgb": 50})
    assert set(training.shares) == {"flow", "xclip"}, "rgb has a negligible weight"
    assert fast_shares(training, "whole") == {"flow": 1}


def test_there_is_no_fast_classifier_that_loses_much() -> None:
    assert fast_shares(training_set({"flow": 4, "xclip": 1}), "whole") is None


def test_each_reported_accuracy_is_that_of_its_own_views() -> None:
    features = {view: view_of(view, LABELS, 1.5) for view in ("flow", "xclip")}
    scores, shares, tradeoffs = fuse_cheapest(TASK, SPLIT, TrainingSet.of(SPLIT, {}, features, []), "whole")
    assert set(shares) == set(features)
    assert tradeoffs["delivered"] == Tradeoff(tuple(features), cost_of(features), scores.hits().mean())
    alone = scores_of(TASK, SPLIT, TrainingSet.of(SPLIT, {}, {"flow": features["flow"]}, []))
    assert tradeoffs["fast"] == Tradeoff(("flow",), cost_of(["flow"]), alone.hits().mean())
