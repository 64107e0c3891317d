"""Jobs of ablations, which compare pretrainings over seeds and splits.

Commands get files as patterns, see :mod:`cocon.text.brace_paths`: the length of a command line is limited.
"""

import json
import os
from collections.abc import Mapping, Sequence
from itertools import product

from cocon.config import merged
from cocon.config.kept import as_kept
from cocon.config.keys_read import Document, values_of
from cocon.config.schema import Config
from cocon.config.schema.config import SWEPT_LABELS, SWEPT_VIEWS
from cocon.config.sweeps import as_texts, fault_of_references, grid, numeric_key, variant_label, variant_name
from cocon.datasets.manifest import TEST
from cocon.errors import ConfigError
from cocon.evaluation.ablation_trainings import TRAINING_FIGURE
from cocon.registry.pretrainings import PRESETS, RANDOM, STAGE1, without_checkpoints
from cocon.registry.views import ENSEMBLE
from cocon.text.brace_paths import expanded, one_of, packed
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys, chosen_keys
from cocon.workflow.project import Project
from cocon.workflow.stages.checkpoints import check_checkpoints, imported_for
from cocon.workflow.stages.encoders import with_training_views
from cocon.workflow.stages.evaluated import (
    Cell,
    ablation_rows,
    check_has_encoders,
    frozen_views,
    model_views_setting,
    with_starts,
)
from cocon.workflow.stages.seen import check_some_unseen, keeps_splits_whole, left_out_of_split, seen_options
from cocon.workflow.stages.tables import view_of_duplicates, whole_setting

#: A sweep of these keys also compares the frozen views, and the ensemble of all views.
_KEYS_OF_FROZEN_VIEWS = ("evaluation.heads", "extraction.published.")
#: paths by kind: metrics, scores, relations and neighbours
_Files = dict[str, list[str]]


def copies(project: Project, dataset: str) -> Job:
    """Return the job that finds copies among the test clips. The report's audit would wait for a model."""
    view = view_of_duplicates(project, dataset)
    splits = list(project.lists.splits(dataset))
    return project.job(
        project.paths.copies(dataset),
        f"copies in {dataset}",
        {"manifest": project.paths.manifest(dataset), "shards": project.paths.shards(dataset, view)},
        {"version": STAGES["audit"], "splits": splits},
        view=view,
        splits=splits,
        shard_count=project.config.shard_count(dataset),
    )


def relations(project: Project, dataset: str, run: str, pretraining: str, split: str) -> Job:
    """Return the job that finds the nearest classes of each class, in every view."""
    section = project.config.recipe_of(dataset).evaluation.relations
    seed = project.paths.seed_of(run)
    features = project.paths.all_features(dataset, run, pretraining)
    depends = {"version": STAGES["relations"], "evaluation": {"relations": values_of(section)}, "seed": seed}
    job = project.job(
        project.paths.relations(dataset, run, pretraining, split),
        f"relations of {dataset}",
        {"views": features, "manifest": project.manifest(dataset, split)},
        merged(depends, model_views_setting(project.config, dataset)),
        seed=seed,
        settings={"relations": changed_keys(section)},
        **left_out_of_split(project, dataset, split),
    )
    return _without_copies(project, dataset, job)


def neighbours(project: Project, dataset: str, run: str, pretraining: str, split: str) -> Job:
    """Return the job that measures how similar the videos of a class are, in every view."""
    features = project.paths.all_features(dataset, run, pretraining)
    seed = project.paths.seed_of(run)
    job = project.job(
        project.paths.neighbours(dataset, run, pretraining, split),
        f"neighbours of {dataset}",
        {"views": features, "manifest": project.manifest(dataset, split)},
        {"version": STAGES["neighbours"], "seed": seed, **model_views_setting(project.config, dataset)},
        seed=seed,
        **left_out_of_split(project, dataset, split),
    )
    return _without_copies(project, dataset, job)


def frame_size(project: Project, dataset: str, split: str) -> Job:
    """Return the job that classifies videos by their frame size alone, which any view's shards record."""
    view = project.config.views_of(dataset).of_video[0]
    job = project.job(
        project.paths.frame_size(dataset, split),
        f"frame sizes of {dataset}",
        {"manifest": project.manifest(dataset, split), "shards": project.paths.shards(dataset, view)},
        {"version": STAGES["frame_size"]},
        view=view,
        shard_count=project.config.shard_count(dataset),
        **left_out_of_split(project, dataset, split),
    )
    return _without_copies(project, dataset, job)


def compare(project: Project, dataset: str, ablation: str) -> Job:
    """Return the job that writes the table of an ablation, with all variants if it has a sweep."""
    paths = project.paths
    section = project.config.ablations[ablation]
    splits = project.lists.compared_splits(ablation)
    for split in splits:
        check_some_unseen(project, dataset, split)
    files_by_label = {}
    cells: set[Cell] = set()
    imported: set[str] = set()
    for changes in grid(section):
        variant = variant_name(dataset, changes)
        its_cells = _cells(project, ablation, variant)
        files_by_label[variant_label(changes)] = _compared_files(project, variant, its_cells)
        cells.update(its_cells)
        imported.update(imported_for(project, variant, its_cells))
    inputs: dict[str, list[str]] = {}
    for kind in ("metrics", "scores", "relations", "neighbours"):
        inputs[kind] = sorted({file for files in files_by_label.values() for file in files[kind]})
    # The baseline of frame sizes learns from all labels.
    if (
        inputs["neighbours"]
        and project.config.views_of(dataset).of_video
        and SWEPT_LABELS not in section.sweep
    ):
        inputs["sizes"] = [paths.frame_size(dataset, split) for split in splits]
    depends: Document = {"version": STAGES["ablation"], "metrics": sorted(cell.name for cell in cells)}
    # Under a section of the recipe, so that it also differs from a record that lacks the key.
    depends["evaluation"] = {"sweep": json.dumps(section.sweep) if section.sweep else None}
    depends["evaluation"]["references"] = list(section.references) or None
    depends["titles"] = [PRESETS[name].title for name in section.pretrainings if name in PRESETS]
    options: Document
    if section.sweep:
        _check_that_keys_are_read(project, ablation, files_by_label)
        variants = []
        for changes, (label, files) in zip(grid(section), files_by_label.items(), strict=True):
            logs = packed(_logs(project, ablation, variant_name(dataset, changes)))
            variants.append({"label": label, "values": as_texts(changes), "logs": logs, **_patterns(files)})
        options = {"sweep": {"variants": variants}}
    else:
        options = {**_patterns(inputs), "logs": packed(_logs(project, ablation, dataset))}
    job = project.job(
        f"{paths.dataset(dataset)}/ablation_{ablation}.json",
        f"ablation {ablation}",
        {**inputs, "manifest": paths.manifest(dataset)},
        depends,
        **options,
        sizes=inputs.get("sizes"),
        **seen_options(project, dataset, sorted(cells)),
        imported=sorted(imported),
        references=list(section.references),
        settings=_settings(project.config, ablation),
        setting=whole_setting(project, dataset),
    )
    return _without_copies(project, dataset, job)


def _without_copies(project: Project, dataset: str, job: Job) -> Job:
    """Let a job leave out the test clips that are copies. The variants of a sweep share their data set's."""
    if keeps_splits_whole(project, dataset):
        return job.extended({"copies": []})
    file = project.paths.copies(project.config.original_of(dataset))
    return job.extended({"copies": [file]}, audit=file)


def _logs(project: Project, ablation: str, variant: str) -> list[str]:
    """Return the logs of all trainings behind a variant. Untrained encoders have a path, but no file."""
    source = project.config.trained_on(variant)
    encoders = with_starts(project.paths, source, _compared_encoders(project, ablation, variant))
    views = project.config.views_of(source).encoded_in_training
    return sorted({project.paths.log(source, *encoder, view) for encoder, view in product(encoders, views)})


def _settings(config: Config, ablation: str) -> Document:
    """Return the part of the configuration that an ablation is made with. Its recipes have every key."""
    section = config.ablations[ablation]
    datasets = dict.fromkeys([section.dataset, config.trained_on(section.dataset)])
    return {
        "seed": config.seed,
        "views": list(config.views_of(section.dataset).of_video),
        "ablations": {ablation: section.model_dump(mode="json")},
        "datasets": {name: _keys_of(config, name) for name in datasets},
        "recipes": {
            config.datasets[name].recipe: config.recipe_of(name).model_dump(mode="json", by_alias=True)
            for name in reversed(datasets)  # under a shared name, the recipe of the tested data set counts
        },
    }


def _keys_of(config: Config, dataset: str) -> Document:
    section = config.datasets[dataset]
    return as_kept(config, dataset, changed_keys(section) | chosen_keys(section, {"kind", "recipe"}))


def seed_in_words(project: Project, run: str) -> str:
    """Return ", seed 1" for the message of a job of a further seed, and otherwise ""."""
    seed = project.paths.seed_of(run)
    return "" if seed == project.config.seed else f", seed {seed}"


def _cells(project: Project, ablation: str, variant: str) -> list[Cell]:
    """Return every metric that an ablation has of its data set, or of one variant."""
    section = project.config.ablations[ablation]
    sweeps_frozen_views = any(key.startswith(_KEYS_OF_FROZEN_VIEWS) for key in section.sweep)
    cells = []
    for (run, split), pretrainings in _runs(project, ablation, variant).items():
        for pretraining, protocol in product(pretrainings, section.protocols):
            views = ablation_rows(project.config, variant, pretraining)
            if sweeps_frozen_views and project.config.views_of(variant).row_has_all(pretraining):
                frozen = frozen_views(project.config, variant, pretraining, protocol)
                views += [*frozen, ENSEMBLE] if frozen else []
            cells += [Cell(run, pretraining, view, protocol, split) for view in views]
    return cells


def _compared_files(project: Project, dataset: str, cells: Sequence[Cell]) -> _Files:
    """Return the files that a data set or a variant contributes to the table."""
    paths = project.paths
    files: _Files = {
        "metrics": [paths.metrics(dataset, *cell) for cell in cells],
        "scores": [paths.scores(dataset, *cell) for cell in cells],
        "relations": [],
        "neighbours": [],
    }
    evaluation = project.config.recipe_of(dataset).evaluation
    if all(evaluation.reads_steps(cell.protocol) for cell in cells):
        return files  # relations and neighbours need clips
    encoders = dict.fromkeys((cell.run, cell.pretraining, cell.split) for cell in cells)
    files["neighbours"] = [paths.neighbours(dataset, *encoder) for encoder in encoders]
    if len({cell.view for cell in cells}) > 1 and _has_enough_classes(project, dataset, cells):
        files["relations"] = [
            paths.relations(dataset, run, name, split)
            for run, name, split in encoders
            if project.config.views_of(dataset).row_has_all(name)
        ]
    return files


def _has_enough_classes(project: Project, dataset: str, cells: Sequence[Cell]) -> bool:
    """Return whether every split tests more classes than the relations list for each class."""
    nearest = project.config.recipe_of(dataset).evaluation.relations.neighbours
    labelled = [video for video in project.lists.videos(dataset) if video.label]
    for split in {cell.split for cell in cells}:
        classes = {video.label for video in labelled if video.splits.get(split) == TEST}
        if len(classes) <= nearest:
            return False
    return True


def _patterns(files: _Files) -> _Files:
    """Return the files that the command is given; it finds the scores beside the metrics."""
    return {kind: packed(files[kind]) for kind in ("metrics", "relations", "neighbours")}


def _check_that_keys_are_read(project: Project, ablation: str, files_by_label: Mapping[str, _Files]) -> None:
    """Raise a ``ConfigError`` if all values of a swept key lead to the same files."""
    section = project.config.ablations[ablation]
    for key, values in section.sweep.items():
        has_effect = any(
            files_by_label[variant_label(changes)]
            != files_by_label[variant_label({**changes, key: values[0]})]
            for changes in grid(section)
        )
        if len(values) > 1 and not has_effect:
            raise ConfigError(
                f"ablations.{ablation}.sweep: no result of this ablation depends on {key}",
                "sweep another key, or add a pretraining or a protocol that reads it",
            )


def curves(project: Project, dataset: str, ablation: str) -> Job:
    """Return the job that plots an ablation's trainings, with the stage 1 that some of them start from."""
    config = project.config
    paths = project.paths
    source = project.config.trained_on(dataset)
    compared = _compared_encoders(project, ablation, dataset)
    trained = [(run, name) for run, name in with_starts(paths, source, compared) if name != RANDOM]
    views = one_of(config.views_of(source).encoded_in_training)
    logs = []
    for run in dict(trained):
        if (run, STAGE1) in trained:
            logs.append(paths.log(source, run, STAGE1, views))
        if together := [name for trained_run, name in trained if trained_run == run and name != STAGE1]:
            logs.append(paths.log(source, run, one_of(together), views))
    depends = {"version": STAGES["curves"], "logs": [os.path.relpath(log, config.results) for log in logs]}
    path = f"{paths.dataset(dataset)}/ablation_{ablation}.svg"
    return project.job(path, f"curves of {ablation}", {"logs": expanded(logs)}, depends, logs=logs)


def with_curves(config: Config) -> list[str]:
    """Return the ablations that get a plot: those without a sweep whose trainings are probed."""
    trained = [
        name
        for name, section in config.ablations.items()
        if set(without_checkpoints(section.pretrainings)) - {RANDOM} and not section.sweep
    ]
    return trained if config.jobs.pretrain_stage2.probes_on_request else []


def figure(project: Project, dataset: str, ablation: str, kind: str) -> Job:
    """Return the job that draws one of :func:`figures_of` from the table, which has all that it shows."""
    stem = f"{project.paths.dataset(dataset)}/ablation_{ablation}"
    depends = {"version": STAGES["curves"]}
    return project.job(f"{stem}.{kind}.svg", f"figure of {ablation}", {"table": f"{stem}.json"}, depends)


def figures_of(config: Config, ablation: str) -> list[str]:
    """Return an ablation's figures: that of its trainings, and one per protocol if it sweeps a number."""
    section = config.ablations[ablation]
    is_trained = any(name == STAGE1 or name in PRESETS for name in section.pretrainings)
    return [
        *([TRAINING_FIGURE] if is_trained else []),
        *(section.protocols if numeric_key(section.sweep) else ()),
    ]


def target(project: Project, ablation: str) -> list[str]:
    """Return the files of ``ablation_<name>``: tables, figures, and the encoders of training views."""
    section = project.config.ablations[ablation]
    check_has_encoders(project.config, section.dataset, "compare")
    if project.config.datasets[section.dataset].is_multi_label:
        raise ConfigError(
            f"an ablation needs one label per clip, and those of {section.dataset} have several"
        )
    check_checkpoints(project, section.dataset, section.pretrainings)
    folder = project.paths.dataset(section.dataset)
    rows = [
        (pretraining, variant_label(changes))
        for changes in grid(section)
        for pretraining in _pretrainings(project.config, ablation, variant_name(section.dataset, changes))
    ]
    if fault := fault_of_references(section.references, rows):
        raise ConfigError(f"ablations.{ablation}.references: {fault}")
    kinds = ["json", "csv", "tex", "md", *(f"{name}.svg" for name in figures_of(project.config, ablation))]
    if ablation in with_curves(project.config):
        kinds.append("svg")
    files = [f"{folder}/ablation_{ablation}.{kind}" for kind in kinds]
    if project.config.datasets[section.dataset].model_views:
        for changes in grid(section):
            variant = variant_name(section.dataset, changes)
            files += with_training_views(project, variant, _compared_encoders(project, ablation, variant))
    return files


def _compared_encoders(project: Project, ablation: str, variant: str) -> list[tuple[str, str]]:
    """Return the pairs of a run and a pretraining that an ablation compares in one variant."""
    return [(run, name) for (run, _), names in _runs(project, ablation, variant).items() for name in names]


def _pretrainings(config: Config, ablation: str, variant: str) -> list[str]:
    """Return the rows of a variant. A swept set of views lacks those that need other views.

    Raises:
        ConfigError: none is left.
    """
    names = list(config.ablations[ablation].pretrainings)
    if not config.swept(variant, SWEPT_VIEWS):
        return names
    views = config.views_of(config.trained_on(variant)).encoded_in_training
    possible = [name for name in names if config.views_of(variant).of_row(name)]
    if len(views) == 1:
        possible = [name for name in possible if not (name in PRESETS and PRESETS[name].needs_two_views)]
    if not possible:
        raise ConfigError(
            f"ablations.{ablation}.sweep.views: {names[0]} needs other views than {'+'.join(views)}",
            "add a pretraining that trains each view alone, such as cpc or nce, or leave this set out",
        )
    return possible


def _runs(project: Project, ablation: str, variant: str) -> dict[tuple[str, str], list[str]]:
    """Return the pretrainings of an ablation by run and split; each seed has runs of its own.

    Raises:
        CoConError: labels or splits do not allow an evaluation.
    """
    section = project.config.ablations[ablation]
    first_seed = project.config.seed
    project.lists.check_labels(section.dataset)
    pretrainings: dict[tuple[str, str], list[str]] = {}
    for seed in range(first_seed, first_seed + section.seeds):
        for split in project.lists.compared_splits(ablation):
            for pretraining in _pretrainings(project.config, ablation, variant):
                run = project.paths.run_for(section.dataset, pretraining, split, seed)
                pretrainings.setdefault((run, split), []).append(pretraining)
    return pretrainings
