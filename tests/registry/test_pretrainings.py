"""One table of pretrainings: an entry is all that a new one needs."""

import subprocess
import sys
from typing import get_args

import pytest

from cocon.config.schema import Ablation, Evaluation, Loss
from cocon.registry.pretrainings import (
    PRESETS,
    PRETRAININGS,
    RANDOM,
    TERMS,
    keys_read,
    start_of,
)


def test_terms_are_made_of_keys_of_the_loss() -> None:
    loss = Loss.model_fields
    for name, term in TERMS.items():
        assert not term.kinds or tuple(term.kinds) == get_args(loss[name].annotation)
    assert {
        term for preset in PRESETS.values() for term in preset.terms + preset.optional_terms
    } == TERMS.keys()
    every = {key for preset in PRESETS for key in keys_read(preset, Loss().model_dump())}
    assert every == loss.keys(), "a key that no preset reads"


@pytest.mark.parametrize(("reads", "key"), [(("queue",), "nearest"), (("queue", "nearest", "new"), "new")])
def test_a_key_that_only_one_of_the_two_tables_has_is_an_error(reads: tuple[str, ...], key: str) -> None:
    """It would never reach a training."""
    code = f"""
from dataclasses import replace
from cocon.registry.pretrainings import TERMS
TERMS["coclr"] = replace(TERMS["coclr"], reads={reads})
import cocon.config.schema
"""
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert result.returncode == 1
    assert f"differ: {key}; a term lists what it depends on" in result.stderr.splitlines()[-1]


@pytest.mark.parametrize("name", PRESETS)
def test_presets_are_whole(name: str) -> None:
    preset = PRESETS[name]
    assert preset.title
    assert preset.source
    assert "\n" not in preset.description
    Loss.model_validate(dict(preset.fixed))
    assert start_of(name) == ("stage1" if preset.predicts else RANDOM), "stage 1 is L_cpc"


def test_the_schema_accepts_every_pretraining_and_finished_ablations_get_no_further_one() -> None:
    released = "random cpc cpc_sync cpc_sim cocon cmc nce cmc_sync cocon_nce coclr"
    assert list(Ablation(dataset="x").pretrainings) == released.split()
    assert Evaluation(pretrainings=tuple(PRETRAININGS)).pretrainings == tuple(PRETRAININGS)


def test_a_new_preset_is_one_entry() -> None:
    """The entry is added before anything else is imported; tests/plugins trains and reports one."""
    code = """
from cocon.registry import pretrainings as table
fixed = {"cooperation": 3.0}
terms = ("cpc", "cmc", "sync")
mine = table.PretrainingMethod("Mine", "the one that is mine", "me", terms=terms, fixed=fixed)
table.PRETRAININGS["mine"] = table.PRESETS["mine"] = mine

from cocon.cli import main
from cocon.config.keys_read import loss_settings
from cocon.config.schema import Ablation, Loss

assert Ablation(dataset="d").pretrainings[-1] == "mine"
loss = Loss(temperature=1, cooperation=2, contrast_temperature=3, margin=0.5)
read = {"temperature": 1, "contrast_temperature": 3, "recordings_per_batch": 0, "sync": "l1", "earned": 0}
assert loss_settings(loss, "mine", ["rgb", "flow"]) == read | {"measures": 0, "centred": False}
main(["pretrain", "--help"])
"""
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert "mine" in result.stdout, result.stderr
