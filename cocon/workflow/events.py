"""Jobs of untrimmed recordings: the features of time steps, the table of events, and their classifier."""

import os
from pathlib import PurePath

from cocon.config.keys_read import clip_settings, mirror_settings
from cocon.config.schema import Config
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
from cocon.versions import STAGES, version_of
from cocon.workflow.compat.choices import former_whole_views
from cocon.workflow.evaluated import joined_views
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.lists import as_text
from cocon.workflow.observed import seen_training_views
from cocon.workflow.project import Project
from cocon.workflow.time_step import frame_of

#: a smaller share of the recordings is stored only because of ``max_hours``
_WHOLE = 0.99
#: of the job that fits the model and its five folds, where there are so many cores
THREADS = 3


def views_of_steps(config: Config, dataset: str) -> dict[str, str]:
    """The names of the features of time steps, with their views; none unless the recordings are untrimmed."""
    if not is_untrimmed(config.datasets[dataset]):
        return {}
    recipe = config.recipe_of(dataset)
    views = joined_views(config, dataset, recipe.evaluation.delivered)
    of_motion = recipe.evaluation.motion and "mask" in views and recipe.extraction.mask.backend == "motion"
    views += [SILHOUETTE] * (recipe.clip.follows == "mask" or of_motion)
    views += [SPARSE_SILHOUETTE] * (recipe.clip.follows == "mask" and recipe.evaluation.time_step <= STEP / 2)
    views += [name for name in (MOTION, DIFFERENCES) if recipe.evaluation.motion and shards_of(name) in views]
    whole = former_whole_views(config, dataset, views)
    return {view: view for view in (*views, *config.observed_views_of(dataset))} | whole


def instants(project: Project, dataset: str, view: str, encoders: str = "") -> Job:
    """The features of all time steps in a view; they depend on no label. See :meth:`Paths.instants`."""
    config, paths, recipe = project.config, project.paths, project.config.recipe_of(dataset)
    pretraining, split = recipe.evaluation.delivered, project.lists.splits(dataset)[0]
    source, run = (
        views_of_steps(config, dataset).get(view, view),
        paths.run_for(dataset, pretraining, split),
    )
    if encoders:
        pretraining = PurePath(encoders).name
        run = encoders.removesuffix(f"{pretraining}/")
    trained, mirror = [source] * view_named(source).is_encoded, mirror_settings(recipe, [source])
    cropped, step = (
        [shards_of(source)] if source in (MOTION, DIFFERENCES) else trained,
        {"time_step": recipe.evaluation.time_step},
    )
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
    """The metrics of a view or an ensemble by the features of its time steps.

    Raises:
        ConfigError: the data set is one of clips.
    """
    config, paths, evaluation = project.config, project.paths, project.config.recipe_of(dataset).evaluation
    if not is_untrimmed(config.datasets[dataset]):
        raise ConfigError(
            f"the protocol {protocol} needs recordings and a table of events, and {dataset} has clips",
            "choose another recipe, or other evaluation.protocols",
        )
    of_model = (
        paths.run_for(dataset, evaluation.delivered, project.lists.splits(dataset)[0]),
        evaluation.delivered,
    )
    encoders = "" if (run, pretraining) == of_model else f"{run}{pretraining}/"
    views = joined_views(config, dataset, pretraining, view, protocol) if view in ENSEMBLES else [view]
    files = {name: paths.instants(dataset, name, encoders * view_named(name).is_encoded) for name in views}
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
    """The annotated time, with the background; a second opinion is a change of the table like any other."""
    listed = project.lists.listing(dataset).untrimmed
    opinions = [each.content for each in listed.second_opinions] if listed else []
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
    """The classifiers of timelines, and their accuracy."""
    config, paths = project.config, project.paths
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
    """The result of :func:`events`, as an input of other jobs; none for a data set without events."""
    return [project.paths.events(dataset)] if project.lists.listing(dataset).has_events else []
