"""Every preset trains: on blobs in two views, for some thirty steps."""

import dataclasses
import math
from typing import Any

import pytest
import torch

from cocon.errors import ConfigError
from cocon.registry.pretrainings import PRESETS, TERMS
from cocon.training.network_file import load_network
from tests.training.small import Job, assert_resumes, assert_same_result, run, spy


@pytest.mark.parametrize("preset", PRESETS)
@pytest.mark.thorough
def test_the_loss_of_every_preset_falls(together: Job, preset: str) -> None:
    """What has no stage 1 has the epochs of both stages."""
    stage = {"batch_size": 4, "learning_rate": 3e-3}
    both = preset in ("cmc", "cmc_sync", "nce", "coclr")
    this = together(
        preset,
        stage1=stage | {"epochs": 4},
        stage2=stage | {"epochs": 4 if both else 8},
        augmentation={"grey": 0, "hue": 0.05},
        checkpoint_every=100,
    )
    rows = run(this)
    assert [row["step"] for row in rows] == [4 * epoch for epoch in range(1, 9)]
    assert isinstance(rows[-1].pop("findings"), list)
    assert all(math.isfinite(value) for row in rows for value in row.values())
    terms = {name.partition("/")[0] for name in rows[0] if "/" in name}
    statistics = {"accuracy", "chance", "alike", "consistency", "agreement"}
    assert terms - statistics == set(PRESETS[preset].terms) <= TERMS.keys()
    for view in this.views:
        (before, _), (after, info) = (
            load_network(at / f"{view}.safetensors") for at in (this.init, this.output)
        )
        assert (info.pretraining, info.extra["epoch"]) == (preset, 8)
        assert not torch.equal(before.encoder.stem.conv.weight, after.encoder.stem.conv.weight)
    losses = [row["loss"] for row in rows]
    assert sum(losses[-2:]) < 0.95 * sum(losses[:2])


@pytest.mark.parametrize("preset", ["nce", "coclr"])
@pytest.mark.thorough
def test_resumed_is_the_same_as_uninterrupted(together: Job, preset: str) -> None:
    """Three steps an epoch, three epochs before views find positives and two after; the queue is resumed."""
    rows = assert_resumes(together(preset, validation_fraction=0.2), 2, 9, 13)
    assert len(rows) == 3 + 2
    assert all(f"validation/{preset}/rgb" in row for row in rows)


@pytest.mark.thorough
def test_coclr_asks_other_views_after_the_epochs_of_stage_1(together: Job) -> None:
    """Until then the number of neighbours changes nothing."""
    few, many = (
        [row["loss"] for row in run(together("coclr", loss={"queue": 24, "nearest": nearest}))]
        for nearest in (1, 5)
    )
    assert few[:3] == many[:3]
    assert few[3] > many[3]


def test_an_odd_batch_does_not_hold_pairs(together: Job) -> None:
    this = together("nce", stage2={"epochs": 1, "batch_size": 5})
    with pytest.raises(ConfigError, match="2 clips of each video, which do not fill a batch of 5") as error:
        this.check()
    assert "pretraining.stage2.batch_size" in error.value.hint
    dataclasses.replace(this, preset="cmc").check()


def test_every_video_is_seen_with_two_clips(together: Job, monkeypatch: pytest.MonkeyPatch) -> None:
    """As many clips and steps as with one clip per video; two epochs show every video once."""
    seen: list[Any] = []
    spy(monkeypatch, "training_step", lambda trainer, batches: seen.extend(batches))
    run(together("nce", stage1={"epochs": 1}, stage2={"epochs": 1, "batch_size": 8}))
    batches, clips = [batch.video_id for batch in seen], [batch.views["rgb"] for batch in seen]
    assert [len(batch) for batch in batches] == [8] * 4
    assert all(batch[::2] == batch[1::2] for batch in batches)
    videos = [video for batch in batches for video in batch[::2]]
    assert len(set(videos)) == len(videos) == 16
    assert not any(torch.equal(first, second) for x in clips for first, second in x.unflatten(0, (-1, 2)))


@pytest.mark.thorough
def test_steps_are_whole_epochs_also_for_the_start_of_mining(together: Job) -> None:
    """Four steps an epoch; stage 1 has three epochs, after which views find positives."""
    by_epochs = together("coclr", "epochs")
    by_steps = together(
        "coclr", "steps", stage1={"steps": 11, "batch_size": 4}, stage2={"steps": 8, "batch_size": 4}
    )
    run(by_epochs)
    assert len(run(by_steps)) == 3 + 2
    assert_same_result(by_steps, by_epochs)


def test_every_view_has_a_part_in_the_choice(together: Job, labelled: Job) -> None:
    this = together("cmc", result="best", best_by="probe", stage1={"epochs": 1, "batch_size": 8})
    for row in run(dataclasses.replace(this, manifest=labelled().manifest)):
        assert row["group_knn/mean"] == pytest.approx((row["group_knn/rgb"] + row["group_knn/mask"]) / 2)
