"""Encoders with dropout and terms over the whole batch train as exactly as ours."""

import os
import subprocess
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from cocon import plugins
from cocon.config.load import dump_settings
from cocon.errors import ConfigError
from cocon.registry.parts import PARTS
from cocon.training.devices import World
from cocon.training.pretrain import PretrainJob
from cocon.workflow.jobs import cli_options
from tests import warm
from tests.plugins.conftest import BYOL, EXAMPLE, MASKED, MORE_PARTS, RESEARCH_PARTS, Load
from tests.training.conftest import dataset as dataset
from tests.training.conftest import job as job
from tests.training.conftest import together as together
from tests.training.small import AS_ONE, Job, assert_resumes, interrupt, read_log, run
from tests.training.test_processes import free_port

CONVNET = {"encoder": "convnet", "width": 4, "features": 8}
NETWORK = {
    "encoder": "transformer",
    "features": 8,
    "transformer": {"grid": 2, "width": 8, "depth": 1, "dropout": 0.3},
    "views": {"mask": {"encoder": "flat"}},
}


def test_a_stopped_training_resumes_to_the_same_weights(together: Job) -> None:
    plugins.load(EXAMPLE, MORE_PARTS)
    last = assert_resumes(together("cpc_vicreg", network=NETWORK), 3)[-1]
    assert last["chance/cpc/rgb"] > last["chance/cpc/mask"], "a map has more candidates than a vector"


def run_on_two_processes(job: PretrainJob, tmp_path: Path) -> None:
    """Writes the encoders to two/, and the log to two.jsonl."""
    options = cli_options(
        **{
            key: getattr(job, key)
            for key in ("manifest", "shards", "split", "views", "stage", "preset", "init")
        },
        settings=dump_settings(job.settings),
        output_dir=tmp_path / "two",
        log=tmp_path / "two.jsonl",
        state=tmp_path / "state_of_two",
        device="cpu",
    )
    world = os.environ | {"WORLD_SIZE": "2", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(free_port())}
    command = [warm.folder() / "cocon", "pretrain", *options]
    ranks = [subprocess.Popen(command, env=world | {"RANK": rank}) for rank in "01"]
    assert [rank.wait(timeout=600) for rank in ranks] == [0, 0]


def assert_close_encoders(folder: Path, other: Path) -> None:
    for name in ("rgb.safetensors", "mask.safetensors"):
        torch.testing.assert_close(load_file(folder / name), load_file(other / name), atol=2e-5, rtol=1e-4)


def test_two_processes_train_as_one_that_caches_gradients(together: Job, tmp_path: Path) -> None:
    plugins.load(EXAMPLE, MORE_PARTS)
    stage = {"epochs": 2, "batch_size": 4, "global_batch_size": 8, "accumulate": 2}
    cached = together("correlated", network=NETWORK, stage2=stage)
    run_on_two_processes(cached, tmp_path)
    for one, two in zip(run(cached), read_log(tmp_path / "two.jsonl"), strict=True):
        for key in ("of_views/rgb-mask", "of_clips/rgb", "of_predictions/mask", "gradient_norm"):
            assert two[key] == pytest.approx(one[key], rel=2e-3, abs=1e-4), key


@pytest.mark.thorough
def test_two_processes_give_the_weights_of_gradient_caching(together: Job, tmp_path: Path) -> None:
    """test_plain_loop.py compares those with plain PyTorch."""
    plugins.load(RESEARCH_PARTS)
    network = {"encoder": "mixed", "features": 8, "mixed": {"layer_drop": 0.5}}
    stages = {"stage1": {"epochs": 1}, "stage2": {"epochs": 2, "batch_size": 4, "global_batch_size": 8}}
    cached = together("distilled", network=network, loss={"distil": {"dropout": 0.3}}, **stages)
    run_on_two_processes(cached, tmp_path)
    run(cached)
    assert_close_encoders(cached.output, tmp_path / "two")


@pytest.mark.thorough
def test_byol_on_two_processes_has_the_losses_of_one(together: Job, tmp_path: Path) -> None:
    plugins.load(BYOL)
    settings = AS_ONE | {"network": CONVNET, "stage1": {"epochs": 1}}
    run_on_two_processes(together("byol", stage2={"epochs": 1, "batch_size": 4}, **settings), tmp_path)
    rows = run(together("byol", stage2={"epochs": 1, "batch_size": 8}, **settings))
    for one, two in zip(rows, read_log(tmp_path / "two.jsonl"), strict=True):
        assert two["byol/rgb-mask"] == pytest.approx(one["byol/rgb-mask"], rel=5e-3)


@pytest.mark.parametrize(("preset", "stop"), [("byol", 4), ("masked", 3)])  # 3 ends an epoch
@pytest.mark.thorough
def test_the_examples_resume_exactly_and_save_only_encoders(together: Job, preset: str, stop: int) -> None:
    plugins.load(BYOL, MASKED)
    job = together(
        preset,
        network=CONVNET,
        stage1={"epochs": 1},
        stage2={"epochs": 1, "batch_size": 4},
        validation_fraction=0.25,
    )
    rows = assert_resumes(job, stop)
    assert f"validation/{preset}/{'rgb-mask' if preset == 'byol' else 'rgb'}" in rows[-1]
    trained, initial = (load_file(folder / "rgb.safetensors") for folder in (job.output, job.init))
    assert trained.keys() == initial.keys()
    moved = {
        name.partition(".")[0]
        for name in trained
        if "weight" in name and not trained[name].equal(initial[name])
    }
    assert moved == {"encoder"}


def test_a_term_of_the_batch_joins_ours_and_hears_of_each_step(together: Job, load: Load) -> None:
    load("""
        @plugins.term("erased", between="batch")
        class Erased(torch.nn.Module):
            calls = []

            def forward(self, batch, encoders):
                assert batch.videos[::2] == batch.videos[1::2]
                batch.inputs["rgb"][:, 0] = 0
                return encoders["rgb"](batch.inputs["rgb"]).mean()

            def after_step(self, progress):
                self.calls.append(progress)

        plugins.pretraining("both", terms=["cmc", "erased"], clips=2)
    """)
    last = run(together("both", network=CONVNET, stage1={"epochs": 1}, loss={"erased": {"weight": 3}}))[-1]
    assert last["loss"] == pytest.approx(last["cmc/rgb-mask"] + 3 * last["erased/all"])
    assert PARTS["term", "erased"].code.calls == [step / 12 for step in range(1, 13)]
    with pytest.raises(ConfigError, match="calls the encoders itself, so gradient caching cannot be exact"):
        run(together("both", network=CONVNET, stage2={"batch_size": 4, "global_batch_size": 8}))


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU")
@pytest.mark.parametrize(("preset", "amp"), [("byol", "auto"), ("masked", "off"), ("distilled", "fp16")])
def test_heads_and_teachers_train_and_resume_on_a_gpu(together: Job, preset: str, amp: str) -> None:
    plugins.load(BYOL, MASKED, RESEARCH_PARTS)
    stage = {"epochs": 3, "batch_size": 8, "learning_rate": 1e-2}
    if preset == "distilled":
        stage["global_batch_size"] = 16
    network = {"encoder": "mixed", "features": 8}
    job = together(preset, network=network, stage2=stage, amp=amp)
    interrupt(job, 1)
    rows = run(job, World(torch.device("cuda")))
    assert rows[-1]["loss"] < rows[0]["loss"]
