"""Trainings that taught little say so."""

import math
from types import SimpleNamespace

import pytest
import torch
import torch.nn.functional as F

from cocon.config.schema import Clip, Loss, Network
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.cocon import CoConLoss
from cocon.training.collapse import findings, terms_at_chance
from cocon.training.initialise import initial_network
from tests.training.small import Job, run

CLIP = Clip(blocks=8, predicted_blocks=3, crop={"rgb": 32, "mask": 64})
NETWORKS = {
    v: initial_network(v, Network(layers=(1, 1, 1, 1), width=4, features=16), 0) for v in ("rgb", "mask")
}


@pytest.mark.parametrize(
    ("preset", "expected"),
    [
        ("cpc", {"cpc/rgb": math.log(4 * 3), "cpc/mask": math.log(4 * 3 * 2 * 2)}),
        ("cmc_sync", {"cmc/rgb-mask": math.log(4 * 8)}),
        ("cpc_sim", {"cpc/rgb": math.log(4 * 3), "cpc/mask": math.log(4 * 3 * 2 * 2), "sim/rgb-mask": 0.5}),
        ("nce", {"nce/rgb": math.log(3), "nce/mask": math.log(3)}),
    ],
)
def test_chance_is_that_of_equal_candidates(preset: str, expected: dict[str, float]) -> None:
    clips = SimpleNamespace(clip=CLIP, per_video=2 if preset == "nce" else 1)
    found = terms_at_chance(CoConLoss(Loss(), preset), NETWORKS, clips, 4)
    assert found == {f"chance/{name}": pytest.approx(value, abs=1e-5) for name, value in expected.items()}


def test_chance_with_a_queue_leaves_the_queue_as_it_is() -> None:
    queue = ClipQueue(NETWORKS, 16, 10)
    queue.add({view: F.normalize(torch.randn(6, 16), dim=1) for view in NETWORKS}, torch.arange(6))
    before = {name: value.clone() for name, value in queue.state_dict().items()}
    found = terms_at_chance(
        CoConLoss(Loss(), "coclr", queue), NETWORKS, SimpleNamespace(clip=CLIP, per_video=2), 4
    )
    # of 3 clips in the batch and 6 in the queue, the other clip of the video and 5 mined ones are positives
    assert found["chance/coclr/rgb"] == pytest.approx(math.log(9 / 6), abs=1e-5)
    assert all(torch.equal(value, before[name]) for name, value in queue.state_dict().items())


def test_findings_name_the_term_and_the_views() -> None:
    row = {"cmc/rgb-flow": 4.0, "chance/cmc/rgb-flow": 4.16, "alike/rgb": 0.3, "alike/pose": 0.97}
    chance, alike, hint = findings("cmc_sync", row)
    assert "L_cmc ends at 4.00, where chance is 4.16" in chance
    assert "pose 0.97" in alike
    assert "cooperation" in hint
    assert "rgb" not in alike
    assert findings("cmc_sync", row | {"cmc/rgb-flow": 3.0, "alike/pose": 0.5}) == []


def test_a_training_that_teaches_nothing_says_so(together: Job, caplog: pytest.LogCaptureFixture) -> None:
    stage = {"epochs": 1, "batch_size": 4, "learning_rate": 1e-12}
    last = run(together("cmc", stage1=stage, stage2=stage))[-1]
    assert -1 <= last["alike/rgb"] <= 1
    assert last["findings"] == findings("cmc", last) != []
    assert all(finding in caplog.text for finding in last["findings"])


def test_contrast_near_chance_is_no_fault_if_every_view_predicts_its_measures() -> None:
    row = {"cmc/a-b": 2.92, "chance/cmc/a-b": 3.11, "alike/a": 0.3, "alike/b": 0.2, "measures/a": 0.2}
    assert findings("cmc", row | {"measures/b": 0.2}) == []
    for unlearned in (row, row | {"measures/b": 1.0}):
        assert findings("cmc", unlearned)[0] == "L_cmc ends at 2.92, where chance is 3.11"
