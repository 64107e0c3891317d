"""Jobs of untrimmed recordings: the features of time steps, the table of events, and their classifier."""

import os
from collections.abc import Sequence
from pathlib import PurePath

from cocon.config.keys_read import clip_settings, mirror_settings
from cocon.config.schema import Config, FolderDataset
from cocon.datasets.identity import as_text, digest_of
from cocon.datasets.manifest import TEST
from cocon.datasets.unlabelled import is_untrimmed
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
from cocon.timelines.classifier.files import EVALUATION
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.workflow.time_step import frame_of, step_of_timelines
from cocon.versions import STAGES, version_of
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Paths, Project
from cocon.workflow.stages.evaluated import cells_of, joined_views

#: The threads of the job that fits the model and its five folds, if the machine has so many cores.
THREADS = 3


def listed_recordings(project: Project, dataset: str) -> Untrimmed:
    """Return the lists of a data set of recordings. Raises ConfigError for one of clips."""
    listing = project.lists.listing(dataset)
    if not isinstance(listing, Untrimmed):
        raise ConfigError(f"{dataset} has clips, and no recordings", "set `untrimmed: true` in its settings")
    return listing


def instants_file(paths: Paths, dataset: str = "{dataset}", view: str = "{view}", encoders: str = "") -> str:
    """Return the file with the features of all time steps in one view, which :func:`instants` writes."""
    owner = paths.owner(dataset, instants, view, encoders)
    return f"{paths.dataset(owner)}/instants/{encoders}{view}.npz"


def event_table(paths: Paths, dataset: str = "{dataset}") -> str:
    """Return the table of the events and the background, which all variants of a sweep share."""
    return f"{paths.dataset(paths.config.original_of(dataset))}/events.csv"


def evaluation_file(paths: Paths, dataset: str = "{dataset}") -> str:
    """Return the file with the accuracy of timelines; their classifiers lie beside it."""
    return f"{paths.dataset(dataset)}/events/{EVALUATION}"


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
    views += config.views_of(dataset).observed
    return {view: view for view in views} | _extra_views(config, dataset, views)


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
    step = {"time_step": step_of_timelines(config, dataset, listed_recordings(project, dataset))}
    files = paths.encoders(config.trained_on(dataset), run, pretraining, trained)
    table = paths.training_videos(dataset, project.table_suffix(dataset, split))
    return project.job(
        instants_file(paths, dataset, view, encoders),
        f"features of {dataset}",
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
    """
    config = project.config
    paths = project.paths
    evaluation = project.config.recipe_of(dataset).evaluation
    model_encoders = (
        paths.run_for(dataset, evaluation.delivered, project.lists.splits(dataset)[0]),
        evaluation.delivered,
    )
    encoders = "" if (run, pretraining) == model_encoders else f"{run}{pretraining}/"
    views = joined_views(config, dataset, pretraining, view, protocol) if view in ENSEMBLES else [view]
    files = {
        name: instants_file(paths, dataset, name, encoders if view_named(name).is_encoded else "")
        for name in views
    }
    return project.job(
        paths.metrics(dataset, run, pretraining, view, protocol, split),
        f"evaluation ({protocol}) of {dataset}",
        {"table": event_table(paths, dataset), "instants": list(files.values())},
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
    listed = listed_recordings(project, dataset)
    opinions = [opinion.content for opinion in listed.second_opinions]
    table = digest_of(map(repr, listed.events)) + (fingerprint(opinions) if opinions else "")
    return project.job(
        event_table(project.paths, dataset),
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
    listed = listed_recordings(project, dataset)
    # Second observers are compared, and points are matched by the frame rate of their own recording.
    reads_table = listed.second_opinions or any(row.start == row.end for row in listed.events)
    files = {view: instants_file(paths, dataset, view) for view in views_of_steps(config, dataset)}
    unmeasured = {"no accuracy": listed.no_accuracy} if listed.no_accuracy else {}
    return project.job(
        evaluation_file(paths, dataset),
        f"timelines of {dataset}",
        {"table": event_table(paths, dataset), "instants": list(files.values())},
        {"version": STAGES["events"], "views": sorted(files), **unmeasured},
        dataset=changed_keys(config.datasets[dataset]) if reads_table else None,
        instants=[f"{view}={file}" for view, file in files.items()],
        seen_views=_seen_training_views(project, dataset),
        no_accuracy=listed.no_accuracy or None,
        framing=config.recipe_of(dataset).clip.framing,
        frame_rate=round(1 / frame_of(listed), 3),
    )


def _seen_training_views(project: Project, dataset: str) -> list[str]:
    """Return the training views whose files include a group that the accuracy is measured on.

    A training view is an observed view that only pretraining reads. New recordings will lack it, so the
    accuracy may be too good if the encoders have learned from it on held-out groups, and the report says so.
    """
    section = project.config.datasets[dataset]
    names = [name for name in project.config.observed_of(dataset) if not section.model_may_use(name)]
    if not names:
        return []
    listed = listed_recordings(project, dataset)
    held_out_groups = {row.group for row in listed.events if row.split == TEST}
    held_out = {row.recording for row in listed.events if row.group in held_out_groups}
    pretrained = listed.pretrained_on(section.pretrained_on(section.first_split))
    return [name for name in names if held_out & pretrained & listed.recordings_with(name)]


def evaluated(project: Project, dataset: str) -> list[str]:
    """Return the result of :func:`events` as an input of other jobs; nothing without events."""
    return [evaluation_file(project.paths, dataset)] if listed_recordings(project, dataset).has_events else []


def own_probes(project: Project, dataset: str) -> list[str]:
    """Return the metrics files of the probes on the time steps of the model's own encoders."""
    if listed_recordings(project, dataset).no_accuracy:
        return []
    paths = project.paths
    evaluation = project.config.recipe_of(dataset).evaluation
    return [
        paths.metrics(dataset, *cell)
        for cell in cells_of(paths, dataset, project.lists.splits(dataset)[:1])
        if evaluation.reads_steps(cell.protocol) and cell.pretraining == evaluation.delivered
    ]
