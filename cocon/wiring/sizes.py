"""Says how much work a user's own data sets and ablations are. Public data sets have a longer notice."""

from collections import defaultdict
from dataclasses import replace
from functools import cache

from snakemake.logging import logger

from cocon.registry.rules import RunStage, rule_named
from cocon.text.terminal import printable
from cocon.text.words import counted
from cocon.wiring.machine import Machine
from cocon.wiring.plan import Plan
from cocon.workflow.project import Project
from cocon.workflow.stages.downloads import has_begun


def announce_sizes(project: Project, machine: Machine, plan: Plan) -> None:
    """Estimate an ablation, or else the first run of each own data set, and name overlong clips."""
    is_estimated = announce_ablation(project, machine, plan)
    config = project.config
    stages_by_dataset = defaultdict(set)
    for rule, dataset, _ in plan.jobs():
        stages_by_dataset[dataset].add(rule_named(rule).stage)
    for dataset, section in config.datasets.items():
        stages = stages_by_dataset[dataset]
        if not section.own or dataset in config.variants or RunStage.VIEWS not in stages:
            continue
        from cocon.planning.size import Size  # imports OpenCV, which other runs need not wait for

        size = Size(project, dataset)
        if not is_estimated and not has_begun(config, dataset):
            gpus = machine.gpus.of_run
            lines = [size.line(_verb_of(stages), machine.cores(), gpus), size.advice_on_recipe(gpus)]
            for line in filter(None, lines):
                logger.info(printable(line), extra={"decision": True})
        if warning := size.warning_of_long_clips():
            logger.warning(printable(warning))


def announce_ablation(project: Project, machine: Machine, plan: Plan) -> bool:
    """Add up the jobs of an ablation, each with the settings of its variant; return whether it trains."""
    jobs = plan.jobs_of_ablation()
    if not (trainings := sum(bool(rule_named(rule).trains) for rule, _ in jobs)):
        return False
    from cocon.planning import size, stages

    gpus = machine.gpus.of_run
    costs_of = cache(lambda dataset: replace(size.Size(project, dataset).plan(gpus), cores=machine.cores()))
    by_rule: dict[str, list[stages.PlannedJobs]] = defaultdict(list)
    for rule, wildcards in jobs:
        by_rule[rule] += costs_of(wildcards["dataset"]).of_job(rule, wildcards)
    expected = size.expectation(project, list(filter(None, by_rule.values())), machine.cores(), gpus)
    logger.info(f"this run has {counted(trainings, 'training')}; {expected}", extra={"decision": True})
    return True


def _verb_of(stages: set[str]) -> str:
    """Return the first word of the smallest target that goes through these stages."""
    if stages & {RunStage.ACCURACIES, RunStage.TIMELINES}:
        return "eval"
    return "pretrain" if RunStage.ENCODERS in stages else "extract"
