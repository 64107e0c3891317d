"""Jobs from videos to shards: they render, download and list videos, extract views and score them.

The arguments of these functions are the wildcards of their rules, which :mod:`cocon.workflow` describes.
"""

import os
import shlex
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from pathlib import Path
from typing import Any

from cocon.config import merged
from cocon.config.keys_read import Document
from cocon.config.schema import Config, Recipe
from cocon.config.schema.extraction import DECODING
from cocon.datasets.identity import as_text, identity_of_table
from cocon.datasets.splits import ANY
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import CoConError, ConfigError
from cocon.files import weights
from cocon.files.hub import check_available, model_files
from cocon.registry.backends import backend_named
from cocon.registry.published_models import PINNED, PUBLISHED, is_student, published_model
from cocon.registry.views import VIEWS, view_named
from cocon.shards.writer import previous_shard
from cocon.training.source_code import extraction_code, extractor_code
from cocon.versions import STAGES, extraction_version
from cocon.workflow.backend_choice import uses_conda
from cocon.workflow.jobs import Job, as_json, changed_keys, chosen_keys, cli_options
from cocon.workflow.project import Project, split_of_suffix
from cocon.workflow.records.lists import said_by_shard
from cocon.workflow.records.rounds import has_kept_encoders
from cocon.workflow.stages.readings import reading_options, reading_settings

_SOURCE = {"videos", "lists", "archives", "from_archives"}
_RENDERED = {"train_subjects", "test_subjects", "validation_subjects", "takes", "frames", "size", "seed"}
_RENDERED |= {"truth_flow_every"}


def render(project: Project, dataset: str) -> Job:
    """Return the job that renders the videos of a demo."""
    section = project.config.datasets[dataset]
    file = str(project.lists.videos(dataset)[0].path)
    depends = {"version": STAGES["render"], "datasets": chosen_keys(section, _RENDERED)}
    options = cli_options(settings=changed_keys(section))
    return Job((f"{dataset}/rendered",), {}, depends, options, f"videos of {dataset}", file=file)


def render_pairs(project: Project, dataset: str) -> Job:
    """Return the job that renders a demo's videos with two persons in a frame."""
    section = project.config.datasets[dataset]
    table = project.paths.pairs(dataset)
    depends = {"version": STAGES["pairs"], "datasets": chosen_keys(section, {"seed"})}
    options = cli_options(settings=changed_keys(section), root=os.path.dirname(table))
    return Job((f"{dataset}/pairs",), {}, depends, options, f"pairs of {dataset}", file=table)


def rendered(project: Project, dataset: str, shard: str = "") -> list[str]:
    """Return the video files of a demo, or of one of its shards; none for other data sets."""
    if not project.config.datasets[dataset].rendered:
        return []
    shards = project.lists.shards(dataset)
    chosen = [shards[int(shard)]] if shard else shards
    return [str(video.path) for videos in chosen for video in videos]


def set_aside_faulty_demos(project: Project) -> None:
    """Set aside the demos whose videos cannot be listed.

    The rules list the videos of every demo, so a faulty one would otherwise stop all targets.
    """
    for name in list(project.config.datasets):
        try:
            if name in project.config.datasets:  # it may have been set aside with a demo that it needs
                rendered(project, name)
        except CoConError as error:
            project.config.set_aside(f"datasets.{name}", error)


def get(project: Project, dataset: str) -> Job:
    """Return the job that downloads and unpacks a public data set."""
    section = project.config.datasets[dataset]
    depends = {"version": STAGES["get"], "datasets": chosen_keys(section, _SOURCE)}
    path = project.paths.received(dataset)
    return project.job(path, f"videos of {dataset}", {}, depends, settings=changed_keys(section))


def index(project: Project, dataset: str, suffix: str = "") -> Job:
    """Return the job that writes the table of a data set's videos, or of one split's."""
    split = split_of_suffix(suffix)
    path = project.paths.manifest(dataset, suffix)
    job = _table(project, path, dataset, split, labels=split != ANY)
    if not suffix or os.path.exists(path):
        return job
    # A single split is evaluated from the table of all videos. Once there is a second one, its results
    # would follow no table, and so no later change, unless its own table is made.
    unknown = {"videos": {"rows": "unknown"}}
    return replace(job, file=project.paths.manifest(dataset), read_provenance=lambda: unknown)


def index_for_pretraining(project: Project, dataset: str, suffix: str = "") -> Job:
    """Return the job that writes the table of videos for pretraining.

    Labels only count if they choose the best epoch.
    """
    split = split_of_suffix(suffix)
    path = project.paths.training_videos(dataset, suffix)
    listing = project.lists.listing(dataset)
    differs = bool(split or listing.has_own_pretraining_list or listing.set_aside)
    job = _table(project, path, dataset, split, labels=False, for_pretraining=differs)
    if project.config.recipe_of(dataset).pretraining.reads_labels:
        job.depends["labels"] = project.lists.training_labels(dataset, split)
    # Beside kept encoders it may be many runs old, and would report the changes of all these.
    return replace(job, names_videos=not has_kept_encoders(project.config, dataset))


def _table(project: Project, path: str, dataset: str, split: str, *, labels: bool, **options: Any) -> Job:
    """Build a job that writes a table of videos, for one split or for all."""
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
    """Return the job that fetches a pretrained model into the cache."""
    section = project.config.recipe_of(dataset).extraction.published
    depends = {
        "version": STAGES["download"],
        "extraction": {PUBLISHED: chosen_keys(section, {"precision"})},
        **_model(source_of(project.config, dataset, view)),
    }
    path = project.paths.download(dataset, view)
    return project.job(path, f"download of {view}", {}, depends, settings=changed_keys(section))


def _model(source: str) -> dict[str, str]:
    """Identify a pretrained model; for a local folder, also by the checksum of its files."""
    is_folder = not published_model(source).repository and os.path.isdir(os.path.expanduser(source))
    return {"model": source, **({"weights": model_files(source).checksum} if is_folder else {})}


def announce_models(config: Config, jobs: Iterable[tuple[str, str, str]]) -> Iterator[str]:
    """Yield a line with the size and licence of every pretrained model that will be downloaded.

    ``jobs`` are the rule, data set and view of the jobs that are about to run.

    Raises:
        AssetError: a model that they need is neither cached nor reachable.
    """
    needed = {
        (source_of(config, dataset, view), rule)
        for rule, dataset, view in jobs
        if rule in ("download", "extract") and view_named(view).is_pretrained
    }
    if not config.container:  # it has its own packages, and may have another cache
        check_available(sorted({source for source, _ in needed}))
    for model in map(published_model, sorted(source for source, rule in needed if rule == "download")):
        size = f"{model.size / 1e6:,.0f} MB, " if model.size else ""
        yield f"pretrained model {model.title}: {size}licence: {model.licence}; downloaded once, then cached"


def source_of(config: Config, dataset: str, view: str) -> str:
    """Return the name or folder of the pretrained model behind a view.

    Raises:
        ConfigError: the data set has no such view.
    """
    sources = config.datasets[dataset].published_views
    if view not in sources:
        raise ConfigError(f"{dataset} has no view '{view}'", f"add it to datasets.{dataset}.published_models")
    return sources[view]


def extract(project: Project, dataset: str, shard: str, view: str = "") -> Job:
    """Return the job that extracts one shard of a view.

    Where mask and pose share a network, one job extracts both, and ``view`` may be empty.
    """
    views, depends, options = _of_all_shards(project, dataset, view)
    origin = view_named(views[0]).origin
    inputs = {"videos": rendered(project, dataset, shard)}
    if view and view_named(view).is_pretrained:
        inputs["model"] = [project.paths.download(dataset, view)]
    paths = [project.paths.among_results(dataset, name, shard) for name in views]
    pictures = project.lists.precomputed(dataset, views, project.lists.shards(dataset)[int(shard)])
    job = project.job(
        paths,
        f"{' and '.join(views)} of {dataset}",
        inputs,
        {**depends, **pictures, "videos": project.lists.members(dataset, int(shard), origin)},
        lambda: merged(*map(said_by_shard, paths)),
        remember=not project.config.shard_storage,  # with a bucket, the link would be a whole local copy
        **options,
    )
    recipe = project.config.recipe_of(dataset)
    code = extraction_code(
        {name: getattr(recipe.extraction, name).in_use() for name in views if name in VIEWS}
    )
    caches = [previous_shard(Path(path)) for path in paths]
    return replace(
        job,
        code=code | extractor_code({name: _modules_of(recipe, name) for name in views}),
        caches=caches,
        gone=project.lists.gone_from(dataset, int(shard), origin),
        names_videos=not takes_any_table(project.config.datasets[dataset]),
    )


def _modules_of(recipe: Recipe, view: str) -> list[str]:
    """Return the modules of ``view_extractors`` with which the code of a view begins."""
    if view_named(view).is_pretrained:
        return [f"view_extractors.published.{name}" for name in ("extractor", "video_extractor", "student")]
    backend = backend_named(view, backend_of(recipe, view))
    return [] if backend.part else [backend.path.partition(":")[0]]


@lru_cache
def _of_all_shards(project: Project, dataset: str, view: str) -> tuple[list[str], Document, dict[str, Any]]:
    """Return the views, recorded settings and options that all shards of a view share."""
    config = project.config
    recipe = project.config.recipe_of(dataset)
    depends: Document
    if view and view_named(view).is_pretrained:
        views = [view]
        depends = {"version": {view: 1}, **_model(source_of(config, dataset, view))}
    else:
        has_one_network = ("pose", "mask") in passes(recipe, config.views_of(dataset).of_video)
        is_alone = view and not (has_one_network and view in ("pose", "mask"))
        views = [view] if is_alone else ["mask", "pose"]
        depends = {"version": {name: extraction_version(name, backend_of(recipe, name)) for name in views}}
    depends["extraction"] = config.extraction_of(dataset).in_use(map(command, views))
    source = depends.get("model", "")
    if is_student(source):  # its shards hold frames, which no setting of the models changes
        del depends["extraction"][PUBLISHED]
    elif published_model(source).repository:  # only the kind of a pinned one is known before the download
        unread = "frames" if PINNED[view].video else "video"
        del depends["extraction"][PUBLISHED][unread]
    depends["extraction"] |= reading_settings(project, dataset, view_named(view).origin)
    return views, depends, extraction_options(project, dataset, views[-1])


def extraction_options(project: Project, dataset: str, view: str) -> dict[str, Any]:
    """Return the options of ``view-extractors`` for a view, but for its videos and its output."""
    config = project.config
    section = config.extraction_of(dataset)
    origin = view_named(view).origin
    return {
        **{key: getattr(section, key) or None for key in DECODING},
        **reading_options(project, dataset, origin),
        "max_failed_fraction": config.jobs.extract.max_failed_fraction,
        "device": device_of(project, dataset, view),
        "settings": settings_of_extraction(config, dataset, view),
        "second_video": origin or None,
    }


def device_of(project: Project, dataset: str, view: str) -> str:
    """Return the ``--device`` that extracts a view: ``cuda`` where a fallback to the CPU would take weeks."""
    config = project.config
    if config.device != "auto" or view_named(view).is_pretrained:
        return config.device
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    if backend.gpu != "auto":
        return config.device
    was_chosen_for_gpu = view in config.chosen_backends.get(config.original_of(dataset), {})
    return "cuda" if was_chosen_for_gpu else project.device_of(dataset)


def target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``extract_<dataset>``: the shards of all views."""
    views = [
        *project.config.views_of(dataset).encoded_in_training,
        *project.config.views_of(dataset).published,
    ]
    return project.paths.shards_read(dataset, views)


def listing(project: Project, dataset: str, shard: str, view: str = "") -> list[str]:
    """Return the options with which ``cocon index`` lists the videos that a shard of a view is made from."""
    origin = view_named(view).origin
    return cli_options(
        settings=changed_keys(project.config.datasets[dataset]),
        shard=shard,
        shards=project.config.shard_count(dataset),
        expect=as_text(project.lists.members(dataset, int(shard), origin)),
        second_video=origin or None,
    )


def score_shards(project: Project, dataset: str) -> Job:
    """Return the job that compares the extracted views of a demo with the ground truth."""
    return project.job(
        project.paths.scores_of_shards(dataset),
        f"scores of {dataset}",
        {"shards": project.paths.all_shards(dataset)},
        {"version": STAGES["scores"]},
        truth=project.paths.truth(dataset),
    )


def score_backends(project: Project, dataset: str) -> Job:
    """Return the job that compares every installed backend with the ground truth."""
    paths = project.paths
    pairs = project.paths.pairs(dataset)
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
    """Return the backend that infers a view, or "" for rgb, which is only decoded."""
    return str(getattr(getattr(recipe.extraction, command(view)), "backend", ""))


def weights_of(recipe: Recipe, view: str) -> set[str]:
    """Return the keys of :data:`cocon.files.weights.WEIGHTS` that a view's backend loads."""
    backend = backend_named(view, backend_of(recipe, view))
    options = dict(getattr(getattr(recipe.extraction, command(view)), backend.name, {}))
    return {name.format(**options) for name in backend.weights} & weights.WEIGHTS.keys()


def passes(recipe: Recipe, views: Sequence[str]) -> list[tuple[str, ...]]:
    """Group views by the job that extracts them; mask and pose share one if they share a network."""
    together = ("pose", "mask")
    pose, mask = (_network(recipe, view) if view in views else None for view in together)
    if pose is not None and pose == mask:  # the same network, with equal settings
        return [*((view,) for view in views if view not in together), together]
    return [(view,) for view in views]


def _network(recipe: Recipe, view: str) -> tuple[str, Any] | None:
    """Return the name and settings of a view's network, or None if no other view can share it."""
    entry = backend_named(view, backend_of(recipe, view))
    settings = getattr(getattr(recipe.extraction, view), entry.name, None)
    return (entry.network, getattr(settings, entry.network, settings)) if entry.network else None


def command(view: str) -> str:
    """Return the command of ``view-extractors`` for a view, which also names its section of settings."""
    return PUBLISHED if view_named(view).is_pretrained else view_named(view).like


def environment(config: Config, dataset: str, view: str = "pose") -> str | None:
    """Return the conda environment of a view's backend, or None if it needs none.

    The path is relative to the rules. The default view stands for the job that extracts mask and pose.
    """
    if not view_named(view).is_picture:
        return None
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    if not backend.environment or backend.name in config.interpreters:
        return None
    return backend.environment if backend.part else f"../envs/{backend.environment}.yml"


def python(config: Config, dataset: str, view: str = "pose", conda: bool = False) -> str:
    """Return the Python that extracts a view, quoted for a shell.

    An entry of ``interpreters`` comes first, then the backend's environment if ``conda`` is used. Otherwise
    it is the Python beside Snakemake, which is the first on the path.
    """
    backend = backend_of(config.recipe_of(dataset), view) if view_named(view).is_picture else ""
    if backend in config.interpreters:
        return shlex.quote(str(config.interpreters[backend]))
    conda = conda or uses_conda(config, dataset)
    # Activating an environment replaces conda's base where it stands on the path, behind our own folder.
    return '"$CONDA_PREFIX/bin/python"' if conda and environment(config, dataset, view) else "python"


def settings_of_extraction(config: Config, dataset: str, view: str) -> str:
    """Return the settings of a view's extraction as JSON."""
    section = getattr(config.recipe_of(dataset).extraction, command(view))
    model = {"model": source_of(config, dataset, view)} if view_named(view).is_pretrained else {}
    return as_json(changed_keys(section, section.idle) | model)
