"""The ensemble with learned weights: never clearly behind its best view, and calibrated."""

import numpy as np
import pytest

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.config.schema import Linear, Retrieval
from cocon.datasets.labelled_split import Split
from cocon.evaluation.fusion import fit_classifier, fuse_weighted
from cocon.features.clips.table import Features
from tests.evaluation.conftest import TASK

CLASSES, TRAINING, TEST, SIZE = 6, 144, 600, 40
LABELS = np.arange(TRAINING + TEST) % CLASSES
IDS = [f"v{number}" for number in range(len(LABELS))]
ROLES = ({IDS[row]: int(LABELS[row]) for row in rows} for rows in np.split(np.arange(len(IDS)), [TRAINING]))
SPLIT = Split("1", tuple("abcdef"), *ROLES)


def view_of(name: str, causes_N: np.ndarray, noise: float) -> Features:
    """Features that scatter around one point per cause."""
    rng = np.random.default_rng(list(name.encode()))
    x_ND = rng.normal(size=(causes_N.max() + 1, SIZE))[causes_N] + noise * rng.normal(size=(len(IDS), SIZE))
    return Features(IDS, x_ND, x_ND[:, :0], x_ND[:, :0], np.ones(len(IDS)), name, "cocon")


def accuracy(settings: Linear | Retrieval, *views: Features) -> tuple[float, dict[str, float]]:
    scores, weights = fuse_weighted(TASK, SPLIT, {}, {view.view: view for view in views}, settings)
    return float(scores.hits().mean()), weights


@pytest.mark.parametrize("settings", [Linear(), Retrieval(standardise=True)])
def test_views_at_chance_do_not_drag_the_best_one(settings: Linear | Retrieval) -> None:
    good = view_of("flow", LABELS, 2.0)
    noise = [view_of(name, np.arange(len(IDS)), 1.0) for name in ("rgb", "mask", "xclip")]
    together, weights = accuracy(settings, good, *noise)
    assert together >= accuracy(settings, good)[0] - 0.02
    assert weights["flow"] > 0.95


@pytest.mark.parametrize("settings", [Linear(), Retrieval(standardise=True)])
def test_a_room_that_tells_the_class_in_training_only_gets_no_weight(settings: Linear | Retrieval) -> None:
    """Each class is trained in four rooms of its own, and tested in those of another class; no groups."""
    rooms_N = np.arange(len(IDS)) % (4 * CLASSES)
    rooms_N[TRAINING:] = (rooms_N[TRAINING:] + 1) % (4 * CLASSES)
    motion, looks = view_of("flow", LABELS, 2.0), [view_of(name, rooms_N, 0.5) for name in ("rgb", "dinov2")]
    assert accuracy(settings, *looks)[0] < 0.05
    assert accuracy(settings, motion, *looks)[0] >= accuracy(settings, motion)[0] - 0.03


@pytest.mark.parametrize("settings", [Linear(), Retrieval(standardise=True)])
def test_views_that_know_different_things_add_up(settings: Linear | Retrieval) -> None:
    halves = view_of("flow", LABELS // 2, 1.0), view_of("xclip", LABELS % 2, 1.0)
    assert max(accuracy(settings, view)[0] for view in halves) < 0.6
    assert accuracy(settings, *halves)[0] > 0.75


def test_a_weak_view_that_adds_nothing_is_left_out() -> None:
    views = view_of("flow", LABELS, 1.0), view_of("rgb", LABELS % 2, 1.0)
    assert accuracy(Linear(), *views)[1] == {"flow": 1}


def test_scores_are_as_often_right_as_they_say_also_after_loading() -> None:
    view = view_of("flow", LABELS, 3.0)
    fitted = fit_classifier({"flow": view}, SPLIT.train, CLASSES + 1, {}, "weighted", {}, Linear())
    found_NC = LinearEnsemble.from_arrays(fitted.arrays()).probabilities(
        {"flow": view.vectors(IDS[TRAINING:])}
    )
    right = (found_NC.argmax(1) == LABELS[TRAINING:]).mean()
    assert 0.4 < right < 0.9
    assert found_NC.max(1).mean() == pytest.approx(right, abs=0.07)
    assert not found_NC[:, CLASSES].any(), "a class without a training video"
