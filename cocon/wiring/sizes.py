"""Says how much work a user's own data sets and ablations are. Public data sets have a longer notice."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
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


def estimates(project: Project, machine: Machine, plan: Plan, *, is_dry_run: bool) -> list[str]:
    """Return lines on an ablation, or else on the first run of each own data set; warn of overlong clips.

    A dry run also estimates later runs, and the downloads.
    """
    lines = list(estimate_of_ablation(project, machine, plan))
    is_estimated = bool(lines)
    config = project.config
    stages_by_dataset = defaultdict(set)
    for rule, dataset, _ in plan.jobs():
        stages_by_dataset[dataset].add(rule_named(rule).stage)
    for dataset, section in config.datasets.items():
        stages = stages_by_dataset[dataset]
        extracts = RunStage.VIEWS in stages
        if not section.own or dataset in config.variants or not (extracts or (stages and is_dry_run)):
            continue
        from cocon.planning import notice  # these import OpenCV, which other runs need not wait for
        from cocon.planning.size import Size

        size = Size(project, dataset)
        if is_dry_run:  # a real run names each model, with its licence
            weights = {"weights": sum(notice.missing_weights(config, [dataset]).values())}
            missing = notice.itemised(notice.missing_models(config, [dataset]) | weights) if extracts else ""
            lines.append(f"download, once, into the cache: {missing or 'no pretrained model'}")
        if not is_estimated and not has_begun(config, dataset):
            gpus = machine.gpus.of_run
            lines += [size.line(_verb_of(stages), machine.cores(), gpus), size.advice_on_recipe(gpus)]
        elif not is_estimated and is_dry_run:
            reuse = ", or less if stored views are reused" if extracts else ""
            jobs = [job for job in plan.jobs_with_wildcards() if job[1].get("dataset") == dataset]
            lines.append(f"{dataset}: {_expectation(project, machine, jobs)}{reuse}")
        if extracts and (warning := size.warning_of_long_clips()):
            logger.warning(printable(warning))
    return list(filter(None, lines))


def estimate_of_ablation(project: Project, machine: Machine, plan: Plan) -> Iterator[str]:
    """Yield a line on the jobs of an ablation, if it trains."""
    jobs = plan.jobs_with_wildcards() if plan.is_ablation else []
    if trainings := sum(bool(rule_named(rule).trains) for rule, _ in jobs):
        yield f"this run has {counted(trainings, 'training')}; {_expectation(project, machine, jobs)}"


def _expectation(project: Project, machine: Machine, jobs: Sequence[tuple[str, Mapping[str, str]]]) -> str:
    """Add up some jobs, given by rule and wildcards, each with the settings of its variant."""
    from cocon.planning import size, stages

    gpus = machine.gpus.of_run
    costs_of = cache(lambda dataset: replace(size.Size(project, dataset).plan(gpus), cores=machine.cores()))
    by_rule: dict[str, list[stages.PlannedJobs]] = defaultdict(list)
    for rule, wildcards in jobs:
        by_rule[rule] += costs_of(wildcards["dataset"]).of_job(rule, wildcards)
    return size.expectation(project, list(filter(None, by_rule.values())), machine.cores(), gpus)


def _verb_of(stages: set[str]) -> str:
    """Return the first word of the smallest target that goes through these stages."""
    if stages & {RunStage.FINETUNING, RunStage.ACCURACIES, RunStage.TIMELINES}:
        return "eval"
    return "pretrain" if stages & {RunStage.STAGE1, RunStage.STAGE2, RunStage.ENCODERS} else "extract"
