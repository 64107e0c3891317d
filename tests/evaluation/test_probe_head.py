"""The head that is fitted again after a fine-tuning."""

import numpy as np
import pytest
import torch

from cocon.config.schema import Finetune
from cocon.evaluation import probe_head
from cocon.evaluation.labelled_clips import LabelledClips
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet
from cocon.training.initialise import initial_network
from tests.evaluation.conftest import CPU, TINY_CLIP, TINY_NETWORK

LABELS_N = np.repeat(np.arange(3), 40)
GROUPS_N = np.arange(120) // 4


@pytest.mark.parametrize(
    ("shown_N", "shown_later_N", "confidence"),
    [(LABELS_N, LABELS_N, 1), (GROUPS_N, GROUPS_N + 30, 1 / 3), (0 * LABELS_N, 0 * LABELS_N, 1 / 3)],
    ids=["the class", "only the group", "nothing"],
)
def test_a_view_is_only_confident_if_it_shows_the_class(
    shown_N: np.ndarray,
    shown_later_N: np.ndarray,
    confidence: float,
    shards: ShardSet,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The features vary less than the batch norm's epsilon, and the fourth class has no video."""
    classifier = Classifier(initial_network("mask", TINY_NETWORK, seed=0), 4, 0.0, head="probe").eval()
    torch.nn.init.constant_(classifier.norm.bias, 5)
    looks = 1e-4 * np.random.default_rng(0).standard_normal((60, classifier.linear.in_features), np.float32)
    monkeypatch.setattr(probe_head, "_training_features", lambda *_: looks[shown_N])
    labels = {f"v{row}": label for row, label in enumerate(LABELS_N)}
    groups = {f"v{row}": f"g{group}" for row, group in enumerate(GROUPS_N)}
    clips = LabelledClips(shards, labels, TINY_CLIP, seed=0, cache_bytes=0)
    probe_head.refit_head(classifier, clips, shards, Finetune(), CPU, groups)
    p_NC = (
        classifier.linear(classifier.norm(torch.from_numpy(looks[shown_later_N]))).softmax(1).detach().numpy()
    )
    assert p_NC.max(1).mean() == pytest.approx(confidence, abs=0.12)
    assert confidence < 1 or p_NC.argmax(1).tolist() == LABELS_N.tolist()
    assert p_NC[:, 3].max() < 1e-9
