"""Speed of training and inference: a few steps on noise, measured on this machine."""

from collections.abc import Callable, Sequence
from functools import partial

import torch
from torch.utils.flop_counter import FlopCounterMode

from cocon.config.schema import Recipe
from cocon.data.augmentation import to_network_input
from cocon.planning.costs import Measured, Step
from cocon.planning.training_steps import encode, fastest
from cocon.registry.pretrainings import STAGE1
from cocon.training.memory import Footprint, footprint_of, need_of
from cocon.training.trial import trainer_on_noise

#: clips per step on a CPU, where the time per clip hardly depends on it
_CPU_BATCH = 2


def measure_steps(
    measured: Measured, recipe: Recipe, views: Sequence[str], device: torch.device, *, is_timed: bool
) -> None:
    """Add the memory and the steps of both stages and of inference, at the recipe's sizes, to ``measured``.

    Args:
        measured: what is known so far.
        recipe: clip, network and pretraining.
        views: the views, together in stage 2.
        device: where the steps are taken.
        is_timed: whether the jobs will run on such a device. Otherwise the operations are counted.
    """

    def measure(step: Step, work: Callable[[], object], clips: int) -> None:
        if is_timed:
            measured.step_seconds[step] = fastest(work, device) / clips
        else:
            with FlopCounterMode(display=False) as counter:
                work()
            measured.step_flops[step] = counter.get_total_flops() / clips

    measured.footprints = {view: footprint_of(view, recipe.clip, recipe.network) for view in views}
    if is_timed and device.type == "cpu":
        measured.step_threads = torch.get_num_threads()
    trainings = {tuple(views): "stage2"} | {(view,): STAGE1 for view in views}
    for trained, stage in trainings.items():
        batch = _batch_size(recipe, stage, [measured.footprints[view] for view in trained], device)
        trainer, clips = trainer_on_noise(recipe, trained, device, stage, batch)
        measure(Step(trained, trains=True), partial(trainer.optimiser_step, [clips]), batch)
        if stage == STAGE1:
            (view,) = trained
            x_BNCKHW = to_network_input(clips.views[view].to(device), view, recipe.clip)
            network = trainer.networks[view].eval()
            measure(Step(trained, trains=False), partial(encode, network, x_BNCKHW), batch)


def _batch_size(recipe: Recipe, stage: str, footprints: Sequence[Footprint], device: torch.device) -> int:
    """Return the clips of a measured step; on a GPU those of the recipe, or fewer to fit."""
    if device.type != "cuda":
        return _CPU_BATCH
    card = torch.cuda.get_device_properties(device)
    batch: int = getattr(recipe.pretraining, stage).batch_size
    if need := need_of(recipe, stage, footprints, bf16=card.major >= 8, labelled=0):
        return min(batch, max(_CPU_BATCH, need.batch_within(card.total_memory / 2)))
    return batch
