"""Which local jobs start first, and how many at once."""

from collections.abc import Collection
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cocon.wiring.patches import scheduler
from tests.workflow.conftest import FEW_VIDEOS, Workflow, document_with


def job_of(rule: str, cores: int = 1, gpus: int = 0, priority: float = 0) -> Mock:
    resources = {"_cores": cores, "gpu": gpus}
    return Mock(
        rule=SimpleNamespace(name=rule), resources=resources, scheduler_resources=resources, priority=priority
    )


def test_jobs_for_a_gpu_go_first_and_then_those_that_trainings_wait_for() -> None:
    probe = job_of("evaluate_features")
    frames = job_of("extract")
    finetuning = job_of("finetune", gpus=1)
    stage2 = job_of("pretrain_stage2", gpus=1)
    stage1 = job_of("pretrain_stage1", gpus=1)
    model = job_of("model", priority=1)
    successors = {frames: [stage1], stage1: [stage2], stage2: [finetuning, probe]}
    dag = SimpleNamespace(priority=lambda job: job.priority, depending=successors)
    scheduler.prefer_gpu_jobs(SimpleNamespace(dag=dag), str)
    priorities = [dag.priority(job) for job in (probe, frames, finetuning, stage2, stage1, model)]
    assert priorities == sorted(set(priorities))


@pytest.mark.parametrize(
    ("running", "gpus", "started"),
    [
        (3 * [job_of("extract")], 1, ["finetune", "extract"]),
        (6 * [job_of("extract")], 1, []),
        ([job_of("finetune", 6, 1)], 1, ["extract"]),
        ([job_of("finetune", 6, 1)], 2, ["extract"]),
    ],
    ids=["room for both", "cores are kept", "the GPU is busy", "waiting would not free enough"],
)
def test_freed_cores_are_kept_for_an_idle_gpu(running: list[Mock], gpus: int, started: list[str]) -> None:
    free = {"_cores": 8, "gpu": gpus}

    def greedy(ready: Collection[Mock]) -> list[Mock]:
        selected = []
        for job in ready:
            if all(job.resources[name] <= free[name] for name in free):
                selected.append(job)
                free.update({name: free[name] - job.resources[name] for name in free})
        return selected

    patched = SimpleNamespace(job_selector=greedy, resources=free, running=greedy(running))
    scheduler.reserve_for_gpu_jobs(SimpleNamespace(scheduler=patched))
    selected = patched.job_selector([job_of("extract"), job_of("finetune", 4, 1, priority=0.5)])
    assert [job.rule.name for job in selected] == started


def test_jobs_that_exceed_the_machine_run_alone_after_a_warning(two_videos: Workflow) -> None:
    jobs = {"extract": {"memory_mb": 10**9, "max_failed_fraction": 1}}
    two_videos.configure(document_with(FEW_VIDEOS, {"shards": 2}, views=["rgb"], jobs=jobs))
    output = two_videos.run("extract_mine")
    assert "of memory (extract 1,000,000 GB): such a job runs alone" in output
    events = [
        line.split()[0] for line in output.splitlines() if "Extracting rgb" in line or "Finished job" in line
    ]
    assert events[:4] == ["Job", "Finished", "Job", "Finished"]
    assert not (two_videos.folder / "results/mine/.shard_lists").exists()
