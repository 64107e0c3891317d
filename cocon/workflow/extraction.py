"""Jobs from videos to shards: they render, download and list videos, extract views and score them."""

import os
import shlex
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from importlib.util import find_spec
from typing import Any

from cocon.config import merged
from cocon.config.keys_read import Document
from cocon.config.schema import Config, Recipe
from cocon.config.schema.extraction import DECODING
from cocon.datasets.own.unlabelled import is_untrimmed
from cocon.datasets.splits import ANY
from cocon.errors import AssetError, CoConError, ConfigError
from cocon.files import assets, weights
from cocon.files.hub import check_available, model_files
from cocon.registry.backends import backend_named
from cocon.registry.published_models import PUBLISHED, published_model
from cocon.registry.views import VIEWS, view_named
from cocon.versions import STAGES, extraction_version
from cocon.workflow.backend_choice import configfile_option, uses_conda
from cocon.workflow.jobs import Job, as_json, changed_keys, chosen_keys, cli_options
from cocon.workflow.lists import as_text, identity_of_table, said_by_shard
from cocon.workflow.project import Project, split_of_suffix

_SOURCE = {"videos", "lists", "archives", "from_archives"}
_RENDERED = {"train_subjects", "test_subjects", "validation_subjects", "takes", "frames", "size", "seed"}
_RENDERED |= {"truth_flow_every"}


def render(project: Project, dataset: str) -> Job:
    """The videos of a demo."""
    section, file = project.config.datasets[dataset], str(project.lists.videos(dataset)[0].path)
    depends = {"version": STAGES["render"], "datasets": chosen_keys(section, _RENDERED)}
    options = cli_options(settings=changed_keys(section))
    return Job((f"{dataset}/rendered",), {}, depends, options, f"videos of {dataset}", file=file)


def render_pairs(project: Project, dataset: str) -> Job:
    """The videos with two persons in a frame, of a demo."""
    section, table = project.config.datasets[dataset], project.paths.pairs(dataset)
    depends = {"version": STAGES["pairs"], "datasets": chosen_keys(section, {"seed"})}
    options = cli_options(settings=changed_keys(section), root=os.path.dirname(table))
    return Job((f"{dataset}/pairs",), {}, depends, options, f"pairs of {dataset}", file=table)


def rendered(project: Project, dataset: str, shard: str = "") -> list[str]:
    """The videos of a demo, or of one of its shards. Other videos are made by no job."""
    if not project.config.datasets[dataset].rendered:
        return []
    shards = project.lists.shards(dataset)
    chosen = [shards[int(shard)]] if shard else shards
    return [str(video.path) for videos in chosen for video in videos]


def set_aside_faulty_demos(project: Project) -> None:
    """The rules list the videos of every demo; one that cannot be listed must stop only its own targets."""
    for name in list(project.config.datasets):
        try:
            if name in project.config.datasets:  # else it went with one that it needs
                rendered(project, name)
        except CoConError as error:
            project.config.set_aside(f"datasets.{name}", error)


def get(project: Project, dataset: str) -> Job:
    """The videos of a public data set: where they come from, and where they go."""
    section = project.config.datasets[dataset]
    depends = {"version": STAGES["get"], "datasets": chosen_keys(section, _SOURCE)}
    path = project.paths.received(dataset)
    return project.job(path, f"videos of {dataset}", {}, depends, settings=changed_keys(section))


def index(project: Project, dataset: str, suffix: str = "") -> Job:
    """The table of a data set's videos, or the part of it for a split."""
    split = split_of_suffix(suffix)
    return _table(project, project.paths.manifest(dataset, suffix), dataset, split, labels=split != ANY)


def index_for_pretraining(project: Project, dataset: str, suffix: str = "") -> Job:
    """The same without the labels of test videos; it depends on labels only where they choose encoders."""
    split, path = split_of_suffix(suffix), project.paths.training_videos(dataset, suffix)
    differs = bool(split) or is_untrimmed(project.config.datasets[dataset])
    job = _table(project, path, dataset, split, labels=False, for_pretraining=differs)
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


def download(project: Project, dataset: str, view: str) -> Job:
    """A pretrained model, fetched into the cache where there is a network."""
    section = project.config.recipe_of(dataset).extraction.published
    depends = {
        "version": STAGES["download"],
        "extraction": {PUBLISHED: chosen_keys(section, {"precision"})},
        **_model(source_of(project.config, dataset, view)),
    }
    path = project.paths.download(dataset, view)
    return project.job(path, f"download of {view}", {}, depends, settings=changed_keys(section))


def _model(source: str) -> dict[str, str]:
    """What identifies a pretrained model; the files of a folder can change under the same name."""
    folder = not published_model(source).repository and os.path.isdir(os.path.expanduser(source))
    return {"model": source, **({"weights": model_files(source).checksum} if folder else {})}


def announce_models(config: Config, jobs: Iterable[tuple[str, str, str]]) -> Iterator[str]:
    """Before the first job: a line with size and licence for every pretrained model that is fetched.

    Args:
        config: the configuration.
        jobs: rule, data set and view of the jobs that are about to run.

    Raises:
        AssetError: a model that they need is neither cached nor reachable.
    """
    needed = {
        (source_of(config, dataset, view), rule)
        for rule, dataset, view in jobs
        if rule in ("download", "extract") and view_named(view).is_pretrained
    }
    check_available(sorted({source for source, _ in needed}))
    for model in map(published_model, sorted(source for source, rule in needed if rule == "download")):
        size = f"{model.size / 1e6:,.0f} MB, " if model.size else ""
        yield f"pretrained model {model.title}: {size}licence: {model.licence}; downloaded once, then cached"


def fetch_weights(config: Config, jobs: Iterable[tuple[str, str, str]], *, conda: bool = False) -> None:
    """Before the first job: fetch the weights for mask and pose.

    Args:
        config: the configuration.
        jobs: as of :func:`announce_models`.
        conda: whether backends get their environments; then the weights of MMPose are fetched too, whose
            server has been down for days.

    Raises:
        AssetError: they are neither cached nor reachable.
    """
    recipes = [(config.recipe_of(dataset), view) for dataset, view in _extracted(jobs)]
    backends = [backend_named(view, backend_of(recipe, view)) for recipe, view in recipes]
    mmpose = [weights_of(*each) for each in recipes if conda and backend_of(*each) == "mmpose"]
    try:
        for name in sorted({name for backend in backends for name in backend.assets}):
            assets.fetch(name)
        for name in sorted({name for names in mmpose for name in names}):
            weights.fetch(name)
    except AssetError as error:
        way_out = "add `--config 'views=[rgb,flow]'` to run without these views"
        if mmpose and any(config.datasets[dataset].published for dataset, _ in _extracted(jobs)):
            way_out = f"add `{configfile_option('light_backends.yaml')}` to use the light backends"
        raise AssetError(
            f"the weights for mask and pose are not in the cache and out of reach ({error.message})",
            f"{way_out}; or {error.hint}",
        ) from error


def _extracted(jobs: Iterable[tuple[str, str, str]]) -> list[tuple[str, str]]:
    """Data set and view of what some jobs extract with a backend."""
    found = set()
    for rule, dataset, view in jobs:
        views = {"extract": [view], "extract_persons": ["mask", "pose"]}.get(rule, [])
        found |= {(dataset, each) for each in views if each in VIEWS}
    return sorted(found)


def check_environments(config: Config, jobs: Iterable[tuple[str, str, str]]) -> None:
    """Before the first job of a run without conda: make sure that its backends are installed.

    Raises:
        ConfigError: one needs an environment of its own.
    """
    for dataset, view in _extracted(jobs):
        backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
        if backend.advice and backend.name not in config.interpreters and not find_spec(backend.package):
            raise ConfigError(
                f"the backend {backend.name}, for {view} of {dataset}, is not installed",
                "add `--sdm conda`, which creates its environment; or name its Python under `interpreters`",
            )


def source_of(config: Config, dataset: str, view: str) -> str:
    """The pretrained model of a view, as the data set names it.

    Raises:
        ConfigError: the data set has no such view.
    """
    sources = config.published_views_of(dataset)
    if view not in sources:
        raise ConfigError(f"{dataset} has no view '{view}'", f"add it to datasets.{dataset}.published_models")
    return sources[view]


def extract(project: Project, dataset: str, shard: str, view: str = "") -> Job:
    """A shard of one view; without a view, or with one of them, of the pass that gives mask and pose."""
    views, depends, options = _of_all_shards(project, dataset, view)
    inputs = {"videos": rendered(project, dataset, shard)}
    if view and view_named(view).is_pretrained:
        inputs["model"] = [project.paths.download(dataset, view)]
    paths = [project.paths.among_results(dataset, each, shard) for each in views]
    return project.job(
        paths,
        f"{' and '.join(views)} of {dataset}",
        inputs,
        {**depends, "videos": project.lists.members(dataset, int(shard))},
        lambda: merged(*map(said_by_shard, paths)),
        **options,
    )


@lru_cache
def _of_all_shards(project: Project, dataset: str, view: str) -> tuple[list[str], Document, dict[str, Any]]:
    """What the jobs of :func:`extract` share: their views, the settings that count, and their options."""
    config, recipe = project.config, project.config.recipe_of(dataset)
    depends: Document
    if view and view_named(view).is_pretrained:
        views = [view]
        depends = {"version": {view: 1}, **_model(source_of(config, dataset, view))}
    else:
        views = [view] if (view,) in passes(recipe, config.views_of(dataset)) else ["mask", "pose"]
        depends = {"version": {each: extraction_version(each, backend_of(recipe, each)) for each in views}}
    depends["extraction"] = recipe.extraction.in_use(map(command, views))
    options = {
        **decoding_options(recipe),
        "max_failed_fraction": config.max_failed_fraction(dataset),
        "device": config.device,
        "settings": settings_of_extraction(config, dataset, views[-1]),
    }
    return views, depends, options


def decoding_options(recipe: Recipe) -> dict[str, Any]:
    """The options of ``view-extractors`` that all views of a pass share."""
    return {key: getattr(recipe.extraction, key) or None for key in DECODING}


def target(project: Project, dataset: str) -> list[str]:
    """What ``extract_<dataset>`` is for: the shards of all views."""
    views = [
        *project.config.encoded_views_of(dataset, in_training=True),
        *project.config.published_views_of(dataset),
    ]
    return project.paths.shards_read(dataset, views)


def listing(project: Project, dataset: str, shard: str) -> list[str]:
    """The options of the command that lists the videos of a shard."""
    return cli_options(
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


def weights_of(recipe: Recipe, view: str) -> set[str]:
    """The keys of :data:`cocon.files.weights.WEIGHTS` that the backend of a view loads."""
    backend = backend_named(view, backend_of(recipe, view))
    options = dict(getattr(getattr(recipe.extraction, view), backend.name, {}))
    return {name.format(**options) for name in backend.weights} & weights.WEIGHTS.keys()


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


def command(view: str) -> str:
    """The command of ``view-extractors`` that extracts a view, and its section of ``extraction``."""
    return PUBLISHED if view_named(view).is_pretrained else view


def environment(config: Config, dataset: str, view: str = "pose") -> str | None:
    """The file of the conda environment, for --sdm conda, of the job that extracts a view.

    As the rules see it; None for most backends. Without a view, of the pass that gives mask and pose.
    """
    if not view_named(view).is_picture:
        return None
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    if not backend.environment or backend.name in config.interpreters:
        return None
    return f"../envs/{backend.environment}.yml"


def python(config: Config, dataset: str, view: str = "pose", conda: bool = False) -> str:
    """The Python that extracts a view, quoted for a shell.

    It is that of ``interpreters``; else, with ``conda``, that of the backend's environment; else the one next
    to Snakemake, which is the first on the path.
    """
    backend = backend_of(config.recipe_of(dataset), view) if view_named(view).is_picture else ""
    if backend in config.interpreters:
        return shlex.quote(str(config.interpreters[backend]))
    conda = conda or uses_conda(config, dataset)
    # Activating an environment replaces conda's base where it stands on the path, behind our own folder.
    return '"$CONDA_PREFIX/bin/python"' if conda and environment(config, dataset, view) else "python"


def settings_of_extraction(config: Config, dataset: str, view: str) -> str:
    """The settings of a view's extraction as JSON."""
    section = getattr(config.recipe_of(dataset).extraction, command(view))
    model = {"model": source_of(config, dataset, view)} if view_named(view).is_pretrained else {}
    return as_json(changed_keys(section, section.idle) | model)
