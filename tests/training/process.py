"""What one process, or under torchrun's variables each of several, makes of the same batches.

usage: python process.py DATASET OUTPUT BATCH
First steps of stage 2 with several losses (loss, terms, gradients and then the validation loss; batch norm
uses its running statistics), then whole runs of stage 1: straight, stopped and resumed, and with a loss that
is no number.
"""

import os
import signal
import sys
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
import torch
from torch import Tensor

from cocon.data.clips import ClipDataset
from cocon.registry.pretrainings import PRESETS
from cocon.shards import ShardSet
from cocon.training.devices import World, world
from cocon.training.interrupt import TrainingInterruptedError
from cocon.training.pretrain import PretrainJob, PretrainSettings
from cocon.training.state import RunState
from cocon.training.step_values import TrainingDivergedError
from cocon.training.trainer import Trainer
from cocon.training.validation import validate
from tests.counting import Collectives
from tests.training.small import AS_ONE, job_of, run, settings, silent_context, spy, trainer_of


def first_steps(
    dataset: Path, output: Path, settings: PretrainSettings, here: World, preset: str
) -> dict[str, Any]:
    shards = {view: ShardSet.of_folder(dataset / "shards" / view) for view in ("rgb", "mask")}
    per_video = PRESETS[preset].clips
    clips = ClipDataset(shards, sorted(shards["rgb"].videos)[:12], settings.clip, None, per_video=per_video)
    context = silent_context(RunState(output / "state", {}), here)
    trainer = trainer_of(context, clips, settings.network, settings.pretraining, preset)
    trainer.model.eval()
    first, second, *_ = trainer.loader
    with Collectives() as counting:
        values = trainer.training_step([first])
    terms = values.read()
    parameters = dict(trainer.module.named_parameters())
    gradients = {name: p.grad.clone() for name, p in parameters.items() if p.grad is not None}
    if not trainer.world.leads:  # what other processes know of batch norm's statistics does not count
        for buffer in trainer.module.buffers():
            buffer.zero_()
    validation = validate(trainer, clips, trainer.validation_step)
    trainer.epoch = trainer.mining_starts_at  # from here on views find positives
    trainer.model.eval()
    next_terms = trainer.training_step([second]).read()
    calls = dict(counting.calls)
    return {
        "terms": terms, "gradients": gradients, "validation": validation, "next": next_terms, "calls": calls
    }  # fmt: skip


def runs(dataset: Path, output: Path, settings: PretrainSettings, here: World) -> dict[str, Any]:
    def job(name: str) -> PretrainJob:
        return job_of(dataset, output, name, settings=settings, state=output / "state" / name)

    rows = {"straight": run(job("straight"), here)}

    last = here.rank == here.size - 1

    def tell(trainer: Trainer, window: Any) -> None:
        if last and (trainer.epoch, trainer.step) == (1, 0):
            os.kill(os.getpid(), signal.SIGTERM)  # one process alone is told

    with pytest.MonkeyPatch.context() as patch:
        spy(patch, "training_step", tell)
        try:
            run(job("resumed"), here)
        except TrainingInterruptedError as error:
            rows["stopped"] = error.message
    rows["resumed"] = run(job("resumed"), here)

    compute_loss = Trainer.compute_loss

    def poisoned(self: Trainer, *arguments: Any) -> dict[str, Tensor]:
        values = compute_loss(self, *arguments)
        if last:
            values["loss"] = values["loss"] * torch.nan
        return values

    with mock.patch.object(Trainer, "compute_loss", poisoned):
        try:
            run(job("diverged"), here)
        except TrainingDivergedError as error:
            rows["diverged"] = error.message
    return rows


def main(dataset: Path, output: Path, batch: int) -> None:
    stage2 = {"epochs": 2, "batch_size": batch}
    stage1 = stage2 | {"learning_rate": 1e-4, "accumulate": 2}
    chosen = settings(**AS_ONE, validation_fraction=0.2, stage1=stage1, stage2=stage2)
    with world("cpu", threads=1) as here:
        presets = ("cocon", "cmc", "nce", "coclr")
        steps = {preset: first_steps(dataset, output, chosen, here, preset) for preset in presets}
        whole = runs(dataset, output / str(here.size), chosen, here)
        torch.save({"steps": steps, "runs": whole}, output / f"{here.size}_{here.rank}.pt")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]))
