"""The trainings of `eval_hmdb51`, as its jobs run them: with the paper's recipe, and from shards."""

import itertools
import multiprocessing
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import FIRST_EXCEPTION, ProcessPoolExecutor, wait
from functools import partial
from pathlib import Path
from typing import Any

import torch
from torch.utils.flop_counter import FlopCounterMode

from benchmarks.on_gpu import shards
from benchmarks.on_gpu.rows import Measurement, Row, Task, forget_peak, peak_mb, synchronise
from benchmarks.train_step import NETWORK, clip_of, make_trainer
from cocon.config import merged
from cocon.config.load import load_settings
from cocon.config.schema import Clip, Network, Recipe
from cocon.data.clips import ClipDataset
from cocon.evaluation.finetune import ClassifierTrainer
from cocon.evaluation.labelled_clips import LabelledClips
from cocon.models.classifier import Classifier
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from cocon.training.devices import World, keep_freed_memory
from cocon.training.initialise import initial_network
from cocon.training.loop import Loop
from cocon.training.step import in_groups
from cocon.training.trainer import Trainer
from cocon.training.trial import trial_trainer, unsaved_run

SMALL = Network(layers=(1, 1, 1, 1), width=8, features=16, dropout=0.0)
SMALL_CLIP = Clip(blocks=4, frames_per_block=2, predicted_blocks=1, crop=dict.fromkeys(VIEWS, 32))
SECONDS = 4.0
#: The videos are repeated to the size of UCF101's training split, so that no epoch ends.
VIDEOS = 9537
#: The workers of a fine-tuning that shares a GPU with eight cores; see cocon/planning/sharing.py.
SHARING_WORKERS = {"rgb": 3, "flow": 1, "mask": 1, "pose": 1}


def measurements(task: Task) -> Iterator[Measurement]:
    """Yield the check against the CPU, and the trainings, the most important first."""
    keep_freed_memory()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        shards.write(folder, *((2, 24) if task.quick else (16, 180)))
        yield Measurement("step check", 15, partial(check, task))
        yield Measurement("stage 2", 25, partial(stage2, task, folder))
        yield Measurement("fine-tunings together", 30, partial(together, task, folder))
        for view in ("rgb", "pose"):
            yield Measurement(f"stage 1 {view}", 10, partial(stage1, task, folder, view))
            yield Measurement(
                f"fine-tuning {view}", 10, partial(finetuning, task, folder, view, task.cores - 1)
            )


def recipe_of(task: Task, workers: int, amp: str = "auto") -> Recipe:
    """Return the recipe of the paper, or a tiny one, with so many workers in each training."""
    recipe = load_settings().recipe_of("hmdb51").model_dump(exclude_unset=True)
    stage = {"batch_size": 2, "global_batch_size": 8} if task.quick else {"global_batch_size": 64}
    sizes = {"clip": SMALL_CLIP.model_dump(), "network": SMALL.model_dump()} if task.quick else {}
    pretraining = {"workers": workers, "amp": amp, "stage1": stage, "stage2": stage}
    running = {"pretraining": pretraining, "evaluation": {"finetune": {"workers": workers}}}
    return Recipe.model_validate(merged(recipe, sizes, running))


def repeated(frames: ShardSet) -> list[str]:
    return list(itertools.islice(itertools.cycle(frames.videos), VIDEOS))


def pretrainer(task: Task, folder: Path, views: Sequence[str], amp: str = "auto") -> Trainer:
    """Return the trainer of stage 1 for one view, and of stage 2 for several."""
    recipe = recipe_of(task, task.cores - 1, amp)
    sets = {view: ShardSet.of_folder(folder / view) for view in views}
    clips = ClipDataset(sets, repeated(sets[views[0]]), recipe.clip, recipe.pretraining.augmentation)
    stage, preset = ("stage1", "cpc") if len(views) == 1 else ("stage2", "cocon")
    return trial_trainer(recipe, views, clips, World(task.place), stage, preset)


def stage1(task: Task, folder: Path, view: str) -> Row:
    trainer = pretrainer(task, folder, [view])
    return rate_of(task, trainer, steps_of(trainer))


def stage2(task: Task, folder: Path) -> Row:
    """Measure stage 2; also without loading, and as on a small card, where every pass is repeated."""
    trainer = pretrainer(task, folder, list(VIEWS))
    assert trainer.cache
    steps = steps_of(trainer)
    batches = next(steps)
    row = rate_of(task, trainer, steps)
    row["kept_passes"] = len(trainer.cache.kept)
    with torch.compiler.set_stance("force_eager"), FlopCounterMode(display=False) as counter:
        trainer.forward_backward(*trainer.parts_of(batches))
    flop_per_clip = counter.get_total_flops() / (trainer.batch_size * len(batches))
    row["share"] = task.share(
        row["rate"] * flop_per_clip, "tf32" if trainer.switches.amp == "off" else "bf16"
    )
    row["from_memory"] = rate_of(task, trainer, itertools.repeat(batches), SECONDS / 2)["rate"]
    trainer.cache.kept = []
    row["keeping_nothing"] = rate_of(task, trainer, itertools.repeat(batches), SECONDS / 2)["rate"]
    return row


def finetuning(
    task: Task, folder: Path, view: str, workers: int, start: Callable[[], object] = object
) -> Row:
    """Measure a fine-tuning, which calls ``start`` once it has warmed up."""
    keep_freed_memory()
    recipe = recipe_of(task, workers)
    frames = ShardSet.of_folder(folder / view)
    clips = LabelledClips(frames, dict.fromkeys(frames.videos, 0), recipe.clip, seed=0, cache_bytes=0)
    clips.video_ids = repeated(frames)
    settings = recipe.evaluation.finetune
    classifier = Classifier(initial_network(view, recipe.network, 0), 51, settings.dropout).to(task.place)
    trainer = ClassifierTrainer(
        unsaved_run(World(task.place)), classifier, clips, settings, section="finetune"
    )
    return rate_of(task, trainer, steps_of(trainer), start=start)


def together(task: Task, folder: Path) -> Row:
    """Measure the fine-tunings of the four views at the same time, each in a process of its own."""
    context = multiprocessing.get_context("spawn")
    with context.Manager() as manager, ProcessPoolExecutor(len(VIEWS), context) as pool:
        barrier = manager.Barrier(len(VIEWS))
        start = partial(barrier.wait, task.left())
        rows = {
            view: pool.submit(finetuning, task, folder, view, SHARING_WORKERS[view], start) for view in VIEWS
        }
        ended, _ = wait(rows.values(), return_when=FIRST_EXCEPTION)
        barrier.abort()  # or the others would wait for one that has failed
        for row in ended:
            row.result()  # raises the first error, and not that of the broken barrier
        rates = {view: row.result()["rate"] for view, row in rows.items()}
    return {"rate": round(sum(rates.values()), 1), "unit": "clips/s", **rates}


def steps_of(trainer: Loop[Any]) -> Iterator[list[Any]]:
    """Yield the batches of each step, of one epoch after another."""
    while True:
        yield from in_groups(trainer.loader, trainer.batches_per_loss)
        trainer.order.epoch += 1


def rate_of(
    task: Task,
    trainer: Loop[Any],
    steps: Iterator[list[Any]],
    seconds: float = SECONDS,
    start: Callable[[], object] = object,
) -> Row:
    """Measure consecutive steps; as in training, a step's values are read after the next is launched."""
    trainer.model.train()
    forget_peak(task.place)
    began = time.perf_counter()
    unread = trainer.training_step(next(steps))
    first = time.perf_counter() - began
    # These steps use up what the workers have loaded in advance.
    for _ in range(0 if task.quick else 3 + 2 * trainer.workers // trainer.batches_per_loss):
        trainer.training_step(next(steps)).read()
    start()
    waited = 0.0
    count = 0
    began = time.perf_counter()
    while not count or time.perf_counter() - began < task.seconds(seconds):
        before = time.perf_counter()
        batches = next(steps)
        waited += time.perf_counter() - before
        values = trainer.training_step(batches)
        unread.read()
        unread = values
        count += 1
    synchronise(task.place)
    took = time.perf_counter() - began
    return {
        "rate": round(count * trainer.batch_size * trainer.batches_per_loss / took, 1),
        "unit": "clips/s",
        "memory_mb": peak_mb(task.place),
        "waiting": round(waited / took, 2),
        "workers": trainer.workers,
        "first_step_s": round(first, 1),
        "switches": str(trainer.switches),
    }


def check(task: Task) -> Row:
    """Compare the first step with the CPU's.

    In float32, the loss must agree within 0.1 % and the gradient norm within 1 %. With the default
    switches, the loss must agree within 5 %.
    """
    clip, network = (SMALL_CLIP, SMALL) if task.quick else (clip_of(True), NETWORK)
    exact = {"amp": "off", "tf32": False}

    def values(place: torch.device, settings: dict[str, Any]) -> dict[str, float]:
        with tempfile.TemporaryDirectory() as folder:
            trainer = make_trainer(clip, 2, settings, Path(folder), place, None, network)
            trainer.model.train()
            assert trainer.world == World(place)
            return trainer.training_step([next(iter(trainer.loader))]).read()

    on_cpu = values(torch.device("cpu"), exact)
    on_device = values(task.place, exact)
    default = values(task.place, {})

    def relative_error(result: dict[str, float], name: str) -> float:
        return abs(result[name] - on_cpu[name]) / abs(on_cpu[name])

    loss_error = relative_error(on_device, "loss")
    gradient_error = relative_error(on_device, "gradient_norm")
    default_error = relative_error(default, "loss")
    return {
        "agrees": bool(loss_error < 1e-3 and gradient_error < 1e-2 and default_error < 0.05),
        "loss_apart": float(f"{loss_error:.2g}"),
        "gradient_apart": float(f"{gradient_error:.2g}"),
        "default_apart": float(f"{default_error:.2g}"),
    }
