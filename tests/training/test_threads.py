"""A training on a CPU gives the same bits with any number of threads."""

from pathlib import Path
from typing import Any

import pytest
import torch

from cocon.training.initialise import write_initial_encoders
from tests.training.small import assert_same_result, job_of, run


@pytest.mark.parametrize(
    "changes",
    [
        {"preset": "cocon", "validation_fraction": 0.25},
        {"preset": "cmc_sync", "optimiser": "muon", "decoupled_weight_decay": True},
    ],
)
@pytest.mark.thorough
def test_results_do_not_depend_on_the_number_of_threads(
    dataset: Path, tmp_path: Path, changes: dict[str, Any]
) -> None:
    common = {"stage": "stage2", "views": ["rgb", "mask"], "init": tmp_path / "init", **changes}
    jobs = {threads: job_of(dataset, tmp_path, f"with{threads}", **common) for threads in (1, 2, 8)}
    write_initial_encoders(["rgb", "mask"], tmp_path / "init", jobs[1].settings, 0)
    before = torch.get_num_threads()
    try:
        for threads, job in jobs.items():
            torch.set_num_threads(threads)
            run(job)
    finally:
        torch.set_num_threads(before)
    assert_same_result(jobs[2], jobs[1])
    assert_same_result(jobs[8], jobs[1])
