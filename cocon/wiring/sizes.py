"""Says how large a user's own data sets are, before their extraction. Public ones have a longer notice."""

from collections import defaultdict
from collections.abc import Iterable

from snakemake.logging import logger

from cocon.registry.rules import RunStage, rule_named
from cocon.text.terminal import printable
from cocon.wiring.machine import Machine
from cocon.workflow.project import Project
from cocon.workflow.stages.downloads import has_begun


def announce_sizes(project: Project, machine: Machine, jobs: Iterable[tuple[str, str, str]]) -> None:
    """Estimate the first run of each own data set, and name overlong clips whenever it is extracted.

    ``jobs`` are the rule, data set and view of the planned jobs.
    """
    config = project.config
    stages_by_dataset = defaultdict(set)
    for rule, dataset, _ in jobs:
        stages_by_dataset[dataset].add(rule_named(rule).stage)
    for dataset, section in config.datasets.items():
        stages = stages_by_dataset[dataset]
        if not section.own or dataset in config.variants or RunStage.VIEWS not in stages:
            continue
        from cocon.planning.size import Size  # imports OpenCV, which other runs need not wait for

        size = Size(project, dataset)
        if not has_begun(config, dataset):
            gpus = machine.gpus.of_run
            lines = [size.line(_verb_of(stages), machine.cores(), gpus), size.advice_on_recipe(gpus)]
            for line in filter(None, lines):
                logger.info(printable(line), extra={"decision": True})
        if warning := size.warning_of_long_clips():
            logger.warning(printable(warning))


def _verb_of(stages: set[str]) -> str:
    """Return the first word of the smallest target that goes through these stages."""
    if stages & {RunStage.ACCURACIES, RunStage.TIMELINES}:
        return "eval"
    return "pretrain" if RunStage.ENCODERS in stages else "extract"
