"""How many GPUs jobs ask for."""

import pytest

from cocon.planning.sharing import Sharing
from cocon.workflow.stages.resources import Gpus
from tests.workflow.conftest import FEW_VIDEOS, Workflow, config_with, document_with, write_table


def gpus(device: str, here: int, cluster: bool) -> Gpus:
    recipe = {"extraction": {"flow": {"backend": "raft"}, "pose": {"backend": "movenet"}}}
    return Gpus(config_with(recipe, device=device), here, lambda: cluster)


@pytest.mark.parametrize(
    ("device", "here", "cluster", "count"),
    [
        ("auto", 0, False, 0),
        ("auto", 2, False, 4),
        ("auto", 0, True, 4),
        ("cuda", 0, False, 4),
        ("cpu", 2, True, 0),
    ],
)
def test_gpus_of_a_job(device: str, here: int, cluster: bool, count: int) -> None:
    found = gpus(device, here, cluster)
    assert found.of_job(4) == count
    spread = " --gpus-per-node=4" if count else ""
    assert found.slurm_options(nodes=2, per_node=4) == f"--signal=USR1@300{spread}"
    assert found.slurm_options(nodes=1, per_node=4) == "--signal=USR1@300"


@pytest.mark.parametrize(("cores_per_gpu", "threads"), [(0, 4), (1, 2), (2, 2), (8, 8), (64, 16)])
def test_a_training_gets_the_cores_of_its_gpu(cores_per_gpu: int, threads: int) -> None:
    machine = gpus("auto", 1, False)
    machine.cores_per_gpu = cores_per_gpu
    job = machine.config.jobs.finetune
    assert machine.threads(job) == threads
    assert machine.threads(job.model_copy(update={"threads": 3})) == 3


@pytest.mark.parametrize(("view", "threads"), [("rgb", 8), ("rgb_whole", 8), ("flow", 4), ("pose", 4)])
def test_on_a_cluster_photographs_get_more_cores(view: str, threads: int) -> None:
    cluster = gpus("auto", 0, True)
    assert Sharing(cluster).of_pretraining("mine", "stage1", view).threads == threads
    assert Sharing(cluster).of_finetuning("mine", "finetune", view).threads == threads
    assert cluster.threads_of_features(view) == threads
    job = cluster.config.jobs.pretrain_stage1
    assert cluster.threads(job, 2, [view]) == 2 * threads
    assert cluster.threads(job.model_copy(update={"threads": 3}), 1, [view]) == 3
    assert cluster.threads_of_trial("mine", job) == 8
    assert gpus("cpu", 0, True).threads_of_features(view) == 1


def test_an_encoder_of_the_whole_picture_has_a_gpu_too() -> None:
    found = gpus("auto", 1, False)
    assert [found.of_features(view) for view in ("flow", "flow_whole", "skeleton")] == [1, 1, 0]


@pytest.mark.parametrize(("view", "count"), [("rgb", 0), ("flow", 1), ("pose", 0)])
def test_extraction_has_a_gpu_where_its_backend_uses_one(view: str, count: int) -> None:
    assert gpus("auto", 1, False).of_extraction("mine", view) == count
    assert gpus("cpu", 1, False).of_extraction("mine", view) == 0


@pytest.mark.parametrize(
    ("device", "cores_per_gpu", "threads"),
    [
        ("cpu", 8, (1, 1, 1, 4)),
        ("auto", 0, (1, 4, 4, 8)),
        ("auto", 8, (1, 4, 8, 8)),
        ("auto", 4, (1, 3, 4, 4)),
    ],
    ids=["cpu", "cluster", "one GPU", "two GPUs"],
)
def test_no_job_takes_the_cores_of_another_gpu(device: str, cores_per_gpu: int, threads: tuple) -> None:
    found = gpus(device, 1, False)
    found.cores_per_gpu = cores_per_gpu
    assert threads == (
        Sharing(found).of_extraction("mine", "rgb").threads,
        Sharing(found).of_extraction("mine", "flow").threads,
        found.threads(found.config.jobs.features),
        found.threads(found.config.jobs.pretrain_stage2),
    )


def test_whether_there_is_a_cluster_is_asked_when_jobs_are_planned() -> None:
    known: list[bool] = []
    found = Gpus(gpus("auto", 0, False).config, 0, lambda: bool(known))
    before = found.of_job()
    known.append(True)
    assert (before, found.of_job()) == (0, 1)


def test_every_job_that_is_given_the_gpu_leases_one(workflow: Workflow) -> None:
    write_table(workflow.folder, ["a,x,train", "b,y,train", "c,x,test"])
    recipe = FEW_VIDEOS | {"evaluation": {"protocols": ["linear", "finetune"]}}
    workflow.configure(document_with(recipe, device="cuda", jobs={"features": {"pin_memory": False}}))
    lines = workflow.shown("eval_mine", "model_mine").splitlines()
    commands = [" ".join(line.split()) for line in lines if "--device cuda" in " ".join(line.split())]
    (without,) = (command for command in commands if " --gpus 1 " not in command)
    assert "made/shards/rgb/" in without, "decoding has no use for one"
    assert any("cocon model " in command for command in commands)
    assert {"--no-pin-memory" in command for command in commands if "cocon features " in command} == {True}
