"""Speed of training and inference: a few steps on noise, measured on this machine."""

import time
import warnings
from collections.abc import Callable, Sequence
from functools import partial

import numpy as np
import torch
from sklearn.exceptions import ConvergenceWarning
from sklearn.linear_model import LogisticRegression
from torch import Tensor
from torch.utils.flop_counter import FlopCounterMode

from cocon.config.schema import Recipe
from cocon.data.augmentation import to_network_input
from cocon.data.clips import Clips
from cocon.evaluation.retrieval import KEPT_NEIGHBOURS, nearest
from cocon.features.clips.table import ARRAYS
from cocon.models.network import ViewNetwork
from cocon.planning.costs import Rate, Rates
from cocon.training.memory import Footprint, footprint_of, need_of
from cocon.training.trainer import Trainer
from cocon.training.trial import trainer_on_noise

#: clips per step on a CPU, where the time per clip hardly depends on it
_CPU_BATCH = 2
#: timed steps end after this many seconds; there is at least one
_PATIENCE = 3.0
#: rows and iterations that the cheap protocols are measured with
_ROWS = 2000
_ITERATIONS = 5


def measure_rates(
    recipe: Recipe, views: Sequence[str], classes: int, device: torch.device, threads: int
) -> Rates:
    """Measure steps of stage 1 and stage 2, and inference, with the recipe's networks and sizes.

    Args:
        recipe: clip, network and pretraining.
        views: the views, together in stage 2.
        classes: the number of classes, for the linear probe.
        device: where the jobs will run, or the CPU.
        threads: the number of CPU threads, which the caller has already set.
    """
    alone: dict[str, Rate] = {}
    evaluated: dict[str, Rate] = {}
    parameters: dict[str, int] = {}
    footprints = {view: footprint_of(view, recipe.clip, recipe.network) for view in views}
    for view in views:
        trainer, clips = _trainer(recipe, {view: footprints[view]}, device, "stage1")
        alone[view] = _rate(partial(trainer.train_step, [clips]), clips, device)
        network = trainer.networks[view].eval()
        x_BNCKHW = to_network_input(clips.views[view].to(device), view, recipe.clip)
        evaluated[view] = _rate(partial(_evaluate, network, x_BNCKHW), clips, device)
        parameters[view] = sum(p.numel() for p in network.parameters())
    trainer, clips = _trainer(recipe, footprints, device, "stage2")
    together = _rate(partial(trainer.train_step, [clips]), clips, device)
    features = recipe.network.features
    probe = _probe_seconds(len(ARRAYS) * features, max(2, classes))  # labels may come later
    where = "one GPU" if device.type == "cuda" else f"{threads} thread{'s' * (threads > 1)}"
    return Rates(alone, evaluated, together, probe, _search_seconds(features), parameters, where, footprints)


def _probe_seconds(features: int, classes: int) -> float:
    """Measure the seconds of one iteration of logistic regression, per training row."""
    generator = np.random.default_rng(0)
    x_ND = generator.normal(size=(max(_ROWS, 2 * classes), features)).astype(np.float32)
    labels_N = np.arange(len(x_ND)) % classes
    probe = LogisticRegression(max_iter=_ITERATIONS)
    began = time.perf_counter()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", ConvergenceWarning)
        probe.fit(x_ND, labels_N)
    return (time.perf_counter() - began) / len(x_ND) / int(probe.n_iter_[0])


def _search_seconds(features: int) -> float:
    """Measure the seconds of comparing one query with one row of the gallery."""
    x_ND = np.random.default_rng(0).normal(size=(_ROWS, features)).astype(np.float32)
    began = time.perf_counter()
    nearest(x_ND, x_ND, KEPT_NEIGHBOURS)
    return (time.perf_counter() - began) / _ROWS**2


@torch.inference_mode()
def _evaluate(network: ViewNetwork, x_BNCKHW: Tensor) -> Tensor:
    return network.context(network.encode(x_BNCKHW))


def _trainer(
    recipe: Recipe, footprints: dict[str, Footprint], device: torch.device, stage: str
) -> tuple[Trainer, Clips]:
    """Return a trainer and a batch of noise; on a GPU the batch is the recipe's, or smaller to fit."""
    batch = _CPU_BATCH
    if device.type == "cuda":
        card = torch.cuda.get_device_properties(device)
        view_footprints = list(footprints.values())
        batch = getattr(recipe.pretraining, stage).batch_size
        if need := need_of(recipe, stage, view_footprints, bf16=card.major >= 8, labelled=0):
            batch = min(batch, max(_CPU_BATCH, need.batch_within(card.total_memory / 2)))
    return trainer_on_noise(recipe, list(footprints), device, stage, batch)


def _rate(step: Callable[[], object], clips: Clips, device: torch.device) -> Rate:
    """Measure a step's seconds and operations per clip; its first call is not timed."""
    batch = len(clips.video_id)
    with FlopCounterMode(display=False) as counter:
        step()
    times: list[float] = []
    while not times or (sum(times) < _PATIENCE and len(times) < 20):
        _wait(device)
        began = time.perf_counter()
        step()
        _wait(device)
        times.append(time.perf_counter() - began)
    return Rate(min(times) / batch, counter.get_total_flops() / batch)


def _wait(device: torch.device) -> None:
    if device.type == "cuda":
        torch.cuda.synchronize(device)
