"""Gets the weights and checks the packages that jobs need, before the first of them starts.

This happens where Snakemake runs, because the other nodes of a cluster may have no network.
"""

from collections.abc import Iterable, Sequence
from importlib.util import find_spec

from cocon.config.schema import Config, Hmdb51Dataset, MmposeParameters
from cocon.config.under_snakemake import configfile_option
from cocon.errors import AssetError, ConfigError
from cocon.files import assets, weights
from cocon.files.hub import model_files
from cocon.installation import missing_package
from cocon.registry.backends import BACKENDS, backend_named
from cocon.registry.published_models import is_student
from cocon.registry.rules import rule_named
from cocon.registry.views import MOBILENET
from cocon.student.runtime import untaught_file
from cocon.workflow.checks.backend_check import is_checked
from cocon.workflow.stages.extraction import backend_of, weights_of
from cocon.workflow.stages.wildcards import rendering


def extracted_views(jobs: Iterable[tuple[str, str, str]]) -> list[tuple[str, str]]:
    """Return the data sets and views that backends extract, given the rule, data set and view of jobs."""
    pairs = set()
    for rule, dataset, view in jobs:
        if not rule_named(rule).uses_backend:
            continue
        if not view:
            pairs |= {(dataset, "mask"), (dataset, "pose")}
        elif view in BACKENDS:
            pairs.add((dataset, view))
    return sorted(pairs)


def refuse_learned_videos(config: Config, views: Iterable[tuple[str, str]]) -> None:
    """Refuse to extract a view with a network that has learned the data set's videos.

    ``views`` are pairs of a data set and a view.

    Raises:
        ConfigError: the poses of HMDB51 would come from such a network.
    """
    for dataset, view in views:
        section = config.datasets[dataset]
        pose = config.recipe_of(dataset).extraction.pose
        if view != "pose" or pose.backend != "mmpose" or not isinstance(section, Hmdb51Dataset):
            continue
        if pose.mmpose.has_learned_hmdb51:
            raise ConfigError(
                f"{dataset} would take its poses from {pose.mmpose.model}, which has learned from some of "
                "its videos",
                f"set recipes.{section.recipe}.extraction.pose.mmpose.model to {MmposeParameters().model}; "
                "the other datasets of this recipe then get their poses from it too",
            )


def fetch_weights(config: Config, views: Sequence[tuple[str, str]]) -> None:
    """Download the weights of some views' backends, and those of MoveNet if it checks one of them.

    ``views`` are pairs of a data set and a view.

    Raises:
        AssetError: they are neither cached nor reachable.
    """
    for dataset, view in views:
        recipe = config.recipe_of(dataset)
        backend = backend_named(view, backend_of(recipe, view))
        try:
            for name in sorted(weights_of(recipe, view)):
                weights.fetch(name)
            for name in backend.assets:
                assets.fetch(name)
            if is_checked(config, dataset, view):
                assets.fetch("movenet")
        except AssetError as error:
            subject = "mask and pose"
            if view not in ("mask", "pose"):
                subject = view
                way_out = "choose another backend"
            elif backend.environment and config.datasets[dataset].published:
                way_out = f"add `{configfile_option('light_backends.yaml')}` to use the light backends"
            else:
                way_out = "add `--config 'views=[rgb,flow]'` to run without these views"
            raise AssetError(
                f"the weights for {subject} are not in the cache and cannot be downloaded ({error.message})",
                f"{way_out}; or {error.hint}",
            ) from error


def fetch_other_files(config: Config, jobs: Sequence[tuple[str, str, str]]) -> None:
    """Download the demo's body model, the initial weights of encoders and MobileNet, if a job reads them."""
    renderers = {
        name + suffix for name in ("render", "render_pairs") for suffix in rendering(config).values()
    }
    for rule, dataset, view in jobs:
        if rule in renderers:
            assets.fetch("makehuman")
        elif rule_named(rule).initialises:
            network = config.recipe_of(dataset).network.of(view)
            if network.weights != "random":
                weights.fetch(network.encoder)
    _fetch_student(config, jobs)


def _fetch_student(config: Config, jobs: Sequence[tuple[str, str, str]]) -> None:
    """Get MobileNet for the jobs that read its shards, which may have been extracted on another machine."""
    downloading = {dataset for rule, dataset, view in jobs if (rule, view) == ("download", MOBILENET)}
    rules = {
        rule
        for rule, dataset, view in jobs
        if _runs_student(config, rule, dataset, view) and config.owner_of_shards(dataset) not in downloading
    }
    try:
        if rules:
            untaught_file()
        if "teach" in rules:  # it converts the weights again, together with its head
            model_files(MOBILENET)
    except ModuleNotFoundError as error:
        raise missing_package(error) or error from None


def _runs_student(config: Config, rule: str, dataset: str, view: str) -> bool:
    """Return whether a job needs MobileNet from the cache. A taught one is among the results."""
    if rule == "model":
        is_read = (
            config.datasets[dataset].model_may_use(MOBILENET)
            and not config.views_of(dataset).teacher_of_student
        )
    else:
        is_read = rule == "teach" or (rule in ("features", "instants") and view == MOBILENET)
    return is_read and is_student(config.views_of(dataset).published.get(MOBILENET, ""))


def check_installed(config: Config, dataset: str, view: str) -> None:
    """Check that the backend of a view can run without conda.

    Raises:
        ConfigError: it needs an environment of its own.
    """
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    if backend.advice and backend.name not in config.interpreters and not find_spec(backend.package):
        raise ConfigError(
            f"the backend {backend.name}, for {view} of {dataset}, is not installed",
            "add `--sdm conda`, which creates its environment; or name its Python under `interpreters`",
        )
