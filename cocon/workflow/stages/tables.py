"""Jobs that collect metrics: the audit, the summary, the paper's table and the report."""

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from cocon.config.keys_read import protocol_settings, shown_in_report
from cocon.datasets import registry
from cocon.datasets.manifest import VALIDATION
from cocon.datasets.public.local_copy import note_on_conversion
from cocon.datasets.unlabelled import why_no_accuracy
from cocon.errors import DatasetError
from cocon.evaluation.paper import TESTED_ON
from cocon.evaluation.paper_differences import paper_differences
from cocon.registry.protocols import FEATURES, PROTOCOLS
from cocon.registry.views import PHOTOGRAPH, view_named
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys, chosen_keys
from cocon.workflow.project import Project
from cocon.workflow.stages.checkpoints import imported_for
from cocon.workflow.stages.encoders import check_training, with_training_views
from cocon.workflow.stages.evaluated import (
    Cell,
    cells_of,
    cells_of_paper,
    joined_views,
    model_views_setting,
    setting_of,
)
from cocon.workflow.stages.seen import seen_options


def audit(project: Project, dataset: str) -> Job:
    """Return the job that finds likely label errors, and near duplicates across the split."""
    config = project.config
    paths = project.paths
    splits = project.lists.splits(dataset)
    evaluation = config.recipe_of(dataset).evaluation
    view = view_of_duplicates(project, dataset)
    features = {}
    has_features = any(PROTOCOLS[evaluation.kind(name)].reads == FEATURES for name in evaluation.protocols)
    if has_features and not config.datasets[dataset].is_multi_label:
        pretraining = evaluation.delivered
        run = paths.run_for(dataset, pretraining, splits[0])
        features = {
            name: paths.features(dataset, run, pretraining, name)
            for name in joined_views(config, dataset, pretraining)
        }
    fusion: dict[str, Any] = {"ensemble": evaluation.ensemble, "ensemble_views": evaluation.ensemble_views}
    linear = evaluation.section("linear")
    recorded = {"evaluation": {**fusion, "linear": protocol_settings(linear)}} if features else {}
    return project.job(
        paths.audit(dataset),
        f"audit of {dataset}",
        {
            "manifest": paths.manifest(dataset),
            "shards": paths.shards(dataset, view),
            "features": list(features.values()),
        },
        {
            "version": STAGES["audit"],
            "splits": list(splits),
            "features": sorted(os.path.relpath(file, config.results) for file in features.values()),
            **recorded,
        },
        view=view,
        splits=list(splits),
        features=[f"{name}={file}" for name, file in features.items()],
        settings={**fusion, "linear": changed_keys(linear)},
        shard_count=config.shard_count(dataset),
    )


def view_of_duplicates(project: Project, dataset: str) -> str:
    """Return the view in which clips are compared. Copies show best in rgb, even if the model lacks it."""
    views = project.config.views_of(dataset).of_video or project.config.views_of(dataset).encoded
    return PHOTOGRAPH if PHOTOGRAPH in views else views[0]


def summary(project: Project, dataset: str) -> Job:
    """Return the job that collects all metrics of a data set of clips."""
    project.lists.check_labels(dataset)
    reason = why_no_accuracy(project.config.datasets[dataset], project.lists.videos(dataset))
    cells = [] if reason else cells_of(project.paths, dataset, project.lists.splits(dataset))
    job = summary_job(project, dataset, cells, audit=[project.paths.audit(dataset)], no_accuracy=reason)
    manifest = project.paths.manifest(dataset)
    evaluation = project.config.recipe_of(dataset).evaluation
    predictions = f"{project.paths.dataset(dataset)}/test_predictions.csv"
    job = _with_comparisons(project, dataset, job, cells)
    return replace(job, side_outputs=[predictions]).extended(
        {"manifest": manifest},
        {"evaluation": {"model_protocol": evaluation.model_protocol}},
        manifest=manifest,
        protocol=evaluation.model_protocol if evaluation.saves_finetuned else None,
        predictions=predictions,
        multi_label=project.config.datasets[dataset].is_multi_label,
    )


def _with_comparisons(project: Project, dataset: str, job: Job, cells: Sequence[Cell]) -> Job:
    """Give a summary what it needs to compare its pretraining with CPC, or with the run of ``based_on``.

    That run's summary is no input, which would train it unasked; see :mod:`cocon.wiring.extra_inputs`.
    """
    config = project.config
    paths = project.paths
    base = config.datasets[dataset].based_on
    if not config.compares_pretrainings(dataset):
        return job
    evaluation = config.recipe_of(dataset).evaluation
    features = [
        paths.features(dataset, cell.run, cell.pretraining, cell.view)
        for cell in cells
        if PROTOCOLS[evaluation.kind(cell.protocol)].reads == FEATURES
        and view_named(cell.view).is_encoded
        and not cell.run
    ]
    return job.extended(
        {"features": sorted(set(features))},
        features=f"{paths.dataset(dataset)}/features" if features else None,
        beside=paths.summary(base) if base else None,
    )


def summary_job(
    project: Project, dataset: str, cells: Sequence[Cell], *, audit: list[str], no_accuracy: str
) -> Job:
    """Build the job that writes the summary of a data set.

    It collects the ``cells`` and the ``audit``, if there is one. Without cells it says ``no_accuracy``.
    """
    paths = project.paths
    options: dict[str, Any] = {"no_accuracy": no_accuracy}
    if cells:
        options = {
            **seen_options(project, dataset, cells),
            "encoders": paths.trainings(dataset),
            "imported": imported_for(project, dataset, cells),
            "metrics": [paths.metrics(dataset, *cell) for cell in cells],
        }
    job = _summary(project, paths.summary(dataset), dataset, cells, audit=audit, **options)
    return job.extended({"audit": audit})


def paper_cells(project: Project, dataset: str) -> Job:
    """Return the job that collects what a data set contributes to the paper's table."""
    project.lists.check_labels(dataset)
    cells = cells_of_paper(project.paths, dataset, project.lists.splits(dataset))
    path = f"{project.paths.dataset(dataset)}/paper.json"
    if not cells:
        return _summary(project, path, dataset, cells, no_accuracy="No published figure has this setting.")
    metrics = [project.paths.metrics(dataset, *cell) for cell in cells]
    return _summary(project, path, dataset, cells, metrics=metrics, seen=project.lists.seen(dataset))


def _summary(project: Project, path: str, dataset: str, cells: Sequence[Cell], **options: Any) -> Job:
    setting = setting_of(project.config, dataset).model_dump(mode="json", exclude_defaults=True)
    source = project.config.datasets[project.config.trained_on(dataset)]
    options["given_encoders"] = bool(source.encoders or source.start_from)
    options["validation"] = project.config.datasets[dataset].evaluate_on == VALIDATION
    inputs = {"metrics": [project.paths.metrics(dataset, *cell) for cell in cells]}
    depends = {"version": STAGES["summary"], "setting": setting, "metrics": sorted(c.name for c in cells)}
    # The rest need not be among `depends`: whatever changes it changes the metrics too.
    setting = whole_setting(project, dataset)
    return project.job(path, f"summary of {dataset}", inputs, depends, setting=setting, **options)


def whole_setting(project: Project, dataset: str) -> dict[str, Any]:
    """Return the ``--setting`` of a data set's tables, with all that sets it apart from published figures."""
    setting = setting_of(project.config, dataset).model_dump(mode="json", exclude_defaults=True)
    recipe = project.config.recipe_of(dataset)
    setting["framed_by"] = recipe.clip.follows
    views = project.config.views_of(dataset).encoded
    if any(recipe.network.of(view).inner_features(recipe.clip.pooling) for view in views):
        setting["inner_stages"] = True
    source = project.config.datasets[project.config.trained_on(dataset)]
    setting["source"] = chosen_keys(source, {"recipe", "classes", "based_on"})
    if not project.config.datasets[dataset].published:
        return setting
    video_counts = {}
    converted = []
    for name in dict.fromkeys((dataset, project.config.trained_on(dataset))):
        section = project.config.datasets[name]
        with suppress(DatasetError):  # encoders can be evaluated without the videos of their pretraining
            videos = project.lists.videos(name)
            video_counts[name] = len(videos)
            if section.published and (note := note_on_conversion(section.kind, videos)):
                converted.append(note)
    setting["converted"] = converted
    if project.config.datasets[dataset].kind in TESTED_ON:
        setting["differences"] = paper_differences(project.config, dataset, video_counts) + converted
        classes = {video.label for video in project.lists.videos(dataset)}
        if not registry.source(project.config.datasets[dataset].kind).official.has_classes(classes):
            setting["other_classes"] = len(classes)
    return setting


def reproduce_paper(project: Project) -> Job:
    """Return the job that writes the paper's table."""
    project.config.check("paper")
    datasets = list(project.config.paper)
    inputs = {"cells": [f"{project.paths.dataset(name)}/paper.json" for name in datasets]}
    depends = {"version": STAGES["summary"], "datasets": datasets}
    return Job(("paper.json",), inputs, depends, title="table of the paper")


def page(project: Project, dataset: str) -> Job:
    """Return the job that writes the report, which shows every setting that a result depends on."""
    config = project.config
    paths = project.paths
    section = config.datasets[dataset]
    views = config.views_of(dataset).encoded_in_training
    untested = why_no_accuracy(section, project.lists.videos(dataset))  # so no row names a pretraining
    # With `pretrain_on`, the encoders are built and trained by the recipe of that data set.
    trained_by = config.recipe_of(config.trained_on(dataset))
    of_encoders = {"network": trained_by.network, "pretraining": trained_by.pretraining}
    recipe = config.recipe_of(dataset).model_copy(update=of_encoders)
    settings = {
        "kind": section.kind,
        "recipe_name": section.recipe,
        "recipe": shown_in_report(recipe, views),
        "seed": config.seed,
    }
    return project.job(
        f"{paths.dataset(dataset)}/report.html",
        f"report of {dataset}",
        {
            "manifest": paths.manifest(dataset),
            "summary": paths.summary(dataset),
            "audit": [paths.audit(dataset)],
            "shards": paths.all_shards(dataset),
            "truth": paths.truth_figures(dataset),
        },
        {"version": STAGES["report"], **settings, **model_views_setting(config, dataset)},
        views=views,
        title=dataset,
        pretraining=config.recipe_of(dataset).evaluation.delivered
        if untested or section.is_multi_label
        else None,
        encoders=paths.trainings(dataset),
        shard_count=config.shard_count(dataset),
        settings={
            **settings,
            "device": config.device,
            "training_views": config.views_of(dataset).only_for_pretraining,
        },
    )


def target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``eval_<dataset>``."""
    cells = cells_of(project.paths, dataset, project.lists.splits(dataset))
    pretrainings = {cell.pretraining for cell in cells}
    check_training(project, dataset, pretrainings)
    report = f"{project.paths.dataset(dataset)}/report.html"
    encoders = with_training_views(project, dataset, ((cell.run, cell.pretraining) for cell in cells))
    return [report, project.paths.summary(dataset), *encoders]
