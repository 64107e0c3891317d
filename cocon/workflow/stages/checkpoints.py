"""The job that imports a checkpoint of another code base, and the checks of the key ``checkpoints``."""

from collections.abc import Iterable
from dataclasses import replace
from functools import cache

from cocon.config.keys_read import clip_settings
from cocon.errors import ConfigError
from cocon.registry.pretrainings import PRETRAININGS
from cocon.training.source_code import network_code
from cocon.versions import STAGES
from cocon.workflow.jobs import GIVEN_ENCODERS, Job, changed_keys
from cocon.workflow.project import Project
from cocon.workflow.stages.evaluated import Cell


def import_checkpoint(project: Project, dataset: str, pretraining: str, view: str) -> Job:
    """Return the job that makes an encoder of one file. All seeds and splits share it."""
    config = project.config
    section = config.datasets[dataset]
    checkpoint = section.checkpoints[pretraining][view]
    clip = config.recipe_of(dataset).clip
    split = section.first_split
    job = project.job(
        project.paths.imported(dataset, pretraining, view),
        f"encoders {pretraining} of {dataset}",
        {
            "encoder": str(checkpoint.file),
            "manifest": project.manifest(dataset, split),
            "shards": project.paths.shards_read(dataset, [view]),
        },
        {
            "version": STAGES["import"],
            GIVEN_ENCODERS: [project.checksum(checkpoint.file)] if checkpoint.file.is_file() else [],
            "checkpoint": checkpoint.model_dump(mode="json", exclude={"file"}),
            **clip_settings(clip, [view]),
            "split": split,
            "seed": config.seed,
        },
        name=pretraining,
        view=view,
        split=split,
        seed=config.seed,
        settings={"checkpoint": changed_keys(checkpoint), "clip": changed_keys(clip, {"pooling"})},
        shard_count=config.shard_count(dataset),
        device=config.device,
    )
    return replace(job, code=network_code())


def imported_for(project: Project, dataset: str, cells: Iterable[Cell]) -> list[str]:
    """Return the imported encoders behind some metrics, which tell a table what to note of them."""
    checkpoints = project.config.datasets[dataset].checkpoints
    files = {
        project.paths.imported(dataset, cell.pretraining, cell.view)
        for cell in cells
        if cell.view in checkpoints.get(cell.pretraining, ())
    }
    return sorted(files)


def check_checkpoints(project: Project, dataset: str, rows: Iterable[str]) -> None:
    """Check the checkpoints among the rows of a table, before anything is computed.

    Raises:
        ConfigError: the data set lacks one of them, or all its views.
        CheckpointError: a file cannot be loaded.
    """
    config = project.config
    checkpoints = config.datasets[dataset].checkpoints
    for name in sorted(set(rows) - PRETRAININGS.keys()):
        if name not in checkpoints:
            raise ConfigError(
                f"{dataset} has no checkpoint '{name}'", f"add it to datasets.{dataset}.checkpoints"
            )
        views = config.views_of(dataset).of_row(name)
        if not views:
            raise ConfigError(
                f"datasets.{dataset}.checkpoints.{name} has no view that {dataset} evaluates with an encoder",
                f"give it a file of {' or '.join(config.views_of(dataset).encoded) or 'such a view'}",
            )
        for view in views:
            _check_file(project, dataset, name, view)


@cache
def _check_file(project: Project, dataset: str, name: str, view: str) -> None:
    """Load a checkpoint on trial, unless it has been imported as it is."""
    if project.records.has_other_settings(import_checkpoint(project, dataset, name, view)):
        from cocon.training.foreign_checkpoints import load_foreign  # other runs are planned without torch

        load_foreign(project.config.datasets[dataset].checkpoints[name][view], view)
