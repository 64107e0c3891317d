"""Encoders with dropout and terms over the whole batch train as exactly as ours."""

import os
import subprocess
from pathlib import Path

import pytest

from cocon import plugins
from cocon.config.load import dump_settings
from cocon.workflow.jobs import cli_options
from tests import warm
from tests.plugins.conftest import EXAMPLE, MORE_PARTS
from tests.training.conftest import dataset as dataset
from tests.training.conftest import job as job
from tests.training.conftest import together as together
from tests.training.small import Job, assert_resumes, read_log, run
from tests.training.test_processes import free_port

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


def test_two_processes_train_as_one_that_caches_gradients(together: Job, tmp_path: Path) -> None:
    plugins.load(EXAMPLE, MORE_PARTS)
    stage = {"epochs": 2, "batch_size": 4, "global_batch_size": 8, "accumulate": 2}
    cached = together("correlated", network=NETWORK, stage2=stage)
    options = cli_options(
        **{
            key: getattr(cached, key)
            for key in ("manifest", "shards", "split", "views", "stage", "preset", "init")
        },
        settings=dump_settings(cached.settings),
        output_dir=tmp_path / "two",
        log=tmp_path / "two.jsonl",
        state=tmp_path / "state_of_two",
        device="cpu",
    )
    world = os.environ | {"WORLD_SIZE": "2", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(free_port())}
    command = [warm.folder() / "cocon", "pretrain", *options]
    ranks = [subprocess.Popen(command, env=world | {"RANK": rank}) for rank in "01"]
    assert [rank.wait(timeout=600) for rank in ranks] == [0, 0]
    for one, two in zip(run(cached), read_log(tmp_path / "two.jsonl"), strict=True):
        for key in ("of_views/rgb-mask", "of_clips/rgb", "of_predictions/mask", "gradient_norm"):
            assert two[key] == pytest.approx(one[key], rel=2e-3, abs=1e-4), key
