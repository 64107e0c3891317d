"""The loss of a fine-tuning in which every class counts the same."""

import math
from pathlib import Path

import pytest
import torch
from torch.utils.data import default_collate

from cocon.config.schema import Finetune
from cocon.evaluation.finetune import ClassifierTrainer
from cocon.evaluation.labelled_clips import LabelledClips
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet
from cocon.training.initialise import initial_network
from cocon.training.state import RunState
from tests.evaluation.conftest import TINY_CLIP, TINY_NETWORK
from tests.training.small import silent_context


@pytest.mark.parametrize(("balanced", "share_of_rare"), [(False, 1 / 6), (True, 1 / 2)])
def test_the_rare_class_has_half_of_the_loss(
    balanced: bool, share_of_rare: float, shards: ShardSet, tmp_path: Path
) -> None:
    labels = {f"jump/train{number}": 0 for number in range(5)} | {"run/train0": 1}
    clips = LabelledClips(shards, labels, TINY_CLIP, seed=0, cache_bytes=0)
    classifier = Classifier(initial_network("mask", TINY_NETWORK, seed=0), 2, 0.0)
    with torch.no_grad():
        classifier.linear.weight.zero_()
        classifier.linear.bias.copy_(torch.tensor([0.9, 0.1]).log())
    context = silent_context(RunState(tmp_path, {}))
    trainer = ClassifierTrainer(context, classifier, clips, Finetune(), section="finetune", balanced=balanced)
    batch = default_collate([clips[0, number] for number in range(len(clips))])
    expected = -(1 - share_of_rare) * math.log(0.9) - share_of_rare * math.log(0.1)
    assert trainer.compute_loss(batch, 0)["loss"].item() == pytest.approx(expected, rel=1e-4)
