"""Trains on a global batch of four batches, alone or as one of several processes under torchrun's variables.

usage: python global_batch_process.py DATASET OUTPUT
It takes the first steps of each of the CASES, and then finishes the stopped training in OUTPUT.
"""

import sys
from pathlib import Path
from typing import Any

import torch

from cocon.data.clips import ClipDataset
from cocon.registry.pretrainings import PRESETS
from cocon.shards import ShardSet
from cocon.training.devices import World, world
from cocon.training.pretrain import PretrainJob
from cocon.training.state import RunState
from cocon.training.validation import validate
from tests.training.small import job_of, run, settings, silent_context, trainer_of
from tests.training.test_gradient_cache import PLACES, run_out_at

# Adam turns the rounding of a tiny gradient into a whole step, so steps are kept small.
STAGE = {"epochs": 1, "batch_size": 2, "global_batch_size": 8, "learning_rate": 1e-7}
LOSS = {"temperature": 0.1, "queue": 12, "nearest": 2}
#: the preset and further settings; all have dropout and colour jitter
CASES: dict[str, tuple[str, dict[str, Any]]] = {
    "cocon": ("cocon", {}),
    "centred": ("cocon_centred", {}),
    "queue, accumulated": ("coclr", {"stage2": STAGE | {"accumulate": 2}}),
    "lack of memory": ("cocon", {"stage2": STAGE | {"accumulate": 2}}),
    "mixed precision": ("cocon", {"amp": "fp16"}),
}


def first_step(dataset: Path, output: Path, here: World, case: str) -> dict[str, Any]:
    """Return the terms, the gradient and the buffers of one step, and the validation losses after it."""
    preset, changes = CASES[case]
    chosen = settings(**{"stage2": STAGE, "loss": LOSS} | changes)
    shards = {view: ShardSet.of_folder(dataset / "shards" / view) for view in ("rgb", "mask")}

    def clips(count: int) -> ClipDataset:
        videos = sorted(shards["rgb"].videos)[:count]
        return ClipDataset(shards, videos, chosen.clip, None, per_video=PRESETS[preset].clips)

    context = silent_context(RunState(output, {}), here)
    trainer = trainer_of(context, clips(16), chosen.network, chosen.pretraining, preset)
    # At the usual initial scale the first steps overflow, and are skipped.
    trainer.scaler = torch.amp.GradScaler("cpu", init_scale=8, enabled=trainer.scaler.is_enabled())
    trainer.epoch = trainer.mining_starts_at
    if case == "lack of memory" and trainer.cache:  # each process at other points, between their exchanges
        PLACES["loss" if here.leads else "backward of the loss"](trainer, run_out_at(here.rank))
        PLACES["backward"](trainer, run_out_at(1 + 2 * here.rank))
    batches = list(trainer.loader)[: trainer.accumulate * trainer.batches_per_loss]
    return {
        "terms": trainer.training_step(batches).read(),
        "gradient": torch.cat([parameter.grad.flatten() for parameter in trainer.parameters]),
        "buffers": {name: buffer.clone() for name, buffer in trainer.module.named_buffers()},
        "validation": [validate(trainer, clips(count), trainer.validation_step)["loss"] for count in (3, 6)],
    }


def whole_training(dataset: Path, output: Path) -> PretrainJob:
    """Return a training of four steps, with a queue and with weights that get no gradient."""
    return job_of(
        dataset,
        output,
        views=["rgb", "mask"],
        stage="stage2",
        preset="coclr",
        init=output.parent / "random",
        stage1=STAGE,
        stage2=STAGE,
        loss=LOSS,
    )


def train(dataset: Path, output: Path, here: World) -> None:
    rows = run(whole_training(dataset, output), here)
    steps = {case: first_step(dataset, output, here, case) for case in CASES}
    torch.save({"steps": steps, "rows": rows}, output / f"{here.rank}.pt")


if __name__ == "__main__":
    with world("cpu", threads=1) as processes:
        train(Path(sys.argv[1]), Path(sys.argv[2]), processes)
