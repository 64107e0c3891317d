"""Another version of Snakemake; tests/releases/test_projects.py uses former names with the real one."""

from copy import deepcopy
from types import SimpleNamespace

import pytest

from cocon.wiring.patches.rule_names import group_as_named, overwrite_as_named


@pytest.mark.parametrize(
    "attributes",
    [
        {},
        {"_rules": ["extract"]},
        {"_rules": {"extract": 1}, "resource_settings": SimpleNamespace()},
        {"_rules": {"extract": 1}, "resource_settings": SimpleNamespace(_parsed_overwrite_threads=None)},
        {"rules": [], "group_settings": SimpleNamespace()},
    ],
)
def test_a_snakemake_with_other_attributes_is_left_as_it_is(attributes: dict) -> None:
    workflow = SimpleNamespace(**deepcopy(attributes))
    overwrite_as_named(workflow, pytest.fail)
    group_as_named(workflow)
    assert vars(workflow) == attributes
