"""Jobs that extract views and score them: which views together, and with which Python."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Any

from cocon.config.config_files import merged
from cocon.config.schema import Config, Recipe
from cocon.registry.backends import backend_named
from cocon.versions import STAGES, extraction_version
from cocon.workflow.lists import as_text, said_by_shard
from cocon.workflow.project import Job, Project, as_json, changed_keys, given
from cocon.workflow.videos import rendered


def extract(project: Project, dataset: str, shard: str, view: str = "") -> Job:
    """A shard of one view; without a view, or with one of them, of the pass that gives mask and pose."""
    config, recipe = project.config, project.config.recipe_of(dataset)
    views = [view] if (view,) in passes(recipe, config.views_of(dataset)) else ["mask", "pose"]
    paths = [project.paths.among_results(dataset, each, shard) for each in views]
    return project.job(
        paths,
        f"{' and '.join(views)} of {dataset}",
        {"videos": rendered(project, dataset, shard)},
        {
            "version": {each: extraction_version(each, backend_of(recipe, each)) for each in views},
            "extraction": recipe.extraction.in_use(views),
            "videos": project.lists.members(dataset, int(shard)),
        },
        lambda: merged(*map(said_by_shard, paths)),
        fps=recipe.extraction.fps or None,
        max_failed_fraction=config.max_failed_fraction(dataset),
        device=config.device,
        settings=settings_of_extraction(config, dataset, views[-1]),
    )


def listing(project: Project, dataset: str, shard: str) -> list[str]:
    """The options of the command that lists the videos of a shard."""
    return given(
        settings=changed_keys(project.config.datasets[dataset]),
        shard=shard,
        shards=project.config.shard_count(dataset),
        expect=as_text(project.lists.members(dataset, int(shard))),
    )


def score_shards(project: Project, dataset: str) -> Job:
    """The extracted views of a demo against the truth."""
    return project.job(
        project.paths.scores_of_shards(dataset),
        f"scores of {dataset}",
        {"shards": project.paths.all_shards(dataset)},
        {"version": STAGES["scores"]},
        truth=project.paths.truth(dataset),
    )


def score_backends(project: Project, dataset: str) -> Job:
    """Every installed backend against the truth."""
    paths, pairs = project.paths, project.paths.pairs(dataset)
    return project.job(
        paths.scores_of_backends(dataset),
        f"backends on {dataset}",
        {"videos": rendered(project, dataset), "manifest": paths.manifest(dataset), "pairs": pairs},
        {"version": STAGES["backends"]},
        truth=paths.truth(dataset),
        two_persons=os.path.dirname(pairs),
        device=project.config.device,
    )


def backend_of(recipe: Recipe, view: str) -> str:
    """The backend that infers a view; empty for rgb, which is decoded only."""
    return str(getattr(getattr(recipe.extraction, view), "backend", ""))


def passes(recipe: Recipe, views: Sequence[str]) -> list[tuple[str, ...]]:
    """The views that a job extracts together: mask and pose, if their backends share a network."""
    together = ("pose", "mask")
    if set(together) <= set(views) and _share_a_network(recipe, together):
        return [*((view,) for view in views if view not in together), together]
    return [(view,) for view in views]


def _share_a_network(recipe: Recipe, views: Sequence[str]) -> bool:
    """Whether one pass of a network gives several views: the same network, with equal settings."""
    first, *others = (_network(recipe, view) for view in views)
    return first is not None and all(other == first for other in others)


def _network(recipe: Recipe, view: str) -> tuple[str, Any] | None:
    """The network that views can share, and its settings: in its section, or in the backend's."""
    entry = backend_named(view, backend_of(recipe, view))
    own = getattr(getattr(recipe.extraction, view), entry.name, None)
    return (entry.network, getattr(own, entry.network, own)) if entry.network else None


def environment(config: Config, dataset: str, view: str = "pose") -> str | None:
    """The file of the conda environment, for --sdm conda, of the job that extracts a view.

    As the rules see it; None for most backends. Without a view, of the pass that gives mask and pose.
    """
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    return f"../envs/{backend.environment}.yml" if backend.environment else None


def python(config: Config, dataset: str, view: str = "pose") -> str:
    """The Python that extracts a view: of the configuration, else the first one on the path.

    That is the one next to Snakemake, or with --sdm conda the one of the backend's environment, if it has
    one.
    """
    return str(config.interpreters.get(backend_of(config.recipe_of(dataset), view), "python"))


def settings_of_extraction(config: Config, dataset: str, view: str) -> str:
    """The settings of a view's extraction as JSON."""
    section = getattr(config.recipe_of(dataset).extraction, view)
    return as_json(changed_keys(section, section.idle))
