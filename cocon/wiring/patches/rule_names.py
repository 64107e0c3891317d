"""Former names of the workflow's rules, on the command line and in profiles.

Snakemake has no aliases, so this changes private attributes of it. A version that has other ones knows
today's names alone, and runs all the same.
"""

from collections import OrderedDict
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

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
    """The rule that a name means today; the name itself if it is one, or was none."""
    if name in rules:
        return name
    for former, today in RULES.items():
        if name == former or (former.endswith("*") and name.startswith(former[:-1])):
            return today
    return name


class Rules(OrderedDict[str, Any]):
    """The rules of a workflow by name, which former names find as well: for targets, ``--forcerun`` and
    ``--until``.

    Args:
        rules: by today's names.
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
    """Let former names of rules have their effect: ``set-threads`` and ``set-resources`` of profiles, and
    what names rules on the command line.

    Args:
        workflow: Snakemake's, with all rules.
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


def group_as_named(workflow: Any) -> None:
    """The same for the ``groups`` of profiles, which Snakemake reads later than the rules."""
    with suppress(AttributeError, TypeError):
        settings, rules = workflow.group_settings, [rule.name for rule in workflow.rules]
        given = settings.overwrite_groups
        if groups := {rule_of(name, rules): group for name, group in given.items() if name not in rules}:
            settings.overwrite_groups = {**groups, **given}
