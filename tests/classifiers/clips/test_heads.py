"""Heads find what views have in common, and travel with the classifier and the similarity."""

import numpy as np
import pytest

from cocon.classifiers.clips.fitted import LinearEnsemble, Similarity
from cocon.classifiers.clips.heads import train_heads
from cocon.classifiers.clips.scaling import Scaler
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.config.schema import Retrieval
from cocon.config.schema.evaluation import ClassifierSwitches
from cocon.evaluation.fusion import fit_similarity
from cocon.features.clips.table import Features

LABELS = np.arange(400) % 4
IDS = list(map(str, range(400)))
LABELLED = 8
TRAINED = 300


@pytest.fixture(scope="module")
def x() -> dict[str, np.ndarray]:
    """Each view shows the class faintly, under strong variations that no other view shares."""
    rng = np.random.default_rng(0)
    views = {}
    for view in ("skeleton", "vjepa2"):
        unshared_ND = rng.normal(size=(400, 12)) @ rng.normal(size=(12, 40))
        views[view] = (0.7 * rng.normal(size=(4, 40))[LABELS] + unshared_ND).astype(np.float32)
    return views


def tables(x: dict[str, np.ndarray]) -> dict[str, Features]:
    return {view: Features.of_vectors(IDS[:TRAINED], x_ND[:TRAINED], view, "") for view, x_ND in x.items()}


@pytest.mark.parametrize(
    ("heads", "least", "most"), [("none", 0, 0.8), ("cmc", 0.9, 1), ("cmc_sync", 0.9, 1)]
)
@pytest.mark.thorough
def test_with_heads_two_labels_per_class_are_enough(x: dict, heads: str, least: float, most: float) -> None:
    labels = dict(zip(IDS[:LABELLED], LABELS.tolist(), strict=False))
    unlabelled = IDS[LABELLED:TRAINED]
    switches = ClassifierSwitches(heads=heads)

    fitted = TrainingSet(tables(x), labels, {}, unlabelled, switches).classifier(4, {"skeleton": 1.0})
    p_NC = LinearEnsemble.from_arrays(fitted.arrays()).probabilities({"skeleton": x["skeleton"]})
    assert least <= np.mean((p_NC.argmax(1) == LABELS)[TRAINED:]) <= most

    settings = Retrieval(standardise=True)
    similarity = fit_similarity(
        tables(x), list(labels), {}, {}, "weighted", {}, settings, unlabelled, switches
    )
    vectors_NE = Similarity.from_arrays(similarity.arrays()).embed(x)
    assert vectors_NE.shape[1] == sum(scaler.width for _, scaler in similarity.views.values())
    np.testing.assert_allclose(np.linalg.norm(vectors_NE, axis=1), 1, rtol=1e-5)
    nearest_N = (vectors_NE[TRAINED:] @ vectors_NE[:LABELLED].T).argmax(1)
    assert least <= np.mean(LABELS[nearest_N] == LABELS[TRAINED:]) <= most


@pytest.mark.thorough
def test_the_loss_and_the_seed_decide_the_heads_and_the_order_of_the_views_does_not(x: dict) -> None:
    z = {view: Scaler.fit(x_ND).unit(x_ND) for view, x_ND in x.items()}
    weight_DE = train_heads(z, "cmc_sync", 0)["vjepa2"]
    np.testing.assert_allclose(
        train_heads(dict(reversed(z.items())), "cmc_sync", 0)["vjepa2"], weight_DE, atol=1e-3
    )
    assert not np.allclose(train_heads(z, "cmc", 0)["vjepa2"], weight_DE, atol=0.05)
    assert not np.allclose(train_heads(z, "cmc_sync", 1)["vjepa2"], weight_DE, atol=0.05)


def test_a_view_may_be_missing_in_some_videos_or_in_all(x: dict) -> None:
    z = {view: Scaler.fit(x_ND).unit(x_ND) for view, x_ND in x.items()}
    z["skeleton"][3:] = 0
    z["mask"] = np.zeros((400, 5), np.float32)
    weights = train_heads(z, "cmc_sync", 0)
    assert list(weights) == ["skeleton", "vjepa2"]
    assert all(np.isfinite(weight_DE).all() for weight_DE in weights.values())
    assert train_heads({view: z[view] for view in ("mask", "vjepa2")}, "cmc_sync", 0) == {}
