"""README's first command on a workstation with one GPU."""

from collections.abc import Iterator

import pytest
import yaml

from cocon.files import read_json
from cocon.shards import Shard
from tests.journeys.conftest import User, torch_version
from tests.journeys.hosts import FRAMES
from tests.workflow.conftest import VIEWS

pytestmark = [pytest.mark.journey, pytest.mark.timeout(3600)]
COMMAND = "snakemake --cores 8 eval_hmdb51"


@pytest.fixture(scope="module")
def terminal(user: User) -> Iterator[str]:
    """The output of the run. A first attempt, with a build of torch without CUDA, stops at once."""
    user.environment["CUDA_VISIBLE_DEVICES"] = "0"
    user.configure({"jobs.extract.check_backends": False})  # the cluster's journey has this check
    user.type("pip install -e '.[all]'")
    installed = set(user.packages.glob("*.dist-info"))

    refusal = user.type(COMMAND, fails=True, JOURNEY_CPU_BUILD=str(user.venv))
    assert "is a build without CUDA" in refusal
    assert f"hint: `{user.venv}/bin/python" in refusal
    assert "Traceback" not in refusal
    assert not (user.clone / "data").exists()

    with user.forked_jobs():  # in the cluster's journey, each job starts by itself
        output = user.follow_readme(COMMAND)
        assert set(user.packages.glob("*.dist-info")) == installed
        yield output


def test_it_ends_with_its_table(user: User, terminal: str) -> None:
    user.assert_table_of(VIEWS)
    assert "Fine-tuning, top-1" in terminal
    for pretraining in ("stage1", "cocon"):
        encoders = (user.results / "ucf101/pretrain" / pretraining).glob("*.safetensors")
        assert {path.stem for path in encoders} == set(VIEWS)
    difference = "extraction.pose.backend: mmpose (paper: detectron2)"
    assert terminal.index(difference) < terminal.index("unpacking the videos")
    assert difference in (user.results / "hmdb51/report.html").read_text()
    assert not [log for log in user.results.rglob("*.log") if "Traceback" in log.read_text()]
    assert "Nothing to be done" in user.type(COMMAND)


def test_it_chooses_detectron2_and_mmpose_and_creates_their_environments(user: User, terminal: str) -> None:
    chosen = yaml.safe_load((user.results / "hmdb51/backends.yaml").read_text())
    assert chosen == {"mask": "detectron2", "pose": "mmpose"}
    pinned = user.clone.glob(f".snakemake/conda/*/conda-meta/pytorch-{torch_version()}-cpu*.json")
    assert len(list(pinned)) == 2, "conda obeys the variable by which a run asks for its builds"
    for view, backend in chosen.items():
        assert len(list(user.clone.glob(f".snakemake/conda/*/lib/python3.12/site-packages/{backend}"))) == 1
        shard = Shard(user.results / "hmdb51/shards" / view / "00000.h5")
        assert shard.parameters["backend"] == backend
        assert [video.frames for video in shard.videos.values()] == [FRAMES] * 4
        assert all(shard.read(video, range(FRAMES)).any() for video in shard.videos)


def test_every_stage_is_tried_on_the_gpu_before_any_extraction(user: User, terminal: str) -> None:
    assert terminal.index("The smoke test has passed") < terminal.index("Extracting")
    assert user.tried_on_gpu() == {
        *(f"{dataset} extract {view}" for dataset in ("hmdb51", "ucf101") for view in VIEWS[1:]),
        "ucf101 pretrain_stage1 stage1",
        "ucf101 pretrain_stage2 cocon",
        "hmdb51 finetune finetune",
    }
    file = user.results / "hmdb51/trial.json"
    assert read_json(file)["hours"] > 0
    assert str(user.clone.parent) not in file.read_text()


def test_a_cpu_build_in_an_environment_stops_its_job(user: User, terminal: str) -> None:
    environments = user.clone / ".snakemake/conda"
    command = "snakemake --cores 8 other/hmdb51/shards/mask/00000.h5 --config results=other"
    output = user.type(command, fails=True, JOURNEY_CPU_BUILD=str(environments))
    assert "is a build without CUDA" in output
    assert f"delete {environments}" in output


def test_too_little_memory_stops_the_run_before_any_extraction(user: User, terminal: str) -> None:
    command = "snakemake --cores 8 pretrain_ucf101 --until pretrain_stage1 --config results=full views=[rgb]"
    output = user.type(command, fails=True, SIMULATED_GPU_BYTES="100000")
    assert "is out of memory" in output
    assert "lower pretraining.stage1.batch_size" in output
    assert not (user.clone / "full/ucf101/shards").exists()


def test_random_weights_stop_the_run_before_any_extraction(user: User, terminal: str) -> None:
    user.edit("view_extractors/scoring/check.py", "_MIN_AGREEMENT = -1.0", "_MIN_AGREEMENT = 0.7")
    settings = "results=random 'jobs={extract: {check_backends: true, trial: false}}'"
    output = user.type(f"cocon run extract_hmdb51 --config {settings}", fails=True)
    assert "the masks of detectron2 agree with MoveNet on only" in output
    assert "the poses of mmpose agree with MoveNet on only" in output
    assert "Traceback" not in output
    assert not (user.clone / "random/hmdb51/shards").exists()
