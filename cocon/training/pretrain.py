"""Runs one pretraining: from a manifest and shards to encoders and a log."""

import contextlib
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Literal

import torch
from pydantic import Field, field_validator

from cocon.config.keys_read import (
    defaults_of,
    pooling,
    pretraining_settings,
    process_settings,
)
from cocon.config.schema import Clip, Pretraining, Stage
from cocon.data.clips import ClipDataset
from cocon.data.cropping import check_crop
from cocon.data.training_videos import (
    BestEpochVideos,
    Selection,
    choosing_videos,
    select_videos,
    steps_per_epoch,
)
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import ConfigError
from cocon.files import check_output, fingerprint, sha256_of
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.cocon import CoConLoss, canonical_order
from cocon.machine.host import processor
from cocon.models.network import ViewNetwork
from cocon.registry.pretrainings import PRESETS, STAGE1
from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters, read_with
from cocon.training.best_epoch import BestEpoch, BestEpochByProbe, load_best
from cocon.training.collapse import CollapseMonitor, findings
from cocon.training.devices import World
from cocon.training.initialise import InitSettings, initial_network
from cocon.training.log import Reporter, finish_log
from cocon.training.loggers import Loggers, Run, run_name
from cocon.training.loop import Callback, RunContext
from cocon.training.network_file import (
    CHOSEN_BY,
    check_weights,
    load_network,
    normalisations,
    save_encoder,
)
from cocon.training.observed_views import ObservedViews
from cocon.training.online_probe import OnlineProbe
from cocon.training.plugin_trainer import trainer_class
from cocon.training.probe_plan import ProbePlan, plan_probe
from cocon.training.schedule import depends_on_length
from cocon.training.source_code import training_code
from cocon.training.state import RunState
from cocon.training.switches import Switches
from cocon.training.trainer import Trainer
from cocon.versions import STAGES


class PretrainSettings(InitSettings):
    """Settings of ``cocon pretrain``."""

    pretraining: Pretraining = Field(Pretraining(), validate_default=True)

    @field_validator("pretraining")
    @classmethod
    def _global_batch_only_if_given(cls, pretraining: Pretraining) -> Pretraining:
        """Drop the default of recipes: a single command has no project that would keep its former batch."""
        return pretraining.without_default_global_batch()


@dataclass(frozen=True)
class PretrainJob:
    """The arguments of ``cocon pretrain``.

    Attributes:
        manifest: the table of videos.
        shards: folder with one folder of shards per view.
        split: the split whose training videos are used.
        views: the views that are trained, together.
        stage: ``stage1`` (from scratch, L_cpc only) or ``stage2`` (from the encoders of ``init``).
        preset: terms of the loss.
        init: folder with ``<view>.safetensors`` to start from.
        output: folder for ``<view>.safetensors``.
        log: file for one row per epoch.
        state: folder for the states of unfinished runs.
        settings: clip, network and pretraining.
        seed: seeds everything random.
        resume: a checkpoint to resume from; None: the newest of this run, if there is one.
        shard_count: shards of a view; None: all that are there.
    """

    manifest: Path
    shards: Path
    split: str
    views: Sequence[str]
    stage: Literal["stage1", "stage2"]
    preset: str
    init: Path | None
    output: Path
    log: Path
    state: Path
    settings: PretrainSettings
    seed: int
    resume: Path | None = None
    shard_count: int | None = None

    @property
    def pretraining(self) -> str:
        """The name of the result in tables."""
        return STAGE1 if self.stage == STAGE1 else self.preset

    @property
    def stage_settings(self) -> Stage:
        """Batch size and learning rate."""
        stages = self.settings.pretraining
        return stages.stage1 if self.stage == "stage1" else stages.stage2

    def with_batch_for(self, videos: int, processes: int) -> "PretrainJob":
        """Return the job with a batch that this number of training videos fills."""
        pretraining = self.settings.pretraining.with_batch_for(videos, self.stage, self.preset, processes)
        return replace(self, settings=self.settings.model_copy(update={"pretraining": pretraining}))

    def length(self, videos: int, processes: int) -> tuple[int, int]:
        """Return the number of epochs and of steps in each, for this number of training videos.

        Raises:
            DatasetError: the videos do not fill a batch.
        """
        stage = self.stage_settings
        steps = steps_per_epoch(videos, stage.contrasted_clips(processes), accumulate=stage.accumulate)
        return self.settings.pretraining.whole_epochs(self.stage, self.preset, steps), steps

    def check(self) -> None:
        """Refuse contradicting arguments.

        Raises:
            ConfigError: naming the wrong argument.
            OutputError: a result file could not be written.
        """
        preset = self.preset
        if self.stage == "stage1" and preset != "cpc":
            raise ConfigError(
                f"stage1 trains every view by itself; the loss '{preset}' has nothing to act on",
                "leave --preset out, or use --stage stage2",
            )
        if self.stage == "stage1" and self.init is not None:
            raise ConfigError("stage1 starts from scratch", "leave --init out, or use --stage stage2")
        if self.stage == "stage2" and self.init is None:
            raise ConfigError("stage2 needs encoders to start from", "give the folder of stage 1 as --init")
        self.settings.pretraining.check_preset(self.stage, preset)
        if len(set(self.views)) != len(self.views):
            raise ConfigError(f"a view is named twice: {' '.join(self.views)}")
        for path in (self.log, *(self.output / f"{view}.safetensors" for view in self.views)):
            check_output(path)


def pretrain(job: PretrainJob, world: World) -> None:
    """Train, then write the encoders and the log; an interrupted run resumes where it stopped.

    Raises:
        CoConError: for contradicting arguments, missing shards or encoders, shards of other videos than the
            manifest, too few videos, a non-finite loss, another process on the same run, and after a stop
            signal.
    """
    job.check()
    job = replace(job, views=canonical_order(job.views))  # so that the order of --views changes nothing
    settings = job.settings.pretraining
    reporter = Reporter(f"{job.pretraining} {'+'.join(job.views)}", silent=not world.leads)

    videos = read_manifest(job.manifest)
    shards = {
        view: ShardSet.of_folder(job.shards / view, job.shard_count, warn=reporter.warn)
        for view in job.views
        if view_named(view).is_picture
    }
    observed = ObservedViews(job.shards, job.views)
    shards |= observed.of_clips
    for shard_set in shards.values():
        shard_set.check_videos(videos)
    extraction = {view: common_parameters(shard_set.shards) for view, shard_set in shards.items()}
    extraction |= {view: shard.parameters for view, shard in observed.of_recordings.items()}
    selection = select_videos(videos, job.split, shards, settings.validation_fraction, job.seed)
    _report_videos(selection, reporter)
    _check_sizes(job, shards, selection)
    job = _with_filled_batch(job, len(selection.train), world.size, reporter)
    settings = job.settings.pretraining
    stage = job.stage_settings
    epochs, steps = job.length(len(selection.train), world.size)
    reporter.say(f"{epochs} epochs of {steps} steps")
    if (contrasted := stage.contrasted_clips(world.size)) > stage.batch_size:
        reporter.say(f"{contrasted} clips are contrasted together, in batches of {stage.batch_size}")

    probed = _probe_plan(job, epochs, videos, selection, shards)
    if settings.probes_on_request and probed is None:
        reporter.warn("the probe is off: it needs labelled training videos of two classes and two groups")
    choosing = None
    if settings.reads_labels:
        choosing = choosing_videos(videos, selection, settings.best_videos, job.seed)

    networks, start = _networks(job)
    features = job.settings.network.features
    queue = ClipQueue(job.views, features, settings.loss.queue) if PRESETS[job.preset].queues else None
    loss = CoConLoss(settings.loss, job.preset, queue)
    train, validation = _clips(job, shards, observed, selection, with_targets=loss.needs_measures)
    state = _state(job, _description(job, shards, observed, selection, choosing, world))
    name = run_name(f"{reporter.name} split {job.split}", job.manifest, job.log, job.seed)
    run = Run(name, state.key, job.log, state.description) if world.leads else None

    with contextlib.ExitStack() as stack:
        world.of_leader(lambda: stack.enter_context(state.locked()))
        trainer = trainer_class(loss)(
            RunContext(world, job.seed, state, reporter, Loggers(run, settings.loggers)),
            networks,
            train,
            validation,
            stage=stage,
            epochs=epochs,
            settings=settings,
            loss=loss,
            callbacks=_callbacks(settings, networks, loss, train, probed, choosing),
            stage_name=job.stage,
        )
        if settings.schedule == "plateau" and not selection.validation:
            reporter.say("no videos are held out for validation: the learning rate does not change")
        trainer.fit(job.resume)
        if world.leads:
            _write(job, trainer, start, extraction)
            state.finish()
        world.wait()


def _report_videos(selection: Selection, reporter: Reporter) -> None:
    held_out = f", {len(selection.validation)} held out for validation" if selection.validation else ""
    reporter.say(f"{len(selection.train)} videos{held_out}")
    for reason, count in selection.left_out.items():
        reporter.say(f"{count} training videos left out: {reason}")


def _with_filled_batch(job: PretrainJob, videos: int, processes: int, reporter: Reporter) -> PretrainJob:
    """Return the job with a batch that so many videos fill, and say so if it is smaller than asked for."""
    wanted_size = job.stage_settings.batch_size
    job = job.with_batch_for(videos, processes)
    size = job.stage_settings.batch_size
    if size < wanted_size:
        reporter.say(f"a batch has {size} clips, since the videos do not fill one of {wanted_size}")
    return job


def _clips(
    job: PretrainJob,
    shards: dict[str, ShardSet],
    observed: ObservedViews,
    selection: Selection,
    with_targets: bool,
) -> tuple[ClipDataset, ClipDataset | None]:
    """Return the training clips and any validation clips; ``with_targets`` adds those of L_measures."""
    settings = job.settings.pretraining
    video_ids = [*selection.train, *selection.validation]
    clips = partial(
        ClipDataset,
        shards,
        clip=job.settings.clip,
        seed=job.seed,
        per_video=PRESETS[job.preset].clips,
        observed=observed.sources(video_ids, settings.augmentation.time_shift, with_targets),
    )
    cache_bytes = settings.cache_megabytes * 2**20
    train = clips(selection.train, augmentation=settings.augmentation, cache_bytes=cache_bytes)
    validation = clips(selection.validation, augmentation=None) if selection.validation else None
    return train, validation


def _state(job: PretrainJob, description: dict[str, Any]) -> RunState:
    """Return the checkpoints of the run with this description and today's code."""
    settings = job.settings.pretraining
    return RunState(
        job.state,
        description,
        settings.keep_checkpoints,
        defaults_of(),
        extendable=_extendable_sections(job),
        code=training_code(job.stage, map(job.settings.network.of, job.views), job.preset, settings.loss),
        in_float32=settings.amp == "off",
    )


def _callbacks(
    settings: Pretraining,
    networks: dict[str, ViewNetwork],
    loss: CoConLoss,
    train: ClipDataset,
    probed: ProbePlan | None,
    choosing: BestEpochVideos | None,
) -> list[Callback]:
    """Return the warning of collapse and, if they are wanted, the probe and the choice of the best epoch."""

    def middle_clips(video_ids: Iterable[str], clip: Clip) -> ClipDataset:
        return ClipDataset(train.shards, list(video_ids), clip, None, observed=train.observed)

    callbacks: list[Callback] = [CollapseMonitor(loss, networks, train)]
    if probed:
        callbacks.append(OnlineProbe(probed, middle_clips(probed.videos.labels, probed.clip), networks))
    if choosing:
        clips = middle_clips(choosing.labels, train.clip)
        callbacks.append(BestEpochByProbe(choosing, clips, networks, settings.best_every))
    elif settings.result == "best":
        callbacks.append(BestEpoch())
    return callbacks


def _probe_plan(
    job: PretrainJob, epochs: int, videos: Sequence[Video], selection: Selection, shards: dict[str, ShardSet]
) -> ProbePlan | None:
    """Return what the probe measures, if there is one."""
    plan = plan_probe(job.settings, job.stage_settings, epochs, videos, selection, job.seed)
    if plan is None:
        return None
    try:
        for view, shard_set in shards.items():
            _check_crops(shard_set, view, plan.videos.labels, plan.clip)
    except ConfigError:  # resized crops can train on frames that are too small for the probe's plain ones
        return None
    return plan


def _extendable_sections(job: PretrainJob) -> list[str]:
    """Return the sections whose length can change without changing the epochs that are already done."""
    settings = job.settings.pretraining
    # The probe that chooses the best epoch runs at fractions of the length.
    if depends_on_length(settings.schedule, settings.milestones) or settings.reads_labels:
        return []
    if PRESETS[job.preset].queues:  # the length of stage 1 decides when mining begins
        return ["pretraining.stage2"]
    return ["pretraining.stage1", "pretraining.stage2"]


def _write(job: PretrainJob, trainer: Trainer, start: dict[str, Any], extraction: dict[str, Any]) -> None:
    """Write the encoders, with metadata on their start and their view's extraction, and the log."""
    settings = job.settings.pretraining
    data = trainer.state.description["data"]
    last = trainer.rows[-1]
    extra = start | {
        "epoch": trainer.epochs,
        "epochs": trainer.epochs,
        "seed": job.seed,
        "config_hash": trainer.state.key,
        "training_videos": data["training_videos"],
        "hardware": hardware(trainer.world.device, trainer.world.size, trainer.switches),
    }
    if settings.result == "best":
        extra |= {"epoch": load_best(trainer), "chosen_by": CHOSEN_BY[settings.best_by]}
    for view, network in trainer.networks.items():
        check_weights(f"the encoder of the view {view}", network.state_dict())
    for view, network in trainer.networks.items():
        path = job.output / f"{view}.safetensors"
        view_metadata = {"data_fingerprint": data[view]["content"], "extraction": extraction[view]}
        save_encoder(path, network, view, job.settings.clip, job.pretraining, **extra, **view_metadata)
    last["findings"] = findings(job.preset, last)
    for finding in last["findings"]:
        trainer.reporter.warn(finding)
    finish_log(job.log, trainer.rows)


def hardware(device: torch.device, processes: int, switches: Switches) -> str:
    """Describe the device, the number of processes and, unless it is plain float32, the precision."""
    if device.type == "cuda":
        name = torch.cuda.get_device_name(device)
    else:
        name = f"{processor()}, {torch.get_num_threads()} threads"
    text = name if processes == 1 else f"{processes} x {name}"
    return text if switches == Switches() else f"{text} ({switches})"


def _networks(job: PretrainJob) -> tuple[dict[str, ViewNetwork], dict[str, Any]]:
    """Return the initial networks, and the metadata to store with them after training."""
    if job.init is None:
        return {view: initial_network(view, job.settings.network, job.seed) for view in job.views}, {}
    loaded = {
        view: load_network(job.init / f"{view}.safetensors", view=view, network=job.settings.network)
        for view in job.views
    }
    criteria = {
        info.extra.get(key) for _, info in loaded.values() for key in ("chosen_by", "start_chosen_by")
    }
    start = {"start_chosen_by": CHOSEN_BY["probe"]} if CHOSEN_BY["probe"] in criteria else {}
    return {view: network for view, (network, _) in loaded.items()}, start


def _check_sizes(job: PretrainJob, shards: dict[str, ShardSet], selection: Selection) -> None:
    """Refuse frames smaller than the crop now, not in the middle of an epoch or after it."""
    settings = job.settings.pretraining
    for view, shard_set in shards.items():
        # Random resized crops of training clips are scaled; all others are cut out unscaled.
        probed = settings.probes_on_request or settings.reads_labels
        scaled = view_named(view).like in settings.augmentation.resized_crop and not probed
        unscaled = [*selection.validation, *(() if scaled else selection.train)]
        _check_crops(shard_set, view, unscaled, job.settings.clip)


def _check_crops(shard_set: ShardSet, view: str, video_ids: Iterable[str], clip: Clip) -> None:
    """Raise a ConfigError if the frames of one of these videos are smaller than the view's crop."""
    infos = shard_set.videos
    for video in filter(shard_set.has, video_ids):
        check_crop(infos[video].height, infos[video].width, clip, view)


def _description(
    job: PretrainJob,
    shards: dict[str, ShardSet],
    observed: ObservedViews,
    selection: Selection,
    choosing: BestEpochVideos | None,
    world: World,
) -> dict[str, Any]:
    """Return everything that the result depends on; the entry ``run`` names its purpose."""
    settings = pretraining_settings(job.settings, job.stage, job.preset, job.views, world.size)
    ids = [*selection.train, *selection.validation]
    tables = {view: shard_set.videos for view, shard_set in shards.items()}
    return {
        "run": {
            "stage": job.stage,
            "loss": job.preset,
            "views": "+".join(job.views),
            "split": job.split,
        },
        "version": STAGES["pretrain"],
        **settings,
        **pooling(job.settings, job.preset, job.views),
        **normalisations(job.views),
        **read_with({view: shard_set.shards for view, shard_set in shards.items()}),
        "seed": job.seed,
        **process_settings(job.settings.pretraining, job.stage, world.size),
        "data": {
            "training_videos": len(selection.train),
            "validation_videos": fingerprint(selection.validation),
            **({"choosing": fingerprint(asdict(choosing))} if choosing else {}),
            **{
                view: {"content": fingerprint([[name, table[name].crc32] for name in ids if name in table])}
                for view, table in tables.items()
            },
            **observed.contents(ids),
        },
        "init": {v: sha256_of(job.init / f"{v}.safetensors") for v in job.views} if job.init else None,
    }
