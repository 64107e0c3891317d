"""Refuses settings with which a planned training cannot work, before hours of extraction lead up to it."""

from cocon.config.schema import Finetune, Training
from cocon.data.training_videos import count_trained, steps_per_epoch
from cocon.datasets.manifest import TRAIN, videos_of
from cocon.datasets.splits import pretraining_videos
from cocon.errors import ConfigError
from cocon.registry.pretrainings import PRESETS, STAGE1, TERMS
from cocon.workflow.project import Project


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
    views = config.encoded_views_of(dataset, in_training=True)
    if len(views) == 1 and all(TERMS[name].between_views for name in PRESETS[preset].terms):
        raise ConfigError(
            f"the pretraining {preset} compares views, and {dataset} has only {views[0]}",
            f"add a view, or write nce, which needs only one, in its place in {recipe}.evaluation",
        )
    settings = project.lists.check_batches(dataset)
    project.lists.check_pretraining(dataset, settings)
    settings.check_preset(stage, preset)
    videos = pretraining_videos(project.lists.pretrained(dataset), project.paths.pretrained_on(dataset, run))
    trained = count_trained(videos, settings.validation_fraction, project.paths.seed_of(run))
    batches = getattr(settings, stage)
    clips = batches.contrasted_clips(getattr(config.jobs, f"pretrain_{stage}").processes)
    steps = steps_per_epoch(max(trained, clips), clips, accumulate=batches.accumulate)
    _check_warmup(settings, settings.whole_epochs(stage, preset, steps), steps, f"{recipe}.pretraining")


def check_finetuning(project: Project, dataset: str, protocol: str, split: str) -> None:
    """Check a protocol that trains on frames; the arguments are the wildcards of its job.

    Raises:
        ConfigError: its warm-up is too long.
    """
    settings = project.config.recipe_of(dataset).evaluation.section(protocol)
    trained = len(videos_of(project.lists.videos(dataset), split, TRAIN, labelled=True))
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
