"""Inputs and arguments of rules that depend on the command line, and not only on the configuration."""

import os
from functools import cache
from pathlib import Path

from cocon.datasets.public.get import is_lacking
from cocon.registry.pretrainings import PRESETS, STAGE2_FOLDER
from cocon.registry.views import MOVEMENT
from cocon.wiring.session import Session
from cocon.workflow.stages import evaluation, extraction, form_jobs, one_pass
from cocon.workflow.stages.training_data import is_newer


def lost_videos(session: Session, dataset: str) -> list[str]:
    """Return the input that repeats a download, if its receipt exists but its videos are gone."""
    if not session.workflow.is_main_process or not os.path.exists(session.project.paths.received(dataset)):
        return []
    return session.reruns.marker() if is_lacking(session.config.datasets[dataset]) else []


def damaged_encoder(session: Session, dataset: str, run: str, pretraining: str, view: str) -> list[str]:
    """Return the input that copies an encoder of stage 2 again, if its copy is damaged or missing."""
    copy = f"{session.project.paths.run(dataset, run)}pretrain/{pretraining}/{view}.safetensors"
    if not session.workflow.touch and not Path(copy).with_name(STAGE2_FOLDER).exists():
        return []  # that would take a training
    return session.repairs.marker(dataset, [copy], is_cheap=True)


@cache
def _passes(session: Session, dataset: str) -> dict[str, one_pass.Pass]:
    """Return the passes over several views by shard. There are only any on one machine."""
    asked = session.workflow.dag_settings
    is_asked_for = "extract_in_one_pass" in {session.own_name(str(name)) for name in asked.until}
    if (
        (session.request.is_partial and not is_asked_for)
        or asked.allowed_rules
        or session.machine.is_cluster()
    ):
        return {}
    cores = session.workflow.resource_settings.cores or 1
    views = _needed_views(session, dataset)
    return one_pass.plan_passes(session.project, session.machine.gpus, dataset, views, cores)


def _needed_views(session: Session, dataset: str) -> list[str]:
    """Return the views of a data set that the targets are sure to read, if only to pretrain on them."""
    config = session.config
    needed: set[str] = set()
    for goal in session.request.goals:
        if goal.verb in ("extract", "eval", "model") and config.owner_of_shards(goal.dataset) == dataset:
            needed.update(config.views_of(goal.dataset).of_video, config.views_of(goal.dataset).published)
        source = goal.pretrained_on(config)
        trains_all_views = PRESETS.keys() & goal.pretrainings and not config.datasets[source].encoders
        if trains_all_views and config.owner_of_shards(source) == dataset:
            needed.update(config.views_of(source).of_video)
    return [
        view
        for view in (*config.views_of(dataset).of_video, *config.views_of(dataset).published)
        if view in needed
    ]


def after_one_pass(session: Session, dataset: str, shard: str, view: str = "pose") -> list[str]:
    """Return the input by which the extraction of a view waits for the pass over all views, if any."""
    its_pass = _passes(session, dataset).get(shard)
    if its_pass is None or view not in its_pass.views:
        return []
    return [session.project.paths.one_pass(dataset, its_pass.shards[0])]


def one_pass_models(session: Session, dataset: str, shard: str) -> list[str]:
    """Return the receipts of the pretrained models that the pass over all views of a shard needs."""
    views = session.config.views_of(dataset).published.keys() & _passes(session, dataset)[shard].views
    return [session.project.paths.download(dataset, view) for view in sorted(views)]


def one_pass_listing(session: Session, dataset: str, shard: str) -> str:
    """Return the shell command that lists the videos of the pass over all views of a shard."""
    return one_pass.listing_command(session.project, dataset, _passes(session, dataset)[shard].shards)


def one_pass_arguments(session: Session, dataset: str, shard: str) -> list[str]:
    """Return the arguments of ``view-extractors`` for the pass over all views of a shard."""
    return one_pass.arguments(session.project, dataset, _passes(session, dataset)[shard])


def one_pass_threads(session: Session, dataset: str) -> int:
    """Return enough threads for a pass that a data set with few shards keeps all cores busy."""
    cores: int = session.workflow.resource_settings.cores or 1
    return max(session.config.jobs.extract.threads_with(0), cores // session.config.shard_count(dataset))


def one_pass_mb(session: Session, dataset: str, shard: str) -> int:
    """Return the memory of the pass over all views of a shard."""
    return session.machine.needs.pass_mb(dataset, _passes(session, dataset)[shard].views)


def after_mobilenet_pass(session: Session, dataset: str, run: str, pretraining: str, view: str) -> list[str]:
    """Return the input by which a view of MobileNet waits for the job that fills its feature cache.

    It waits only if both jobs are needed anyway, so that this input adds no job to the plan. On a cluster,
    they run side by side.
    """
    if (
        view not in evaluation.COMPUTED_WITH_MOVEMENT
        or not session.config.views_of(dataset).teacher_of_student
    ):
        return []
    if (
        session.request.is_partial
        or session.workflow.dag_settings.allowed_rules
        or session.machine.is_cluster()
    ):
        return []
    if not any(goal.dataset == dataset and goal.verb in ("eval", "model") for goal in session.request.goals):
        return []
    paths = session.project.paths
    movement = paths.features(dataset, run, pretraining, MOVEMENT)
    if os.path.exists(movement) or os.path.exists(paths.features(dataset, run, pretraining, view)):
        return []
    return [movement]


def summary_of_base(session: Session, dataset: str) -> list[str]:
    """Return the input by which a summary follows that of the data set under ``based_on``.

    It waits for that summary only if the run makes it anyway. Otherwise it is repeated if that one is newer.
    """
    base = session.config.datasets[dataset].based_on
    if not base or not session.workflow.is_main_process:
        return []
    paths = session.project.paths
    if any(goal.dataset == base and goal.verb == "eval" for goal in session.request.goals):
        return [paths.summary(base)]
    if not is_newer(session.project, paths.summary(base), paths.summary(dataset)):
        return []
    session.reruns.say_once(f"summary of {dataset}: that of {base}, which it is compared with, is newer")
    return session.reruns.marker_of_change(form_jobs.summary(session.project, dataset))


def only_if_one_network(session: Session, dataset: str) -> list[str]:
    """Return an input that nothing makes if mask and pose share no network, so that ``extract`` makes them.

    The wildcard constraint of ``extract_persons`` is fixed before a new project's backends are chosen.
    """
    config = session.config
    if ("pose", "mask") in extraction.passes(config.recipe_of(dataset), config.views_of(dataset).of_video):
        return []
    return [f"{session.project.paths.dataset(dataset)}/.no_shared_network"]
