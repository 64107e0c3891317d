"""Jobs of ablations, which compare pretrainings over seeds and splits.

Commands get files as patterns, see :mod:`cocon.text.brace_paths`: the length of a command line is limited.
"""

import os

from cocon.config.keys_read import values_of
from cocon.config.schema import Config
from cocon.registry.pretrainings import RANDOM, STAGE1
from cocon.text.brace_paths import expanded, one_of
from cocon.versions import STAGES
from cocon.workflow.evaluated import Cell, ablation_rows, with_starts
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project


def relations(project: Project, dataset: str, run: str, pretraining: str, split: str) -> Job:
    """The relations of the classes in each view."""
    section, seed = project.config.recipe_of(dataset).evaluation.relations, project.paths.seed_of(run)
    features = project.paths.all_features(dataset, run, pretraining)
    return project.job(
        project.paths.relations(dataset, run, pretraining, split),
        f"relations of {dataset}",
        {"views": features, "manifest": project.manifest(dataset, split)},
        {"version": STAGES["relations"], "evaluation": {"relations": values_of(section)}, "seed": seed},
        seed=seed,
        settings={"relations": changed_keys(section)},
    )


def neighbours(project: Project, dataset: str, run: str, pretraining: str, split: str) -> Job:
    """How alike the videos of a class are in each view."""
    features, seed = project.paths.all_features(dataset, run, pretraining), project.paths.seed_of(run)
    return project.job(
        project.paths.neighbours(dataset, run, pretraining, split),
        f"neighbours of {dataset}",
        {"views": features, "manifest": project.manifest(dataset, split)},
        {"version": STAGES["neighbours"], "seed": seed},
        seed=seed,
    )


def frame_size(project: Project, dataset: str, split: str) -> Job:
    """What follows from the size of the frames alone; the shards of any view have it."""
    view = project.config.views_of(dataset)[0]
    return project.job(
        project.paths.frame_size(dataset, split),
        f"frame sizes of {dataset}",
        {"manifest": project.manifest(dataset, split), "shards": project.paths.shards(dataset, view)},
        {"version": STAGES["frame_size"]},
        view=view,
        shard_count=project.config.shard_count(dataset),
    )


def compare(project: Project, dataset: str, ablation: str) -> Job:
    """The table of an ablation."""
    paths, protocols = project.paths, one_of(project.config.ablations[ablation].protocols)
    runs = [(run, one_of(names), split) for (run, split), names in _runs(project, ablation).items()]
    views, splits = ablation_rows(project.config, dataset), project.lists.compared_splits(ablation)
    cells = [Cell(run, pretrainings, one_of(views), protocols, split) for run, pretrainings, split in runs]
    patterns = {
        "metrics": [paths.metrics(dataset, *cell) for cell in cells],
        "relations": [paths.relations(dataset, *where) for where in runs] if len(views) > 1 else [],
        "neighbours": [paths.neighbours(dataset, *where) for where in runs],
        "sizes": [paths.frame_size(dataset, one_of(splits))],
    }
    if all(
        map(
            project.config.recipe_of(dataset).evaluation.reads_steps,
            project.config.ablations[ablation].protocols,
        )
    ):
        patterns = {"metrics": patterns["metrics"]}  # the others are of clips
    files = {name: expanded(found) for name, found in patterns.items()}
    files["scores"] = expanded(paths.scores(dataset, *cell) for cell in cells)
    return project.job(
        f"{paths.dataset(dataset)}/ablation_{ablation}.json",
        f"ablation {ablation}",
        {**files, "manifest": paths.manifest(dataset)},
        {"version": STAGES["ablation"], "metrics": sorted(expanded(cell.name for cell in cells))},
        **patterns,
        seen={split: counts for split, counts in project.lists.seen(dataset).items() if split in splits},
    )


def curves(project: Project, dataset: str, ablation: str) -> Job:
    """The figure of an ablation's trainings, with the stage 1 that some of them start from."""
    config, paths, source = project.config, project.paths, project.config.trained_on(dataset)
    compared = ((run, name) for (run, _), names in _runs(project, ablation).items() for name in names)
    trained = [(run, name) for run, name in with_starts(paths, compared) if name != RANDOM]
    views, logs = one_of(config.encoded_views_of(source, in_training=True)), []
    for run in dict(trained):
        if (run, STAGE1) in trained:
            logs.append(paths.log(source, run, STAGE1, views))
        if together := [name for own, name in trained if own == run and name != STAGE1]:
            logs.append(paths.log(source, run, one_of(together), views))
    depends = {"version": STAGES["curves"], "logs": [os.path.relpath(log, config.results) for log in logs]}
    path = f"{paths.dataset(dataset)}/ablation_{ablation}.svg"
    return project.job(path, f"curves of {ablation}", {"logs": expanded(logs)}, depends, logs=logs)


def with_curves(config: Config) -> list[str]:
    """The ablations whose trainings are measured while they run."""
    trained = [name for name, section in config.ablations.items() if set(section.pretrainings) - {RANDOM}]
    return trained if config.jobs.pretrain_stage2.probe_every else []


def target(project: Project, ablation: str) -> list[str]:
    """What ``ablation_<name>`` makes: the table, and the figure if there is one."""
    folder = project.paths.dataset(project.config.ablations[ablation].dataset)
    kinds = ["json", "csv", *(["svg"] if ablation in with_curves(project.config) else [])]
    return [f"{folder}/ablation_{ablation}.{kind}" for kind in kinds]


def _runs(project: Project, ablation: str) -> dict[tuple[str, str], list[str]]:
    """The pretrainings by the run that they belong to, and by split, for all seeds of an ablation.

    Raises:
        CoConError: labels or splits do not allow an evaluation.
    """
    section, first = project.config.ablations[ablation], project.config.seed
    project.lists.check_labels(section.dataset)
    found: dict[tuple[str, str], list[str]] = {}
    for seed in range(first, first + section.seeds):
        for split in project.lists.compared_splits(ablation):
            for pretraining in section.pretrainings:
                run = project.paths.run_for(section.dataset, pretraining, split, seed)
                found.setdefault((run, split), []).append(pretraining)
    return found
