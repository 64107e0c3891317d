"""The table of rules agrees with the files of the rules."""

import re

from cocon.registry.rules import RULES, rule_named
from tests.conftest import RULE_FILES


def rules_with_a_command() -> dict[str, str]:
    """The text of each rule that runs something, by its name."""
    texts = {}
    for path in RULE_FILES:
        for block in re.split(r"(?m)^ *(?:rule|checkpoint)\b", path.read_text())[1:]:
            name = re.match(r" (\w+):|:\s+name:\s+f\"([\w{}]+)", block)
            if name and re.search(r"^ +shell:", block, re.M):
                for stage in ("pretrain_stage1", "pretrain_stage2"):
                    texts[(name[1] or name[2]).format(stage=stage, suffix="")] = block
    return texts


def test_every_rule_has_an_entry_and_every_entry_a_rule() -> None:
    names = rules_with_a_command().keys()
    assert [name for name in names if not rule_named(name).stage] == []
    assert RULES.keys() <= names


def test_entries_say_what_their_rules_do() -> None:
    for name, text in rules_with_a_command().items():
        assert rule_named(name).uses_backend == ("conda:" in text), name
        assert bool(rule_named(name).trains) == ("cocon launch" in text), name


def test_a_target_is_no_rule_with_a_similar_name() -> None:
    assert not any(rule_named("extract_hmdb51"))
    assert not any(rule_named("pretrain_stages"))
