"""A plugin's modules end with the same weights and buffers as in a loop of plain PyTorch."""

from copy import deepcopy
from pathlib import Path

import pytest
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon import plugins
from cocon.config.schema import Finetune
from cocon.data.augmentation import to_network_input
from cocon.data.clips import ClipDataset
from cocon.evaluation.finetune import ClassifierTrainer
from cocon.evaluation.labelled_clips import LabelledClips
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet
from cocon.training.initialise import initial_network
from cocon.training.state import RunState
from tests.plugins.conftest import RESEARCH_PARTS
from tests.training.conftest import dataset as dataset
from tests.training.small import AS_ONE, settings, silent_context, spy, trainer_of

NETWORK = {"encoder": "mixed", "features": 8}
VIEWS = ("rgb", "mask")
RATE = 1e-3
DECAY = 1e-2


def in_training(encoder: nn.Module) -> nn.Module:
    encoder = deepcopy(encoder).train()
    encoder.frozen.eval()
    return encoder


def adam(encoders: list[nn.Module], encoder_rate: float, head: nn.Module) -> torch.optim.Adam:
    groups = [{"params": head.parameters()}]
    for encoder in encoders:
        for name, weight in encoder.named_parameters():
            groups.append({"params": weight, "lr": encoder_rate / 10 if "slow" in name else encoder_rate})
    return torch.optim.Adam(groups, RATE, weight_decay=DECAY)


def encoded(encoder: nn.Module, batches: list[Tensor]) -> Tensor:
    """Each batch has a replica with the same trained weights, and only the first one's state is kept."""
    shared = {id(weight): weight for weight in encoder.parameters() if weight.requires_grad}
    replicas = [encoder, *(deepcopy(encoder, dict(shared)) for _ in batches[1:])]
    return F.normalize(torch.cat([f(x.flatten(0, 1)) for f, x in zip(replicas, batches, strict=True)]))


def assert_same(ours: nn.Module, plain: nn.Module) -> None:
    torch.testing.assert_close(ours.state_dict(), plain.state_dict(), atol=2e-5, rtol=1e-4)


@pytest.mark.parametrize("global_batch", [None, 8])
def test_pretraining(
    dataset: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, global_batch: int | None
) -> None:
    plugins.load(RESEARCH_PARTS)
    stage = {"batch_size": 4, "global_batch_size": global_batch, "learning_rate": RATE}
    chosen = settings(network=NETWORK, augmentation=AS_ONE["augmentation"], stage2=stage, weight_decay=DECAY)
    shards = {view: ShardSet.of_folder(dataset / "shards" / view) for view in VIEWS}
    clips = ClipDataset(shards, list(shards["rgb"].videos), chosen.clip, None)
    context = silent_context(RunState(tmp_path, {}))
    trainer = trainer_of(context, clips, chosen.network, chosen.pretraining, "distilled")
    encoders = {view: in_training(trainer.networks[view].encoder.module) for view in VIEWS}
    term = deepcopy(trainer.module.terms[0].module)
    steps = []
    spy(monkeypatch, "training_step", lambda _, batches: steps.append(deepcopy(batches)))
    trainer.fit()

    optimiser = adam(list(encoders.values()), RATE, term)
    for batches in steps:
        inputs = {
            view: [to_network_input(b.views[view], view, chosen.clip) for b in batches] for view in VIEWS
        }
        optimiser.zero_grad()
        term(*(encoded(encoders[view], inputs[view]) for view in VIEWS), VIEWS).backward()
        optimiser.step()
        with torch.no_grad():
            term.after_step()

    assert len(steps) == (6 if global_batch else 12)
    assert_same(trainer.module.terms[0].module, term)
    for view in VIEWS:
        assert_same(trainer.networks[view].encoder.module, encoders[view])


def test_fine_tuning(dataset: Path, tmp_path: Path) -> None:
    plugins.load(RESEARCH_PARTS)
    chosen = settings(network=NETWORK)
    shards = ShardSet.of_folder(dataset / "shards" / "rgb")
    clips = LabelledClips(shards, dict.fromkeys(shards.videos, 1), chosen.clip, seed=0, cache_bytes=0)
    torch.manual_seed(0)
    classifier = Classifier(initial_network("rgb", chosen.network, 0), 2, dropout=0, head="encoder")
    encoder = in_training(classifier.encoder.module)
    head = deepcopy(nn.Sequential(classifier.norm, classifier.linear))
    steps = []
    classifier.register_forward_pre_hook(lambda _, inputs: steps.append(inputs[0].clone()))
    section = Finetune(
        epochs=2, batch_size=6, learning_rate=RATE, backbone_rate=0.5, weight_decay=DECAY, milestones=()
    )
    ClassifierTrainer(
        silent_context(RunState(tmp_path, {})), classifier, clips, section, section="finetune"
    ).fit()

    optimiser = adam([encoder], RATE / 2, head)
    for x_BNCKHW in steps:
        z_BND = encoded(encoder, [x_BNCKHW]).unflatten(0, x_BNCKHW.shape[:2])
        optimiser.zero_grad()
        F.cross_entropy(head(F.normalize(z_BND.mean(1))), torch.ones(6, dtype=torch.int64)).backward()
        optimiser.step()

    assert len(steps) == 6
    assert_same(classifier.encoder.module, encoder)
    assert_same(classifier.linear, head[1])
