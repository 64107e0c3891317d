"""What was ever offered still works, by its name or by a former name."""

import hashlib
import json
from typing import Any

import pytest
import yaml

from cocon.compat.names import MODULES, typed_today
from cocon.config import PROGRAM, flat
from cocon.config.compat.defaults import FORMER, frozen_recipes
from cocon.config.compat.releases import number
from cocon.config.keys_read import RUNNING
from cocon.config.load import load_config
from cocon.versions import __version__
from cocon.wiring.patches.rule_names import rule_of
from tests.releases.surface import RECORDED, shipped_recipes, surface

ADVICE = "give it a line in cocon/compat/names.py or cocon/wiring/patches/rule_names.py, or offer it again"
#: values of jobs are chosen anew in each release: no result depends on them
_OF_JOBS = "jobs."


@pytest.fixture(scope="module")
def today() -> dict[str, dict[str, Any]]:
    return json.loads(json.dumps(surface()))


@pytest.fixture(scope="module")
def offered() -> dict[str, dict[str, Any]]:
    return json.loads(RECORDED.read_text())


def test_commands_and_options(offered: dict[str, Any], today: dict[str, Any]) -> None:
    gone = []
    for line, choices in offered["options"].items():
        program, *words = line.split()
        named = " ".join([program, *typed_today(words)[0]]) if program == "cocon" else line
        name = named.replace(" --protocol linear", "").replace(" --protocol retrieval", "")
        if name not in today["options"] or not set(choices or ()) <= set(
            today["options"][name] or choices or ()
        ):
            gone.append(line)
    assert gone == [], ADVICE


def test_keys(offered: dict[str, Any], today: dict[str, Any]) -> None:
    assert offered["keys"].keys() - today["keys"].keys() == set(), (
        "a key of released configurations is refused"
    )


def test_defaults(offered: dict[str, Any], today: dict[str, Any]) -> None:
    changed = {key for key, value in offered["keys"].items() if today["keys"].get(key, value) != value}
    kept = {f"recipes.*.{key}" for keys in FORMER.values() for key in keys}
    kept |= {f"recipes.*.pretraining.{key}" for key in RUNNING}  # their former place; they belong to jobs
    assert {key for key in changed - kept if not key.startswith(_OF_JOBS)} == set(), (
        "finished projects would compute again: add a line to FORMER of cocon/config/compat/defaults.py"
    )


def test_the_recipes_of_today_are_recorded() -> None:
    """Else a change of ours would count as the user's, and finished projects would compute again."""
    assert load_config(PROGRAM / "config.yaml").release == __version__
    today = {name: flat(recipe) for name, recipe in shipped_recipes().items()}
    assert frozen_recipes(__version__) == today, "run python -m tests.releases.surface"
    for file in ("config/paper.yaml", "config/improved.yaml", "config/miniature.yaml"):
        shipped = yaml.safe_load((PROGRAM / file).read_text())
        for name in shipped["recipes"]:
            assert frozen_recipes(shipped["release"])[name] == today[name], f"raise `release` in {file}"


@pytest.mark.parametrize(
    ("release", "checksum"),
    [
        ("0.1.0", "e02e12603a95"),
        ("0.2.0", "e02e12603a95"),
        ("0.3.0", "3ebc9c70d81b"),
        ("0.4.0", "6808e9378c87"),
        ("0.5.0", "f00cd6e8651c"),
        ("0.6.0", "ed88b3b85704"),
        ("0.7.0", "5cf2f0bac947"),
        ("0.8.0", "211162fee338"),
        ("0.9.0", "899fe2623540"),
        ("0.10.0", "7042a34abcdf"),
        ("0.11.0", "fa7c84c47f9c"),
        ("0.12.0", "0eefae746cc6"),
        ("0.13.0", "45333815d748"),
    ],
)
def test_released_recipes_never_change(release: str, checksum: str) -> None:
    """They are stored as differences, so an edit of one file would also change all later releases."""
    recipes = dict(frozen_recipes(release))
    if number(release) < number("0.13.0"):  # these releases have the same recipes of the paper
        paper = [recipes.pop(name) for name in sorted(recipes) if name.startswith(("r18_", "r34_"))]
        assert list(map(len, paper)) == [0, 4, 9, 13]
    text = json.dumps(recipes, sort_keys=True)
    assert hashlib.sha256(text.encode()).hexdigest().startswith(checksum)


def test_rules(offered: dict[str, Any], today: dict[str, Any]) -> None:
    assert [name for name in offered["rules"] if rule_of(name, today["rules"]) not in today["rules"]] == [], (
        ADVICE
    )


def test_documented_names_and_their_parameters(offered: dict[str, Any], today: dict[str, Any]) -> None:
    for name, parameters in offered["names"].items():
        module, _, attribute = name.rpartition(".")
        name = f"{MODULES.get(module, module)}.{attribute}"
        assert name in today["names"], ADVICE
        named = [parameter for parameter in parameters if parameter != "extra_data"]  # pydantic's **kwargs
        assert today["names"][name][: len(named)] == named, f"{name}: new parameters come last"


def test_additions_are_recorded(offered: dict[str, Any], today: dict[str, Any]) -> None:
    new = {kind: sorted(today[kind].keys() - offered[kind].keys()) for kind in today}
    assert not any(new.values()), f"python -m tests.releases.surface records {new}"
