"""Jobs from videos to shards: they render, download and list videos, extract views and score them."""

import os
from collections.abc import Sequence
from typing import Any

from cocon.config import merged
from cocon.config.schema import Config, Recipe
from cocon.datasets.splits import ANY
from cocon.registry.backends import backend_named
from cocon.versions import STAGES, extraction_version
from cocon.workflow.jobs import Job, as_json, changed_keys, chosen_keys, given
from cocon.workflow.lists import as_text, identity_of_table, said_by_shard
from cocon.workflow.project import Project, split_of_suffix

_SOURCE = {"videos", "lists", "archives", "from_archives"}
_RENDERED = {"train_subjects", "test_subjects", "validation_subjects", "takes", "frames", "size", "seed"}
_RENDERED |= {"truth_flow_every"}


def render(project: Project, dataset: str) -> Job:
    """The videos of a demo."""
    section, file = project.config.datasets[dataset], str(project.lists.videos(dataset)[0].path)
    depends = {"version": STAGES["render"], "datasets": chosen_keys(section, _RENDERED)}
    options = given(settings=changed_keys(section))
    return Job((f"{dataset}/rendered",), {}, depends, options, f"videos of {dataset}", file=file)


def render_pairs(project: Project, dataset: str) -> Job:
    """The videos with two persons in a frame, of a demo."""
    section, table = project.config.datasets[dataset], project.paths.pairs(dataset)
    depends = {"version": STAGES["pairs"], "datasets": chosen_keys(section, {"seed"})}
    options = given(settings=changed_keys(section), root=os.path.dirname(table))
    return Job((f"{dataset}/pairs",), {}, depends, options, f"pairs of {dataset}", file=table)


def rendered(project: Project, dataset: str, shard: str = "") -> list[str]:
    """The videos of a demo, or of one of its shards. Other videos are made by no job."""
    if not project.config.datasets[dataset].rendered:
        return []
    shards = project.lists.shards(dataset)
    chosen = [shards[int(shard)]] if shard else shards
    return [str(video.path) for videos in chosen for video in videos]


def get(project: Project, dataset: str) -> Job:
    """The videos of a public data set: where they come from, and where they go."""
    section = project.config.datasets[dataset]
    depends = {"version": STAGES["get"], "datasets": chosen_keys(section, _SOURCE)}
    path = f"{project.paths.dataset(dataset)}/received.json"
    return project.job(path, f"videos of {dataset}", {}, depends, settings=changed_keys(section))


def index(project: Project, dataset: str, suffix: str = "") -> Job:
    """The table of a data set's videos, or the part of it for a split."""
    split = split_of_suffix(suffix)
    return _table(project, project.paths.manifest(dataset, suffix), dataset, split, labels=split != ANY)


def index_for_pretraining(project: Project, dataset: str, suffix: str = "") -> Job:
    """The same without the labels of test videos; it depends on labels only where they choose encoders."""
    split, path = split_of_suffix(suffix), project.paths.training_videos(dataset, suffix)
    job = _table(project, path, dataset, split, labels=False, for_pretraining=bool(split))
    if project.config.recipe_of(dataset).pretraining.reads_labels:
        job.depends["labels"] = project.lists.training_labels(dataset, split)
    return job


def _table(project: Project, path: str, dataset: str, split: str, *, labels: bool, **options: Any) -> Job:
    """A table of videos, limited to a split or not."""
    return project.job(
        path,
        f"table of {dataset}",
        {"videos": rendered(project, dataset)},
        {"version": STAGES["index"], "videos": project.lists.table(dataset, labels=labels, split=split)},
        lambda: {"videos": identity_of_table(path, labels=labels, split=split)},
        settings=changed_keys(project.config.datasets[dataset]),
        expect=as_text(project.lists.table(dataset, labels=True)),
        split=split,
        **options,
    )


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
        brighten=recipe.extraction.brighten,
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
    pose, mask = (_network(recipe, view) if view in views else None for view in together)
    if pose is not None and pose == mask:  # the same network, with equal settings
        return [*((view,) for view in views if view not in together), together]
    return [(view,) for view in views]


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
