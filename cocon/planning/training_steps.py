"""Measures a few steps of training and of inference on this machine.

A run's smoke test takes them at their real size, on the frames of a few videos. ``cocon plan`` has no frames
yet, and takes them on noise.
"""

import contextlib
import itertools
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from time import perf_counter
from typing import Any

import torch
from pydantic import Field
from torch import Tensor
from torch.utils.flop_counter import FlopCounterMode

from cocon.config.keys_read import Learning
from cocon.config.schema import Finetune, Recipe
from cocon.data.augmentation import to_network_input
from cocon.data.clips import ClipDataset, Clips
from cocon.data.loader import CutClips, as_a_worker, workers_watched
from cocon.data.signal_clips import open_view
from cocon.errors import ShardError
from cocon.evaluation.finetune import ClassifierTrainer
from cocon.evaluation.labelled_clips import LabelledClip, LabelledClips
from cocon.losses.cocon import canonical_order
from cocon.machine.gpu.errors import sized_by
from cocon.models.classifier import Classifier
from cocon.planning.costs import Measured, Step
from cocon.registry.pretrainings import PRESETS, STAGE1
from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.shards.signals import SHARD
from cocon.training.devices import World
from cocon.training.initialise import initial_network
from cocon.training.loop import Loop
from cocon.training.memory import Footprint, footprint_of, need_of
from cocon.training.pretrain import PretrainSettings
from cocon.training.step import in_groups
from cocon.training.trial import ENDLESS, trainer_on_noise, trial_trainer, unsaved_run

#: The first step also compiles kernels and allocates the optimiser's state, so the fastest one counts.
_STEPS = 3
#: The sample is repeated to fill this many steps, so that a loader starts all of its workers.
_STEPS_PER_EPOCH = 32
_LOADED_CLIPS = 8
#: The clips of a step on noise on a CPU, where the time per clip hardly depends on their number.
_CPU_BATCH = 2

_Work = Callable[[], None]


class StepSettings(PretrainSettings):
    """Settings of ``cocon trial train``."""

    finetune: Finetune | None = Field(None, description="a fine-tuning to try in the place of a pretraining")


# ---------------------------------------------------------------------------------------- on noise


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
    measured.footprints = {view: footprint_of(view, recipe.clip, recipe.network) for view in views}
    if is_timed and device.type == "cpu":
        measured.step_threads = torch.get_num_threads()
    costs = measured.step_seconds if is_timed else measured.step_flops
    cost_of = partial(_fastest, device=device) if is_timed else _operations
    trainings = {tuple(views): "stage2"} | {(view,): STAGE1 for view in views}
    for trained, stage in trainings.items():
        batch_size = _batch_size(recipe, stage, [measured.footprints[view] for view in trained], device)
        trainer = trainer_on_noise(recipe, trained, device, stage, batch_size, _STEPS)
        costs[Step(trained, trains=True)] = cost_of(_training_steps(trainer)) / batch_size
        if stage == STAGE1:
            (view,) = trained
            x_u8_BTCHW = next(iter(trainer.loader)).views[view]
            passes = _inference_passes(x_u8_BTCHW, view, recipe, device)
            costs[Step(trained, trains=False)] = cost_of(passes) / batch_size


def _batch_size(recipe: Recipe, stage: str, footprints: Sequence[Footprint], device: torch.device) -> int:
    """Return the clips of a step on noise; on a GPU those of the recipe, or fewer to fit."""
    if device.type != "cuda":
        return _CPU_BATCH
    card = torch.cuda.get_device_properties(device)
    batch: int = getattr(recipe.pretraining, stage).batch_size
    if need := need_of(recipe, stage, footprints, bf16=card.major >= 8, labelled=0):
        return min(batch, max(_CPU_BATCH, need.batch_within(card.total_memory / 2)))
    return batch


# ------------------------------------------------------------------------- on the frames of videos


@contextlib.contextmanager
def newest_shards(patterns: Sequence[str], views: Sequence[str]) -> Iterator[dict[str, ShardSet]]:
    """Open the newest shard of each view, given paths with an asterisk in the place of the view.

    They are linked into one folder, because crops find the view that they follow beside their own.

    Raises:
        ShardError: a view has none.
    """
    with tempfile.TemporaryDirectory() as folder:
        for view in views:
            paths = [Path(pattern.replace("/*/", f"/{view}/")) for pattern in patterns]
            if view_named(view).is_observed:  # one shard holds all its files
                paths = [path.with_stem(SHARD) for path in paths]
            existing = [path for path in paths if path.exists()]
            if not existing:
                raise ShardError(f"there is no shard {paths[0]}", "run the extraction first")
            link = Path(folder, view, "00000.h5")
            link.parent.mkdir()
            link.symlink_to(max(existing, key=lambda path: path.stat().st_mtime).resolve())
        yield {view: open_view(Path(folder), view) for view in canonical_order(views)}


def measure_training(
    name: str, shards: dict[str, ShardSet], settings: StepSettings, world: World
) -> dict[str, float]:
    """Return the seconds per clip of a training and of inference, by the names of their jobs in a plan.

    Args:
        name: ``stage1``, a loss of stage 2, or the protocol whose settings are ``settings.finetune``.
        shards: the frames of a few videos, by view.
        settings: those of the real training.
        world: its device and its processes, which share the clips.

    Raises:
        CoConError: the memory does not suffice, a loss is not finite, or the training fails in another way.
    """
    of_video = {view: frames for view, frames in shards.items() if not view_named(view).origin}
    seconds = {}
    if settings.finetune is None and name != STAGE1:
        videos = _usable_videos(of_video or shards)  # these may lack an observed view
        seconds[f"stage2 {name}"] = _pretrain("stage2", name, shards, videos, settings, world)
    for view, frames in shards.items():
        videos = _usable_videos(of_video if view in of_video else {view: frames})
        if settings.finetune:
            seconds[f"{name} {view}"] = _finetune(name, frames, videos, settings, world)
        elif name == STAGE1:
            seconds[f"{name} {view}"] = _pretrain(STAGE1, "cpc", {view: frames}, videos, settings, world)
        seconds[f"features {view}"] = _infer(frames, videos, settings, world.device)
    return seconds


def _usable_videos(shards: dict[str, ShardSet]) -> list[str]:
    by_view = [{name for name, row in frames.videos.items() if row.usable} for frames in shards.values()]
    videos = sorted(set.intersection(*by_view))
    if not videos:
        raise ShardError("no video of the smoke test has all views", "`cocon data check` lists broken files")
    return videos


def _repeated(videos: Sequence[str], count: int) -> list[str]:
    return list(itertools.islice(itertools.cycle(videos), count))


def _pretrain(
    stage_name: str,
    preset: str,
    shards: dict[str, ShardSet],
    videos: Sequence[str],
    settings: StepSettings,
    world: World,
) -> float:
    stage = getattr(settings.pretraining, stage_name)
    per_step = stage.contrasted_clips(world.size) * stage.accumulate
    clips = ClipDataset(
        shards,
        _repeated(videos, per_step * _STEPS_PER_EPOCH),
        settings.clip,
        settings.pretraining.augmentation,
        per_video=PRESETS[preset].clips,
    )
    trainer = trial_trainer(settings, list(shards), clips, world, stage_name, preset)
    return _train(trainer, clips, f"pretraining.{stage_name}")


def _finetune(
    protocol: str, frames: ShardSet, videos: Sequence[str], settings: StepSettings, world: World
) -> float:
    assert settings.finetune
    finetune = settings.finetune.model_copy(update=ENDLESS)
    network = initial_network(frames.view, settings.network, 0)
    classifier = Classifier(
        network,
        2,
        finetune.dropout,
        head=finetune.head,
        inner_stages=settings.clip.pooling == "inner",
        frozen=not finetune.backbone_rate,
        as_authors=finetune.as_authors,
    )
    classifier.to(world.device)
    labels = {video: number % 2 for number, video in enumerate(videos)}
    clips = LabelledClips(
        frames, labels, settings.clip, seed=0, cache_bytes=0, as_authors=classifier.as_authors
    )
    clips.video_ids = _repeated(videos, finetune.batch_size * finetune.accumulate * _STEPS_PER_EPOCH)
    trainer = ClassifierTrainer(unsaved_run(world), classifier, clips, finetune, section=protocol)
    return _train(trainer, clips, f"evaluation.{protocol}")


def _train(loop: Loop[Any], clips: CutClips[Any], section: str) -> float:
    """Return the seconds per clip of a training. ``section`` is where the recipe sets its batch size."""
    key = f"{section}.batch_size of the recipe, which is {loop.batch_size}"
    with workers_watched(), loop.threads(), sized_by(key):
        seconds = _fastest(_training_steps(loop), loop.world.device)
    clips_per_step = loop.accumulate * loop.batches_per_loss * loop.batch_size
    return _with_loading(seconds / clips_per_step, clips, loop.workers) / loop.world.size


def _infer(frames: ShardSet, videos: Sequence[str], settings: StepSettings, device: torch.device) -> float:
    view = frames.view
    clips = ClipDataset(
        {view: frames}, _repeated(videos, _LOADED_CLIPS), settings.clip, settings.pretraining.augmentation
    )
    x_u8_BTCHW = torch.stack([clips[0, number].views[view] for number in range(len(clips))])
    seconds = _fastest(_inference_passes(x_u8_BTCHW, view, settings, device), device)
    workers = torch.get_num_threads() - 1 if device.type == "cuda" else 0
    return _with_loading(seconds / len(clips), clips, workers)


def _with_loading(computing: float, clips: CutClips[Any], workers: int) -> float:
    """Add the loading to a clip's seconds. It is timed apart, since workers load the first steps ahead."""
    load = as_a_worker(clips) if workers else clips.__getitem__
    load((0, 0))  # the first clip opens the files
    began = perf_counter()
    for number in range(_LOADED_CLIPS):
        load((0, number))
    loading = (perf_counter() - began) / _LOADED_CLIPS
    return max(computing, loading / workers) if workers else computing + loading


# ----------------------------------------------------------------------------- the work and its cost


def _training_steps(loop: Loop[Any]) -> Iterator[_Work]:
    """Yield the first steps of a training, each with its batches already loaded.

    A step raises a ``TrainingDivergedError`` unless its loss and its gradient are finite.
    """

    def take_step(batches: list[Any]) -> None:
        loop.training_step(batches).read()
        loop.step += 1

    loop.model.train()
    batches_per_step = loop.accumulate * loop.batches_per_loss
    for batches in itertools.islice(in_groups(loop.loader, batches_per_step), _STEPS):
        for batch in batches:
            _fill_blank_views(batch)
        yield partial(take_step, batches)


def _fill_blank_views(batch: Clips | LabelledClip) -> None:
    """Put noise into the views that show nothing, whose gradient through batch norm would be infinite.

    That nobody was found in a few videos says nothing about a training on all of them.
    """
    for frames in batch.views.values() if isinstance(batch, Clips) else [batch.frames]:
        if frames.dtype == torch.uint8 and frames.min() == frames.max():
            frames.random_(256)


def _inference_passes(x_u8_BTCHW: Tensor, view: str, learning: Learning, device: torch.device) -> list[_Work]:
    """Return a few passes of a batch through encoder and aggregator, which is the work of an evaluation."""
    x_BNCKHW = to_network_input(x_u8_BTCHW.to(device), view, learning.clip)
    network = initial_network(view, learning.network, 0).to(device).eval()

    @torch.inference_mode()
    def encode() -> None:
        network.context(network.encode(x_BNCKHW))

    return [encode] * _STEPS


def _fastest(repetitions: Iterable[_Work], device: torch.device) -> float:
    """Return the seconds of the fastest repetition, until the device has finished it."""
    times = []
    for work in repetitions:
        began = perf_counter()
        work()
        if device.type == "cuda":
            torch.cuda.synchronize(device)
        times.append(perf_counter() - began)
    return min(times)


def _operations(repetitions: Iterable[_Work]) -> float:
    """Return the floating-point operations of the first repetition; the others have as many."""
    work = next(iter(repetitions))
    with FlopCounterMode(display=False) as counter:
        work()
    return float(counter.get_total_flops())
