"""Plans the check of a large mask or pose backend against MoveNet, before it extracts anything.

Our tests run these backends with random weights only, so each run tries the trained ones on a few frames:
see ``view-extractors check``. Only shards that are extracted anyway wait for the check, so that it never
repeats a finished one.
"""

from cocon.config.schema import Config
from cocon.registry.backends import backend_named
from cocon.workflow.jobs import changed_keys, cli_options
from cocon.workflow.project import Project
from cocon.workflow.stages.extraction import backend_of, device_of, extract, settings_of_extraction


def is_checked(config: Config, dataset: str, view: str) -> bool:
    """Return whether the backend of a view is compared with MoveNet before it extracts."""
    if not config.jobs.extract.check_backends or view not in ("mask", "pose"):
        return False
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    return bool(backend.environment) and not backend.part


def pending_checks(project: Project, dataset: str) -> dict[str, str]:
    """Return the marker file of the check for each view that a large backend has yet to extract."""
    config = project.config
    markers: dict[str, str] = {}
    for view in (*config.views_of(dataset).of_video, *config.views_of(dataset).extracted_for_others):
        if not is_checked(config, dataset, view):
            continue
        backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
        shards = (f"{number:05d}" for number in range(config.shard_count(dataset)))
        if any(needs_extraction(project, dataset, shard, view) for shard in shards):
            markers[view] = project.paths.backend_check(dataset, view, backend.name)
    return markers


def needs_extraction(project: Project, dataset: str, shard: str, view: str) -> bool:
    """Return whether a shard was never made, or was made from other videos or with other settings."""
    job = extract(project, dataset, shard, view)
    return bool(project.records.reasons(job)) or not project.records.settings(job)


def listing(config: Config, dataset: str) -> list[str]:
    """Return the options of ``cocon index`` that list the videos from which the frames are taken."""
    return cli_options(settings=changed_keys(config.datasets[dataset]))


def options(project: Project, dataset: str, view: str) -> list[str]:
    """Return the options of ``view-extractors check`` for a view of a data set."""
    return cli_options(
        settings=settings_of_extraction(project.config, dataset, view),
        device=device_of(project, dataset, view),
        required=project.config.datasets[dataset].published,  # their videos are known to show persons
    )
