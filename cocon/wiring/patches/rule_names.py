"""Lets former names of rules keep working, on the command line and in profiles.

Snakemake has no aliases, so this changes private attributes of it. With a version that lacks them, the
workflow still runs, but only today's names work.
"""

from collections import OrderedDict
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

from cocon.wiring.patches import internal

RULES = {
    "linear": "evaluate_features",
    "retrieval": "evaluate_features",
    "ensemble_scores": "ensemble",
    "ensemble_retrieval": "ensemble",
    "render_*": "render",
    "score_shards_*": "score_shards",
    "initialise_*": "initialise",
    "pretrain_stage2_*": "pretrain_stage2",
}
"""An asterisk stands for names of data sets or views."""


def rule_of(name: str, rules: Collection[str]) -> str:
    """Return today's name for a former name of a rule, and any other name unchanged."""
    if name in rules:
        return name
    for former, today in RULES.items():
        if name == former or (former.endswith("*") and name.startswith(former[:-1])):
            return today
    return name


class Rules(OrderedDict[str, Any]):
    """A dictionary of rules that also finds former names, for targets, ``--forcerun`` and ``--until``.

    Args:
        rules: the rules by today's names.
        warn: gets a line for each former name that is used.
    """

    def __init__(self, rules: dict[str, Any], warn: Callable[[str], object]) -> None:
        super().__init__(rules)
        self._warn = warn

    def __contains__(self, name: object) -> bool:
        return super().__contains__(name) or rule_of(str(name), tuple(self)) != name

    def __missing__(self, name: str) -> Any:
        today = rule_of(name, tuple(self))
        if today == name:
            raise KeyError(name)
        self._warn(f"the rule {name} is called {today}")
        return self[today]


def overwrite_as_named(workflow: Any, warn: Callable[[str], object]) -> None:
    """Accept former names of rules on the command line, in ``set-threads`` and ``set-resources``.

    Args:
        workflow: Snakemake's workflow, with all rules.
        warn: gets a line for each former name that is used.
    """
    if type(getattr(workflow, "_rules", None)) not in (dict, OrderedDict, Rules):
        return
    with suppress(AttributeError, TypeError):
        rules = workflow._rules = Rules(workflow._rules, warn)
        settings = workflow.resource_settings
        for name, threads in settings._parsed_overwrite_threads.items():
            if name not in tuple(rules) and name in rules:
                rules[name].resources["_cores"] = threads
        for name, resources in settings._parsed_overwrite_resources.items():
            if name not in tuple(rules) and name in rules:
                rules[name].resources.update(resources)


def overwrite_trials(workflow: Any) -> None:
    """Give the rules of a trial the partition, GPU and so on that a profile sets for the rules they try."""
    settings = workflow.resource_settings
    threads = internal(settings, "_parsed_overwrite_threads")
    resources = internal(settings, "_parsed_overwrite_resources")
    for rule in workflow.rules:
        tried = "extract" if rule.name == "check_backend" else rule.name.removeprefix("try_")
        if tried in threads and rule.name not in threads:
            rule.resources["_cores"] = threads[tried]
        if tried in resources and rule.name not in resources:
            rule.resources.update(resources[tried])


def group_as_named(workflow: Any) -> None:
    """Accept former names of rules in ``groups``, which Snakemake reads after the Snakefile."""
    with suppress(AttributeError, TypeError):
        settings = workflow.group_settings
        rules = [rule.name for rule in workflow.rules]
        given = settings.overwrite_groups
        if groups := {rule_of(name, rules): group for name, group in given.items() if name not in rules}:
            settings.overwrite_groups = {**groups, **given}
