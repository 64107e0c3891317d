"""Lets the extraction wait for the trial and the checks of backends, as far as the command line needs them.

Only the main process knows the targets. In the jobs of a cluster, these functions return no inputs.
"""

from functools import cache

from cocon.wiring.session import Session
from cocon.workflow.checks import backend_check, trial
from cocon.workflow.jobs import cli_options


def before_extraction(session: Session, dataset: str, shard: str, view: str = "pose") -> list[str]:
    """Return the inputs by which the extraction of a shard waits.

    All views wait, because a run keeps going after a failure, and would extract and train the others for
    days. If the targets are files, which may not need mask and pose, a view waits only for its own check.
    """
    awaited = before_all_views(session, dataset)
    if not awaited or not backend_check.needs_extraction(session.project, dataset, shard, view):
        return []
    if not session.request.goals and any("/" in target for target in session.request.targets):
        checks = _pending_checks(session, dataset)
        return [checks[view]] if view in checks else []
    return awaited


@cache
def before_all_views(session: Session, dataset: str) -> list[str]:
    """Return the checks of a data set's backends, and the trials of all targets that read it."""
    files = list(_pending_checks(session, dataset).values())
    if (
        _may_add_jobs(session)
        and _planned_rules(session)
        and trial.long_extractions(session.project, dataset)
    ):
        readers = {goal.dataset for goal in session.request.goals if dataset in goal.datasets(session.config)}
        files += [trial.summary_file(session.project, reader) for reader in sorted(readers)]
    return files


def samples(session: Session, dataset: str) -> list[str]:
    """Return the inputs by which the trial of a training waits for its frames."""
    return trial.samples(session.project, dataset) if _may_add_jobs(session) else []


def speeds(session: Session, dataset: str) -> list[str]:
    """Return the outputs of all jobs that try the targets of a data set."""
    files = []
    for goal in _goals(session, dataset):
        by_rule = trial.speeds_files(session.project, goal)
        files += [file for rule in _planned_rules(session) for file in by_rule[rule]]
    return list(dict.fromkeys(files))


def checks(session: Session, dataset: str) -> list[str]:
    """Return the checks of the backends of all data sets that the targets of one data set read."""
    names = {name for goal in _goals(session, dataset) for name in goal.datasets(session.config)}
    return [file for name in sorted(names) for file in _pending_checks(session, name).values()]


def estimate_options(session: Session, dataset: str) -> list[str]:
    """Return the options of ``cocon trial estimate``."""
    verbs = {goal.verb for goal in session.request.goals if goal.dataset == dataset}
    verb = "eval"
    if verbs == {"extract"}:
        verb = "extract"
    elif verbs and verbs <= {"extract", "pretrain", "export"}:
        verb = "pretrain"
    return cli_options(
        target=f"{verb}_{dataset}",
        settings=trial.settings_for_estimate(session.config, dataset),
        cpus=session.machine.cores(),
        gpus=session.machine.gpus.of_run,
    )


def _goals(session: Session, dataset: str) -> list[trial.Goal]:
    """Return the goals of a data set, once their videos are there. Alone, its trial tries the evaluation."""
    goals = [goal for goal in session.request.goals if goal.dataset == dataset]
    goals = goals or trial.goals_of(session.config, [f"eval_{dataset}"])
    for goal in goals:
        session.downloads.wait(goal.verb, goal.dataset)
    return goals


def _planned_rules(session: Session) -> tuple[str, ...]:
    """Return the rules of a trial that ``--until`` and ``--omit-from`` leave in the run."""
    asked = session.workflow.dag_settings
    count = len(trial.TRIED_RULES)
    until = {session.own_name(str(name)).removesuffix("_persons") for name in asked.until}
    if until and until <= set(trial.TRIED_RULES):
        count = 1 + max(map(trial.TRIED_RULES.index, until))
    omitted = [
        trial.TRIED_RULES.index(name)
        for name in map(session.own_name, asked.omit_from)
        if name in trial.TRIED_RULES
    ]
    return trial.TRIED_RULES[: min([count, *omitted])]


@cache
def _pending_checks(session: Session, dataset: str) -> dict[str, str]:
    return backend_check.pending_checks(session.project, dataset) if _may_add_jobs(session) else {}


def _may_add_jobs(session: Session) -> bool:
    workflow = session.workflow
    return workflow.is_main_process and not workflow.touch and not workflow.dag_settings.allowed_rules
