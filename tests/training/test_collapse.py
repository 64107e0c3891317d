"""Trainings that taught little say so."""

import math
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from cocon import plugins
from cocon.config.schema import Clip, Loss, Network
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.cocon import CoConLoss
from cocon.registry.pretrainings import TERMS
from cocon.shards import ShardSet, ShardWriter, VideoRecord
from cocon.shards.codecs import encode
from cocon.training.collapse import batch_statistics, collapsed_views, findings, terms_at_chance
from cocon.training.initialise import initial_network
from cocon.training.news import news_in
from tests.plugins.conftest import temporary_plugins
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


def test_only_contrastive_terms_have_a_value_at_chance(monkeypatch: pytest.MonkeyPatch) -> None:
    """Another term that falls would hide that these stay near chance."""
    monkeypatch.setitem(TERMS, "sim", replace(TERMS["sim"], contrastive=False))
    chance = terms_at_chance(CoConLoss(Loss(), "cocon"), NETWORKS, SimpleNamespace(clip=CLIP, per_video=1), 4)
    assert list(chance) == ["chance/cpc/rgb", "chance/cpc/mask"]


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


def statistics_of(**h_BND: torch.Tensor) -> dict[str, float]:
    features = {view: F.normalize(h, dim=2)[..., None, None] for view, h in h_BND.items()}
    return {name: value.item() for name, value in batch_statistics(features).items()}


def instances(seed: int, noise: float) -> torch.Tensor:
    """Return (B, N, D): a unit vector per clip, plus noise of about this length in each block."""
    generator = torch.Generator().manual_seed(seed)
    clips_B1D = F.normalize(torch.randn(32, 1, 64, generator=generator), dim=2)
    return clips_B1D + noise * torch.randn(32, 4, 64, generator=generator) / 8


def test_a_common_mean_moves_only_the_mean_cosine() -> None:
    rgb = F.normalize(instances(0, noise=1), dim=2)
    flow = F.normalize(rgb + instances(1, noise=0), dim=2)
    apart = statistics_of(rgb=rgb, flow=flow)
    alike = statistics_of(rgb=rgb + 2, flow=flow - 2)
    assert apart["alike/rgb"] == pytest.approx(0, abs=0.02)
    assert alike["alike/rgb"] > 0.99
    assert apart["consistency/rgb"] == pytest.approx(0.5, abs=0.05)
    assert apart["agreement/rgb-flow"] > 0.3
    for name in ("consistency/rgb", "consistency/flow", "agreement/rgb-flow"):
        assert alike[name] == pytest.approx(apart[name], abs=0.02)


def test_unrelated_views_do_not_agree_and_noise_is_not_consistent() -> None:
    found = statistics_of(rgb=instances(0, 0), flow=instances(1, 0), mask=instances(2, noise=100))
    assert found["agreement/rgb-flow"] == pytest.approx(0, abs=0.1)
    assert found["consistency/rgb"] == pytest.approx(1)
    assert collapsed_views(found) == ["mask"]


def test_two_blank_views_do_not_agree() -> None:
    blank = torch.randn(64).expand(32, 4, 64)
    assert collapsed_views(statistics_of(mask=blank, pose=blank)) == ["mask", "pose"]


#: As the paper's loss ends: all instances alike and L_sim at chance, but L_cpc far below it.
PAPER = {
    "cpc/rgb": 1.5,
    "cpc/flow": 1.5,
    "sim/rgb-flow": 0.5,
    "chance/cpc/rgb": 5.26,
    "chance/cpc/flow": 5.26,
    "chance/sim/rgb-flow": 0.5,
    "alike/rgb": 0.99,
    "alike/flow": 0.99,
    "consistency/rgb": 0.4,
    "consistency/flow": 0.4,
    "agreement/rgb-flow": 0.1,
}


def test_instances_that_are_alike_have_not_collapsed_if_they_are_predicted_or_agree() -> None:
    assert findings("cocon", PAPER) == []
    unpredicted = PAPER | {"cpc/flow": 5.2}
    collapse, hint = findings("cocon", unpredicted)
    assert collapse.startswith("the features of flow have collapsed")
    assert "cooperation" in hint
    assert findings("cocon", unpredicted | {"agreement/rgb-flow": 0.6}) == []
    assert findings("cocon", unpredicted | {"sim/rgb-flow": 0.4}) == []


def test_terms_are_named_if_all_are_near_chance() -> None:
    row = PAPER | {"cpc/rgb": 5.0, "cpc/flow": 5.2, "alike/rgb": 0.3, "alike/flow": 0.3}
    assert findings("cocon", row)[:-1] == [
        "L_cpc ends at 5.10, where chance is 5.26",
        "L_sim ends at 0.50, where chance is 0.50",
    ]


def test_a_training_that_teaches_nothing_says_so(together: Job, caplog: pytest.LogCaptureFixture) -> None:
    stage = {"epochs": 1, "batch_size": 4, "learning_rate": 1e-12}
    last = run(together("cmc", stage1=stage, stage2=stage))[-1]
    assert last["findings"] == findings("cmc", last) != []
    assert all(finding in caplog.text for finding in last["findings"])


def write_stills(folder: Path, view: str, picture: Callable[[], np.ndarray], like: Path) -> None:
    """Write a shard with the videos of a data set, each of which shows one picture of 40 x 40 px."""
    ids = list(ShardSet.of_folder(like / "shards" / view).videos)
    with ShardWriter(
        folder / view / "00000.h5", view=view, video_ids=ids, parameters={}, codec="jpeg"
    ) as shard:
        for video_id in ids:
            shard.add(VideoRecord(video_id, 40, 40, 40, 40, 16.0, frames=[encode(picture(), 90)] * 10))
        shard.finish()


def news_of(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [text for text, _ in news_in("".join(f"{message}\n" for message in caplog.messages))]


def test_blank_frames_are_named_after_the_first_epoch(
    job: Job, dataset: Path, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    write_stills(tmp_path, "rgb", lambda: np.full((40, 40, 3), 120, np.uint8), like=dataset)
    rows = run(job(shards=tmp_path, stage1={"epochs": 2, "batch_size": 16}))
    [warning] = news_of(caplog)
    assert warning.startswith("after epoch 1 of 2, the features of rgb have collapsed")
    assert "rgb have collapsed" in rows[-1]["findings"][-2]


def test_a_collapse_is_not_named_before_the_warmup_is_over(
    job: Job, dataset: Path, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    write_stills(tmp_path, "rgb", lambda: np.full((40, 40, 3), 120, np.uint8), like=dataset)
    run(job(shards=tmp_path, stage1={"epochs": 3, "batch_size": 16}, warmup_epochs=1))
    [warning] = news_of(caplog)
    assert warning.startswith("after epoch 2 of 3, the features of rgb have collapsed")


@pytest.mark.thorough
def test_sync_alone_is_named_in_the_epoch_of_its_collapse(
    together: Job, dataset: Path, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    generator = np.random.default_rng(0)
    write_stills(tmp_path, "rgb", lambda: generator.integers(256, size=(40, 40, 3), dtype=np.uint8), dataset)
    write_stills(tmp_path, "mask", lambda: generator.integers(256, size=(40, 40, 1), dtype=np.uint8), dataset)
    stage = {"epochs": 12, "batch_size": 8, "learning_rate": 0.1}
    with temporary_plugins():
        plugins.pretraining("sync_alone", terms=["sync"])
        rows = run(together("sync_alone", shards=tmp_path, stage1=stage, stage2=stage))
    first = next(row["epoch"] for row in rows if collapsed_views(row))
    assert news_of(caplog)[0].startswith(f"after epoch {first} of 24, the features of")
    assert rows[-1]["alike/rgb"] > 0.95
    assert collapsed_views(rows[-1]) == ["rgb", "mask"]


def test_contrast_near_chance_is_no_fault_if_every_view_predicts_its_measures() -> None:
    row = {"cmc/a-b": 2.92, "chance/cmc/a-b": 3.11, "measures/a": 0.2}
    row |= {"alike/a": 0.3, "alike/b": 0.2, "consistency/a": 0.0, "consistency/b": 0.3}
    assert findings("cmc", row | {"measures/b": 0.2}) == []
    for unlearned in (row, row | {"measures/b": 1.0}):
        assert findings("cmc", unlearned)[0] == "L_cmc ends at 2.92, where chance is 3.11"
