"""The rules that a workflow renames when it uses ours as a module."""

from types import SimpleNamespace

from cocon.wiring.patches.rule_names import own_name


def test_a_renamed_rule_is_told_from_a_foreign_one_of_its_name() -> None:
    rule = SimpleNamespace(name="cocon_index_for_pretraining")
    rules = SimpleNamespace(index_for_pretraining=SimpleNamespace(rule=rule))
    assert own_name(rules, "cocon_extract") == "extract"
    assert own_name(rules, "extract") == ""
    assert own_name(rules, "results/a.csv") == "results/a.csv"
