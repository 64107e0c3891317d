"""Lets former names of rules keep working, and recognises the rules that another workflow has renamed."""

from collections import OrderedDict
from collections.abc import Callable, Collection
from typing import Any

from cocon.registry.rules import rule_named
from cocon.wiring.patches import internal, optional, replace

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


def own_name(rules: Any, name: str) -> str:
    """Undo the renaming of a rule by a workflow that says ``use rule * from cocon as cocon_*``.

    Args:
        rules: the Snakefile's ``rules``.
        name: a rule or a target of the run.

    Returns:
        The name in our Snakefile, or "" for a foreign rule beside renamed ones. A path is unchanged.
    """
    prefix = suffix = ""
    with optional():
        example = internal(rules, "index_for_pretraining.rule.name")
        prefix, _, suffix = example.partition("index_for_pretraining")
    if "/" in name:
        return name
    is_ours = name.startswith(prefix) and name.endswith(suffix)
    return name.removeprefix(prefix).removesuffix(suffix) if is_ours else ""


def overwrite_as_named(workflow: Any, warn: Callable[[str], object]) -> None:
    """Accept former names of rules on the command line, in ``set-threads`` and ``set-resources``.

    ``warn`` gets a line for each former name that is used.
    """
    rules = Rules({rule.name: rule for rule in workflow.rules}, warn)
    with optional():
        if isinstance(internal(workflow, "_rules"), dict):
            replace(workflow, "_rules", rules)
    for name, key, value in _overwritten_resources(workflow):
        if name not in tuple(rules) and name in rules:
            rules[name].resources[key] = value


def overwrite_trials(workflow: Any, own_name_of: Callable[[str], str]) -> None:
    """Give the rules of a trial the partition, GPU and so on that a profile sets for the rules they try."""
    overwritten = _overwritten_resources(workflow)
    for rule in workflow.rules:
        tried = rule_named(own_name_of(rule.name)).stands_for
        own_keys = {key for name, key, _ in overwritten if name == rule.name}
        for name, key, value in overwritten:
            if tried and own_name_of(name) == tried and key not in own_keys:
                rule.resources[key] = value


def _overwritten_resources(workflow: Any) -> list[tuple[str, str, Any]]:
    """Return the rule's name, the resource and the value of all ``set-threads`` and ``set-resources``."""
    settings = workflow.resource_settings
    entries = [(name, "_cores", _for_rule(threads)) for name, threads in settings.overwrite_threads.items()]
    for name, resources in settings.overwrite_resources.items():
        entries += [(name, key, _for_rule(value)) for key, value in resources.items()]
    return entries


def _for_rule(resource: Any) -> Any:
    """Unwrap a resource of the command line, in the versions of Snakemake that pair it with its text."""
    return resource.value if hasattr(resource, "orig_arg") else resource


def group_as_named(workflow: Any) -> None:
    """Accept former names of rules in ``groups``, which Snakemake reads after the Snakefile."""
    settings = workflow.group_settings
    if settings is None:  # no job will run
        return
    rules = [rule.name for rule in workflow.rules]
    given = settings.overwrite_groups
    if groups := {rule_of(name, rules): group for name, group in given.items() if name not in rules}:
        settings.overwrite_groups = {**groups, **given}
