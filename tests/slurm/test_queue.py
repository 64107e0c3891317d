"""The real squeue and scancel find a run's jobs, whatever defaults the user has given them."""

from pathlib import Path

import pytest

from cocon.machine.slurm_queue import OWN_CLUSTER, cancel_jobs, job_states
from tests.slurm.cluster import Cluster, wait_until

pytestmark = pytest.mark.slurm

FILTERS = {
    "SQUEUE_PARTITION": "gpu",
    "SQUEUE_ACCOUNT": "other",
    "SQUEUE_NAMES": "other",
    "SQUEUE_STATES": "PENDING",
    "SQUEUE_USERS": "nobody",
    "SQUEUE_LICENSES": "other",
    "SCANCEL_PARTITION": "gpu",
    "SCANCEL_STATE": "PENDING",
    "SCANCEL_INTERACTIVE": "true",
}


def test_variables_hide_no_job(
    cluster: Cluster, sbatch, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = sbatch("sleep 600", "--job-name=hidden", "--comment=rule_extract")
    wait_until(lambda: job in cluster.jobs(state="running"), "the job's start")
    for name, value in (cluster.environment | FILTERS).items():
        monkeypatch.setenv(name, value)
    assert job_states("hidden", [OWN_CLUSTER])[job].name == "RUNNING"
    assert cancel_jobs(tmp_path) == [job]
    assert job_states("hidden", [OWN_CLUSTER])[job].name == "CANCELLED"
