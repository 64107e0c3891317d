"""Jobs of untrimmed recordings: the features of time steps, the table of events, and their classifier."""

import os
from collections.abc import Sequence
from pathlib import PurePath

from cocon.config.keys_read import clip_settings, mirror_settings
from cocon.config.schema import Config, FolderDataset
from cocon.datasets.own.unlabelled import is_untrimmed
from cocon.errors import ConfigError
from cocon.files import fingerprint
from cocon.registry.protocols import SEGMENTATION, STEP
from cocon.registry.views import (
    DIFFERENCES,
    ENSEMBLES,
    MOTION,
    SILHOUETTE,
    SPARSE_SILHOUETTE,
    shards_of,
    view_named,
)
from cocon.timelines.compat.choices import former_whole_views
from cocon.timelines.workflow.time_step import frame_of
from cocon.versions import STAGES, version_of
from cocon.workflow.evaluated import joined_views
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.lists import as_text
from cocon.workflow.observed import seen_training_views
from cocon.workflow.project import Project

#: If less than this share of the recordings is stored, ``max_hours`` has limited them.
_WHOLE = 0.99
#: The threads of the job that fits the model and its five folds, if the machine has so many cores.
THREADS = 3


def views_of_steps(config: Config, dataset: str) -> dict[str, str]:
    """Return the view behind each file of step features, by the file's name; nothing for clips."""
    if not is_untrimmed(config.datasets[dataset]):
        return {}
    recipe = config.recipe_of(dataset)
    views = joined_views(config, dataset, recipe.evaluation.delivered)
    has_motion_mask = "mask" in views and recipe.extraction.mask.backend == "motion"
    follows_mask = recipe.clip.follows == "mask"
    if follows_mask or (recipe.evaluation.motion and has_motion_mask):
        views.append(SILHOUETTE)
    if follows_mask and recipe.evaluation.time_step <= STEP / 2:
        views.append(SPARSE_SILHOUETTE)
    views += [name for name in (MOTION, DIFFERENCES) if recipe.evaluation.motion and shards_of(name) in views]
    whole = former_whole_views(config, dataset, views)
    views += config.observed_views_of(dataset)
    return {view: view for view in views} | whole | _extra_views(config, dataset, views)


def _extra_views(config: Config, dataset: str, views: Sequence[str]) -> dict[str, str]:
    """Return the ``extra_views`` whose source the model reads, with the view behind each."""
    section = config.datasets[dataset]
    assert isinstance(section, FolderDataset)
    sources = set(map(shards_of, views))
    return {
        name: shards_of(name) if view_named(name).is_encoded else name
        for name in section.extra_views
        if shards_of(name) in sources
    }


def instants(project: Project, dataset: str, view: str, encoders: str = "") -> Job:
    """Return the job that computes the features of all time steps in one view; no label affects them.

    Args:
        project: the configuration and the paths.
        dataset: the name of the data set.
        view: a key of :func:`views_of_steps`.
        encoders: ``<run><pretraining>/`` for other encoders than those of the model.
    """
    config = project.config
    paths = project.paths
    recipe = project.config.recipe_of(dataset)
    pretraining = recipe.evaluation.delivered
    split = project.lists.splits(dataset)[0]
    source = views_of_steps(config, dataset).get(view, view)
    run = paths.run_for(dataset, pretraining, split)
    if encoders:
        pretraining = PurePath(encoders).name
        run = encoders.removesuffix(f"{pretraining}/")
    trained = [source] if view_named(source).is_encoded else []
    mirror = mirror_settings(recipe, [source])
    cropped = [shards_of(source)] if source in (MOTION, DIFFERENCES) else trained
    step = {"time_step": recipe.evaluation.time_step}
    files = paths.encoders(config.trained_on(dataset), run, pretraining, trained)
    table = paths.training_videos(dataset, project.table_suffix(dataset, split))
    return project.job(
        paths.instants(dataset, view, encoders),
        f"instants of {dataset}",
        {"manifest": table, "shards": paths.shards_read(dataset, cropped or [source]), "encoder": files},
        {
            "version": STAGES["instants"],
            "encoders": [os.path.relpath(path, config.results) for path in files],
            "shards of": config.owner_of_shards(dataset),
            **(clip_settings(recipe.clip, cropped, without={"predicted_blocks"}) if cropped else {}),
            **mirror,
            "evaluation": step,
        },
        checkpoint=files,
        settings={"clip": changed_keys(recipe.clip), **mirror, **step},
        device=config.device,
        shard_count=config.shard_count(dataset),
    )


def segmentation(
    project: Project, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
) -> Job:
    """Return the job that probes the step features of a view or an ensemble.

    The arguments after ``project`` are the wildcards of the rule.

    Raises:
        ConfigError: the data set is one of clips.
    """
    config = project.config
    paths = project.paths
    evaluation = project.config.recipe_of(dataset).evaluation
    if not is_untrimmed(config.datasets[dataset]):
        raise ConfigError(
            f"the protocol {protocol} needs recordings and a table of events, and {dataset} has clips",
            "choose another recipe, or other evaluation.protocols",
        )
    model_encoders = (
        paths.run_for(dataset, evaluation.delivered, project.lists.splits(dataset)[0]),
        evaluation.delivered,
    )
    encoders = "" if (run, pretraining) == model_encoders else f"{run}{pretraining}/"
    views = joined_views(config, dataset, pretraining, view, protocol) if view in ENSEMBLES else [view]
    files = {
        name: paths.instants(dataset, name, encoders if view_named(name).is_encoded else "") for name in views
    }
    return project.job(
        paths.metrics(dataset, run, pretraining, view, protocol, split),
        f"{protocol} of {dataset}",
        {"table": paths.event_table(dataset), "instants": list(files.values())},
        {"version": version_of(SEGMENTATION), "views": sorted(files)},
        instants=[f"{name}={file}" for name, file in files.items()],
        pretraining=pretraining,
        view=view,
        name=protocol,
        split=split,
        seed=paths.seed_of(run),
    )


def index_events(project: Project, dataset: str) -> Job:
    """Return the job that writes the annotated time. A second observer's changes repeat it too."""
    listed = project.lists.listing(dataset).untrimmed
    opinions = [opinion.content for opinion in listed.second_opinions] if listed else []
    table = project.lists.events(dataset) + (fingerprint(opinions) if opinions else "")
    return project.job(
        project.paths.event_table(dataset),
        f"events of {dataset}",
        {},
        {"version": STAGES["index"], "events": table},
        settings=changed_keys(project.config.datasets[dataset]),
        expect=as_text(project.lists.table(dataset, labels=True)),
    )


def events(project: Project, dataset: str) -> Job:
    """Return the job that fits the classifiers of timelines and measures their accuracy."""
    config = project.config
    paths = project.paths
    listed = project.lists.listing(dataset).untrimmed
    # Second observers are compared, and points are matched by the frame rate of their own recording.
    reads_table = listed and (listed.second_opinions or any(row.start == row.end for row in listed.events))
    files = {view: paths.instants(dataset, view) for view in views_of_steps(config, dataset)}
    return project.job(
        paths.events(dataset),
        f"timelines of {dataset}",
        {"table": paths.event_table(dataset), "instants": list(files.values())},
        {"version": STAGES["events"], "views": sorted(files)},
        dataset=changed_keys(config.datasets[dataset]) if reads_table else None,
        instants=[f"{view}={file}" for view, file in files.items()],
        seen_views=seen_training_views(project, dataset),
        events_first=bool(listed and listed.seconds[1] < _WHOLE * listed.seconds[0]),
        framing=config.recipe_of(dataset).clip.framing,
        frame_rate=round(1 / frame_of(listed), 3) if listed else None,
    )


def evaluated(project: Project, dataset: str) -> list[str]:
    """Return the result of :func:`events` as an input of other jobs; nothing without events."""
    return [project.paths.events(dataset)] if project.lists.listing(dataset).has_events else []
