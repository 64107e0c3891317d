"""The views that a model pays for."""

import numpy as np

from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.view_choice import choose_views
from cocon.classifiers.costs import cost_of
from cocon.config.schema.evaluation import ClassifierSwitches
from cocon.evaluation.fusion import fuse_cheapest, scores_of
from tests.evaluation.conftest import TASK
from tests.evaluation.test_fusion import IDS, LABELS, SPLIT, view_of


def chosen(noises: dict[str, float], videos: int = 600) -> dict[str, set[str]]:
    features = {view: view_of(view, LABELS, noise) for view, noise in noises.items()}
    training = TrainingSet(features, dict(zip(IDS[:videos], LABELS.tolist(), strict=False)), {})
    return {name: set(shares) for name, shares in choose_views(training, "whole").items()}


def test_a_dear_view_that_adds_nothing_is_not_delivered() -> None:
    assert chosen({"flow": 1, "xclip": 1}) == {"all": {"flow", "xclip"}, "delivered": {"flow"}}


def test_few_labels_do_not_prove_that() -> None:
    assert chosen({"flow": 1, "xclip": 1}, videos=24)["delivered"] == {"flow", "xclip"}


def test_a_dear_view_that_adds_a_few_points_is_left_to_the_delivered_classifier() -> None:
    found = chosen({"flow": 2.1, "xclip": 2.1})
    assert (found["delivered"], found["fast"]) == ({"flow", "xclip"}, {"flow"})


def test_there_is_no_fast_classifier_that_loses_much() -> None:
    assert "fast" not in chosen({"flow": 4, "xclip": 1})


def test_the_reported_accuracy_is_that_of_the_delivered_views() -> None:
    features = {view: view_of(view, LABELS, 1.0) for view in ("flow", "xclip")}
    scores, shares, tradeoffs = fuse_cheapest(TASK, SPLIT, TrainingSet.of(SPLIT, {}, features, []), "whole")
    alone = scores_of(TASK, SPLIT, TrainingSet.of(SPLIT, {}, {"flow": features["flow"]}, []))
    assert shares == {"flow": 1}
    np.testing.assert_allclose(scores.probabilities, alone.probabilities, atol=1e-6)
    assert (tradeoffs["delivered"].cost, tradeoffs["delivered"].top1) == (
        cost_of(["flow"]),
        alone.hits().mean(),
    )
    assert tradeoffs["all"].cost == cost_of(features)


def test_no_view_is_dropped_by_labels_that_may_have_been_suggested() -> None:
    features = {view: view_of(view, LABELS, 1.0) for view in ("flow", "xclip")}
    labels = dict(zip(IDS[:290], LABELS.tolist(), strict=False))
    delivered = (choose_views(TrainingSet(features, labels, {}, more), "whole") for more in ([], IDS[290:]))
    assert [set(each["delivered"]) for each in delivered] == [{"flow"}, {"flow", "xclip"}]


def test_with_keep_views_cost_chooses_only_the_fast_classifier() -> None:
    noises = {"flow": 1, "xclip": 1, "rgb": 50}
    features = {view: view_of(view, LABELS, noise) for view, noise in noises.items()}
    labels = dict(zip(IDS, LABELS.tolist(), strict=True))
    assert "rgb" not in TrainingSet(features, labels, {}).shares
    former = ClassifierSwitches(keep_views=True, legacy_classifier=True)
    assert TrainingSet(features, labels, {}, switches=former).shares["rgb"] < 0.01
    found = choose_views(
        TrainingSet(features, labels, {}, switches=ClassifierSwitches(keep_views=True)), "whole"
    )
    assert set(found["delivered"]) == set(noises) - {"rgb"}
    assert "xclip" not in found["fast"]
