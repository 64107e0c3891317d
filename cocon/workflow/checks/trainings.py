"""Refuses settings with which a planned training cannot work, before hours of extraction lead up to it."""

import logging

from cocon.config.schema import Finetune, Pretraining, Training
from cocon.config.schema.config import SWEPT_LABELS
from cocon.data.training_videos import check_batches, count_trained, steps_per_epoch
from cocon.datasets.few_labels import with_labels
from cocon.datasets.manifest import TRAIN, videos_of
from cocon.datasets.splits import pretraining_videos
from cocon.errors import ConfigError, DatasetError
from cocon.registry.pretrainings import PRESETS, STAGE1, TERMS
from cocon.text.messages import report
from cocon.text.words import counted
from cocon.workflow.project import Project
from cocon.workflow.stages.batches import pretraining_of, rows_of_split

log = logging.getLogger(__name__)


def check_pretraining(project: Project, dataset: str, run: str, pretraining: str) -> None:
    """Check a pretraining; the arguments are the wildcards of its job.

    Raises:
        CoConError: its loss needs more views, its batches do not suit it or its videos, or its warm-up is too
            long.
    """
    config = project.config
    recipe = f"recipes.{config.datasets[dataset].recipe}"
    stage = STAGE1 if pretraining == STAGE1 else "stage2"
    preset = "cpc" if pretraining == STAGE1 else pretraining
    views = config.views_of(dataset).encoded_in_training
    if len(views) == 1 and all(TERMS[name].between_views for name in PRESETS[preset].terms):
        raise ConfigError(
            f"the pretraining {preset} compares views, and {dataset} has only {views[0]}",
            f"add a view, or replace it by nce, which needs only one, in {recipe}.evaluation.pretrainings",
        )
    try:
        settings, steps = _with_filled_batch(project, dataset, run, stage, preset)
    except DatasetError as error:
        raise DatasetError(f"dataset '{dataset}': {error.message}", error.hint) from error
    _check_warmup(settings, settings.whole_epochs(stage, preset, steps), steps, f"{recipe}.pretraining")


def _with_filled_batch(
    project: Project, dataset: str, run: str, stage: str, preset: str
) -> tuple[Pretraining, int]:
    """Return the settings with the batch that a training will take, and its steps per epoch."""
    config = project.config
    settings = pretraining_of(project, dataset)
    settings.check_preset(stage, preset)
    split = project.paths.pretrained_on(dataset, run)
    seed = project.paths.seed_of(run)
    processes = getattr(config.jobs, f"pretrain_{stage}").processes
    rows = rows_of_split(project, dataset, split)
    trained = count_trained(pretraining_videos(rows, split), settings.validation_fraction, seed)
    settings = settings.with_batch_for(trained, stage, preset, processes)
    check_batches(rows, split, settings, seed, {stage: processes})

    section = getattr(settings, stage)
    clips = section.contrasted_clips(processes)
    configured = getattr(config.recipe_of(dataset).pretraining, stage).contrasted_clips(processes)
    if clips < configured:
        name = STAGE1 if stage == STAGE1 else preset
        batch = f"{name} takes batches of {counted(clips, 'clip')}"
        report(log, f"{dataset}: {batch}, since the training videos do not fill one of {configured}")
    return settings, steps_per_epoch(trained, clips, accumulate=section.accumulate)


def check_finetuning(project: Project, dataset: str, protocol: str, split: str) -> None:
    """Check a protocol that trains on frames; the arguments are the wildcards of its job.

    Raises:
        ConfigError: its warm-up is too long.
    """
    settings = project.config.recipe_of(dataset).evaluation.section(protocol)
    videos = project.lists.videos(dataset)
    trained = len(videos_of(videos, split, TRAIN, labelled=True))
    if labels := project.config.swept(dataset, SWEPT_LABELS):
        trained = len(with_labels(videos, split, labels, project.config.seed)[1].train)
    if isinstance(settings, Finetune) and trained:
        steps = steps_per_epoch(trained, min(settings.batch_size, trained), accumulate=settings.accumulate)
        section = f"recipes.{project.config.datasets[dataset].recipe}.evaluation.{protocol}"
        _check_warmup(settings, settings.whole_epochs(steps), steps, section)


def _check_warmup(settings: Training, epochs: int, steps: int, section: str) -> None:
    if settings.warmup_steps > epochs * steps:
        raise ConfigError(
            f"a warm-up of {settings.warmup_steps:,} steps is longer than the {epochs * steps:,} of training",
            f"lower {section}.warmup_steps, or train for longer",
        )
    if settings.warmup_epochs > epochs:
        raise ConfigError(
            f"a warm-up of {settings.warmup_epochs:g} epochs is longer than the {epochs:,} of training",
            f"lower {section}.warmup_epochs, or train for longer",
        )
