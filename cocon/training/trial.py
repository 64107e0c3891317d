"""Trainers for a few steps that save nothing.

:mod:`cocon.planning.training_steps` times these steps, and :mod:`cocon.machine.gpu.check` compares them.
"""

import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch.utils.data import Dataset

from cocon.config.keys_read import Learning
from cocon.config.schema import Clip, Recipe
from cocon.data.clips import ClipDataset, Clips
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.cocon import CoConLoss
from cocon.machine.gpu.check import Precision, serve
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.pretrainings import PRESETS
from cocon.registry.views import VIEWS, view_named
from cocon.training.devices import World, autocast
from cocon.training.initialise import initial_network
from cocon.training.log import Reporter
from cocon.training.loggers import Loggers
from cocon.training.loop import RunContext
from cocon.training.plugin_trainer import trainer_class
from cocon.training.state import RunState
from cocon.training.trainer import Trainer

#: A schedule is made for a length, and a few steps have none.
ENDLESS = {"schedule": "constant", "warmup_epochs": 0.0, "warmup_steps": 0}
_VIEWS = ("rgb", "flow")
#: without dropout, which every device draws for itself
_TINY = {
    "clip": {"blocks": 3, "frames_per_block": 2, "predicted_blocks": 1, "crop": dict.fromkeys(VIEWS, 32)},
    "network": {"layers": [1, 1, 1, 1], "width": 8, "features": 16, "dropout": 0.0},
}


class _Noise(Dataset[Clips]):
    """Noise in the shape of clips, the same for the same number."""

    per_video = 1

    def __init__(self, views: Sequence[str], clip: Clip, count: int) -> None:
        self.views = views
        self.clip = clip
        self.count = count

    def __len__(self) -> int:
        return self.count

    def __getitem__(self, key: tuple[int, int]) -> Clips:
        views = {}
        generator = torch.Generator().manual_seed(int(key[1]))
        for view in self.views:
            channels = view_named(view).channels
            if view_named(view).is_observed:
                views[view] = torch.randn(self.clip.blocks, TCN_STEPS, channels, generator=generator).half()
                continue
            side = self.clip.crop_of(view)
            shape = self.clip.frames, channels, side, side
            views[view] = torch.randint(256, shape, dtype=torch.uint8, generator=generator)
        return Clips(str(key[1]), views, present={}, measures={})


def unsaved_run(world: World) -> RunContext:
    """Return the context of a training that ends no epoch, and so writes no checkpoint and no log."""
    with tempfile.TemporaryDirectory() as folder:
        return RunContext(world, 0, RunState(Path(folder), {}), Reporter("trial", silent=True), Loggers(None))


def trial_trainer(
    learning: Learning, views: Sequence[str], clips: ClipDataset, world: World, stage: str, preset: str
) -> Trainer:
    """Return a trainer of random networks, in training mode and with a constant learning rate.

    Args:
        learning: the settings of networks and pretraining.
        views: the views that are trained together.
        clips: the training clips.
        world: the device and the processes.
        stage: ``stage1`` or ``stage2``.
        preset: the terms of the loss.
    """
    pretraining = learning.pretraining.model_copy(update=ENDLESS)
    queue = None
    if PRESETS[preset].queues:
        queue = ClipQueue(views, learning.network.features, pretraining.loss.queue)
    loss = CoConLoss(pretraining.loss, preset, queue)
    trainer = trainer_class(loss)(
        unsaved_run(world),
        {view: initial_network(view, learning.network, 0) for view in views},
        clips,
        None,
        stage=getattr(pretraining, stage),
        epochs=1,
        settings=pretraining,
        loss=loss,
        stage_name=stage,
    )
    trainer.model.train()
    return trainer


def trainer_on_noise(
    recipe: Recipe, views: Sequence[str], device: torch.device, stage: str, batch_size: int, steps: int = 1
) -> Trainer:
    """Return a :func:`trial_trainer` with the paper's loss, whose loader has noise for so many steps.

    A step has one batch of ``batch_size`` clips, whatever the recipe says.
    """
    one_batch = {"batch_size": batch_size, "global_batch_size": None, "accumulate": 1}
    stage_settings = getattr(recipe.pretraining, stage).model_copy(update=one_batch)
    pretraining = recipe.pretraining.model_copy(update={stage: stage_settings, "workers": 0})
    return trial_trainer(
        recipe.model_copy(update={"pretraining": pretraining}),
        views,
        _Noise(views, recipe.clip, batch_size * steps),  # type: ignore[arg-type]
        World(device),
        stage,
        preset="cpc" if stage == "stage1" else "cocon",
    )


def training(device: torch.device) -> list[Tensor]:
    """Return a gradient in float32, and in the usual precision two losses of each optimiser and features."""

    def tiny(**settings: Any) -> tuple[Trainer, Clips]:
        # At the paper's temperature the rounding of bfloat16 would show in the loss.
        recipe = Recipe.model_validate(_TINY | {"pretraining": {"loss": {"temperature": 0.2}, **settings}})
        trainer = trainer_on_noise(recipe, _VIEWS, device, "stage2", 4)
        return trainer, next(iter(trainer.loader))

    trainer, clips = tiny(amp="off", tf32=False)
    trainer.forward_backward(*trainer.parts_of([clips]))
    results = [torch.cat([p.grad.cpu().flatten() for p in trainer.parameters if p.grad is not None])]
    for optimiser in ("adam", "muon"):
        trainer, clips = tiny(optimiser=optimiser)
        results.append(torch.tensor([trainer.training_step([clips]).read()["loss"] for _ in range(2)]))
    x_BNCKHW = trainer.plain_inputs(clips)[_VIEWS[0]]
    network = initial_network(_VIEWS[0], trainer.networks[_VIEWS[0]].settings, 0).to(device).eval()
    with torch.no_grad(), autocast(device, "fp16" if device.type == "cuda" and Precision.half else "off"):
        return [*results, network.encode(x_BNCKHW).cpu()]


if __name__ == "__main__":
    serve({"training": training})
