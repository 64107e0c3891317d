"""Recognises the rules that another workflow has renamed, and gives trials the resources of their rules."""

from collections.abc import Callable
from typing import Any

from cocon.registry.rules import rule_named
from cocon.wiring.patches import internal, optional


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
