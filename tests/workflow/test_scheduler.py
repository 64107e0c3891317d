"""Which local jobs start first, and how many at once."""

import os
import re
from collections.abc import Collection
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cocon.wiring.patches import scheduler
from cocon.workflow.stages.order import turn_of
from tests.machine.gpu import driver
from tests.workflow.conftest import FEW_VIDEOS, Workflow, config_with, document_with, write_table


def job_of(rule: str, cores: int = 1, gpus: float = 0, priority: float = 0) -> Mock:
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


def started_in_turn(jobs: dict[str, tuple[int, float]], ready: str, running: str, gpus: int) -> list[str]:
    """The jobs that start of those that are ready. Each has its turn and its share of a GPU."""
    nodes = {name: job_of(name, gpus=share) for name, (_, share) in jobs.items()}
    for node in nodes.values():
        node.is_group.return_value = False
    free: dict[str, float] = {"gpu": gpus}

    def greedy(offered: Collection[Mock]) -> list[Mock]:
        selected = []
        for job in sorted(offered, key=lambda job: job.rule.name):
            if job.resources["gpu"] <= free["gpu"]:
                selected.append(job)
                free["gpu"] -= job.resources["gpu"]
        return selected

    active = greedy([nodes[name] for name in running.split()])
    patched = SimpleNamespace(
        job_selector=greedy, resources=free, running=active, global_resources={"gpu": gpus}
    )
    dag = SimpleNamespace(depending={}, needrun_jobs=nodes.values)
    scheduler.take_turns(SimpleNamespace(scheduler=patched, dag=dag), lambda job: jobs[job.rule.name][0])
    selected = patched.job_selector([nodes[name] for name in ready.split()])
    assert free["gpu"] == gpus - sum(job.resources["gpu"] for job in [*active, *selected])
    return [job.rule.name for job in selected]


def test_untrained_baselines_leave_the_gpu_to_stage_2_and_take_what_it_does_not_need() -> None:
    baselines = {f"baseline{n}": (3, 0.5) for n in range(3)}
    jobs = {"stage1": (0, 0.5), "stage2": (0, 1), **baselines}
    ready = " ".join(baselines)
    assert started_in_turn(jobs, ready, "stage1", gpus=1) == []
    assert started_in_turn(jobs, ready, "stage1", gpus=2) == ["baseline0", "baseline1"]
    assert started_in_turn(jobs, ready, "", gpus=1) == ["baseline0", "baseline1"], "stage 1 has failed"
    last = {"tuning": (1, 0.5), **baselines}
    assert started_in_turn(last, f"{ready} tuning", "", gpus=1) == ["tuning", "baseline0"]


def test_the_turns_of_results() -> None:
    config = config_with({"evaluation": {"protocols": ["linear", "finetune"]}})
    cells = [
        ("", "random", "linear", "2"),
        ("", "cocon", "finetune", "1"),
        ("", "cocon", "finetune", "2"),
        ("seed1/", "cocon", "linear", "1"),
        ("", "random", "finetune", "1"),
    ]
    names = ("dataset", "run", "pretraining", "protocol", "split")
    turns = [turn_of(config, dict(zip(names, ("mine", *cell), strict=True))) for cell in cells]
    assert turns == [0, 1, 2, 2, 3]
    assert turn_of(config, {"dataset": "mine", "view": "rgb"}) is None


@pytest.mark.thorough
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


@pytest.mark.parametrize(("mode", "jobs"), [("Default", "4"), ("Exclusive_Process", "1")])
def test_the_rules_lease_their_share(
    workflow: Workflow, monkeypatch: pytest.MonkeyPatch, mode: str, jobs: str
) -> None:
    driver.install(workflow.folder, [driver.card(0, mode=mode)])
    monkeypatch.setenv("PATH", f"{workflow.folder}:{os.environ['PATH']}")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "0")
    write_table(workflow.folder, ["a,x,train", "b,y,train", "c,x,test"])
    evaluation = {"protocols": ["finetune"], "finetune": {"batch_size": 2}}
    workflow.configure(document_with(FEW_VIDEOS | {"evaluation": evaluation}, device="cuda"))
    commands = " ".join(workflow.shown("eval_mine", "--cores", "8").split())
    leased = re.findall(r"--jobs-per-gpu (\d) --gpu-mb \d+ -- cocon (?:pretrain .*?--stage )?(\w+)", commands)
    assert {(jobs, "stage1"), ("1", "stage2"), (jobs, "finetune")} <= set(leased)


#: Each job waits for a partner, and then notes how many run.
SHARING_JOBS = """
from cocon.wiring.patches.scheduler import share_gpus

onstart:
    share_gpus(workflow)

rule all:
    input: expand("{number}.done", number=range(4))

rule train:
    output: "{number}.done"
    resources: gpu=1, jobs_per_gpu=2
    shell:
        "touch {output}.began; "
        "timeout 60 sh -c 'until [ $(ls *.began | wc -l) -ge 2 ]; do sleep 0.05; done'; "
        "echo $(($(ls *.began | wc -l) - $(find . -name '*.done' | wc -l))) > {output}.count; "
        "mv {output}.count {output}"
"""


def test_snakemake_starts_as_many_jobs_as_share_the_gpu(workflow: Workflow) -> None:
    workflow.snakefile = workflow.folder / "Snakefile"
    workflow.snakefile.write_text(SHARING_JOBS)
    workflow.run("--cores", "8", "--resources", "gpu=1")
    assert max(int(note.read_text()) for note in workflow.folder.glob("*.done")) == 2
