"""A site's options beside ours; tests/slurm submits them."""

from types import SimpleNamespace

import pytest
from snakemake.rules import ResourceList

from cocon.wiring.patches.cluster import join_options

OURS = "--signal=USR1@300"


@pytest.mark.parametrize(
    ("site", "joined"),
    [
        ("", OURS),
        ("--exclude=node7", f"--exclude=node7 {OURS}"),
        ("--signal=B:TERM@10", f"--signal=B:TERM@10 {OURS}"),
        ("--signal=USR1@900", f"{OURS} --signal=USR1@900"),
    ],
)
def test_the_last_signal_is_one_on_which_a_training_saves(site: str, joined: str) -> None:
    values = {"sbatch_options": OURS} | ({"slurm_extra": site} if site else {})
    rule = SimpleNamespace(resources=values, expand_resources=lambda: ResourceList(fromdict=values))
    join_options([rule])
    assert dict(rule.expand_resources().items()) == {"slurm_extra": joined}
