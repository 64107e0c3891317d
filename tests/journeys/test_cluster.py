"""README's command for a cluster: real SLURM, a login node without a GPU, and nodes without a network."""

import pytest

from tests.journeys.conftest import GPU_RULES, User
from tests.slurm.cluster import Cluster
from tests.slurm.conftest import cluster

__all__ = ["cluster"]  # a fixture
pytestmark = [pytest.mark.journey, pytest.mark.timeout(3600)]
#: one view without weights and an environment, and one with them; the workstation's journey has all four
VIEWS = ["rgb", "mask"]
PROFILE = "profiles/slurm/config.yaml"


def test_from_a_fresh_clone_to_the_table(user: User, cluster: Cluster) -> None:
    user.environment |= {name: cluster.environment[name] for name in ("PATH", "SLURM_CONF")}
    user.environment.pop("CUDA_VISIBLE_DEVICES", None)
    small_jobs = {rule: {"memory_mb": 4000} for rule in GPU_RULES}
    user.configure({"views": VIEWS, "jobs": small_jobs})
    partitions = "".join(f"\n  {rule}: {{slurm_partition: gpu}}" for rule in GPU_RULES)
    user.edit(PROFILE, "# set-resources:", f"set-resources:{partitions}")
    user.edit(PROFILE, "before-status-checks: 20", "before-status-checks: 1")
    user.edit(PROFILE, "retries: 2", "retries: 0")
    user.type("pip install -e '.[all,slurm]'")

    terminal = user.follow_readme("snakemake --workflow-profile profiles/slurm eval_hmdb51")

    user.assert_table_of(VIEWS)
    assert "masks from detectron2" in terminal
    assert terminal.index("The smoke test has passed") < terminal.index("Extracting")
    assert len(user.tried_on_gpu()) == 5, "the masks of two data sets, and three trainings"
    assert (
        "agree with MoveNet on 4 of 4" in (user.results / "hmdb51/logs/check_mask_detectron2.log").read_text()
    )
    jobs = [line.split() for line in cluster.jobs("%k %P")]
    assert {partition for name, partition in jobs if name.startswith(("rule_try", "rule_check"))} == {"gpu"}
