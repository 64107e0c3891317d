"""Small trainings on the data set of conftest.py: how they are set up, stopped and compared."""

import dataclasses
import itertools
import json
import os
import shutil
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors.torch import load_file

from cocon.config.schema import Network, Pretraining
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.cocon import CoConLoss
from cocon.registry.pretrainings import PRESETS
from cocon.training.devices import World
from cocon.training.initialise import initial_network
from cocon.training.interrupt import TrainingInterruptedError
from cocon.training.log import Reporter, Row
from cocon.training.loggers import Loggers
from cocon.training.loop import RunContext
from cocon.training.network_file import EncoderInfo, load_network
from cocon.training.plugin_trainer import trainer_class
from cocon.training.pretrain import PretrainJob, PretrainSettings, pretrain
from cocon.training.state import RunState
from cocon.training.trainer import Trainer
from tests.models.agreement import assert_same_weights

Job = Callable[..., PretrainJob]
CPU = World(torch.device("cpu"))
CROP = {"rgb": 32, "mask": 32}
CLIP = {"blocks": 4, "frames_per_block": 2, "stride": 1, "predicted_blocks": 1, "crop": CROP}
NETWORK = {"layers": [1, 1, 1, 1], "width": 8, "features": 16, "dropout": 0.2}
STAGES = {"stage1": {"epochs": 3, "batch_size": 4}, "stage2": {"epochs": 2, "batch_size": 4}}
#: several processes compute what one does: colours and dropout, which each draws for itself, are off
AS_ONE = {
    "network": NETWORK | {"dropout": 0.0},
    "augmentation": {"rgb_flip": 0, "grey": 0, "brightness": 0, "contrast": 0, "saturation": 0, "hue": 0},
    "sync_batch_norm": True,
}
#: what differs between equal runs
MEASURED = {
    "data_seconds",
    "compute_seconds",
    "data_share",
    "clips_per_second",
    "peak_memory_mb",
    "probe_seconds",
}


def settings(clip: Any = CLIP, network: Any = NETWORK, **changes: Any) -> PretrainSettings:
    """The small settings, with other values for some keys of ``pretraining``."""
    pretraining = STAGES | {"validation_fraction": 0} | changes
    return PretrainSettings(clip=clip, network=network, pretraining=pretraining)


def job_of(dataset: Path, folder: Path, name: str = "out", **changes: Any) -> PretrainJob:
    """Stage 1 for rgb, written to ``folder/name``; changes are attributes or arguments of `settings`."""
    own = {key: changes.pop(key) for key in changes.keys() & PretrainJob.__annotations__}
    usual = PretrainJob(
        manifest=dataset / "manifest.csv",
        shards=dataset / "shards",
        split="1",
        views=["rgb"],
        stage="stage1",
        preset="cocon" if own.get("stage") == "stage2" else "cpc",
        init=None,
        output=folder / name,
        log=folder / name / "log.jsonl",
        state=folder / "state",
        settings=settings(**changes),
        seed=0,
    )
    return dataclasses.replace(usual, **own)


def run(job: PretrainJob, world: World = CPU) -> list[Row]:
    """Run a job in this process; its log."""
    pretrain(job, world)
    return read_log(job.log)


def silent_context(state: RunState, world: World = CPU) -> RunContext:
    return RunContext(world, 0, state, Reporter("test", silent=True), Loggers(None))


def trainer_of(
    context: RunContext, clips: Any, network: Network, chosen: Pretraining, preset: str
) -> Trainer:
    """A trainer of stage 2 from random networks, for the views of the clips."""
    networks = {view: initial_network(view, network, 0) for view in clips[0, 0].views}
    queue = ClipQueue(networks, network.features, chosen.loss.queue) if PRESETS[preset].queues else None
    loss = CoConLoss(chosen.loss, preset, queue)
    return trainer_class(loss)(
        context, networks, clips, None, stage=chosen.stage2, epochs=3, settings=chosen, loss=loss
    )


def info_of(job: PretrainJob, view: str = "rgb") -> EncoderInfo:
    return load_network(job.output / f"{view}.safetensors")[1]


def spy(patch: pytest.MonkeyPatch, method: str, before: Callable[..., object]) -> None:
    """Call ``before`` with the arguments of each call of a method of the trainer, the trainer first."""
    original = getattr(Trainer, method)
    patch.setattr(Trainer, method, lambda *arguments: (before(*arguments), original(*arguments))[1])


def without(keys: set[str], rows: list[Row]) -> list[Row]:
    return [{key: value for key, value in row.items() if key not in keys} for row in rows]


def interrupt(job: PretrainJob, steps: int, number: signal.Signals = signal.SIGTERM) -> None:
    """Run a job that gets a signal during the given step, counted over all epochs, and stops."""
    numbers = itertools.count(1)

    def tell(*_: object) -> None:
        if next(numbers) == steps:
            os.kill(os.getpid(), number)

    with pytest.MonkeyPatch.context() as patch:
        spy(patch, "training_step", tell)
        with pytest.raises(TrainingInterruptedError, match=f"{number.name} .* state is saved") as error:
            run(job)
    assert "same command" in error.value.hint


def assert_same_result(job: PretrainJob, other: PretrainJob) -> None:
    assert job.output != other.output
    assert without(MEASURED, read_log(job.log)) == without(MEASURED, read_log(other.log))
    for view in job.views:
        assert_same_weights(*(load_file(j.output / f"{view}.safetensors") for j in (job, other)))


def assert_resumes(job: PretrainJob, *steps: int, whole: PretrainJob | None = None) -> list[Row]:
    """Stopped in any of these steps and resumed, a job ends as without a stop, or as ``whole``; its log."""
    folder = job.output.with_name("whole")
    whole = whole or dataclasses.replace(job, output=folder, log=folder / "log.jsonl")
    run(whole)
    for step in steps:
        shutil.rmtree(job.output, ignore_errors=True)
        interrupt(job, step)
        assert not list(job.output.glob("*.safetensors"))
        run(job)
        assert_same_result(job, whole)
    return read_log(job.log)


def read_log(path: Path) -> list[Row]:
    """The rows of a training's log; unlike the program, which passes over a broken line, this fails on it."""
    return [json.loads(line) for line in Path(path).read_text(encoding="utf-8").splitlines()]
