import dataclasses
import math
import shutil
import signal
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors.torch import load_file

from cocon.errors import CheckpointError, CoConError, ConfigError, DatasetError, ShardError
from cocon.registry.views import REGISTRY
from cocon.training import best_epoch, probe, state, switches
from cocon.training.devices import World, resolve_device
from cocon.training.initialise import initial_network
from cocon.training.network_file import load_network
from cocon.training.trainer import Trainer
from tests.models.agreement import assert_same_weights
from tests.training.small import (
    CLIP,
    MEASURED,
    Job,
    assert_resumes,
    assert_same_result,
    info_of,
    interrupt,
    read_log,
    run,
    settings,
    spy,
    without,
)

pytestmark = pytest.mark.usefixtures("short_epochs_are_saved")


def test_stage1_learns_and_writes_encoder_and_log(job: Job) -> None:
    stage = {"epochs": 12, "batch_size": 8, "learning_rate": 3e-3}
    this = job(stage1=stage)
    rows = run(this)
    assert [row["epoch"] for row in rows] == list(range(1, 13))
    assert rows[-1]["step"] == 12 * 2
    assert rows[-1]["loss"] < 0.6 * rows[0]["loss"]
    assert {"loss", "cpc/rgb", "accuracy/rgb", "learning_rate", "gradient_norm"} <= rows[0].keys()
    assert MEASURED - rows[0].keys() == {"probe_seconds"}
    assert all(0 <= row["data_share"] <= 1 and row["clips_per_second"] > 0 for row in rows)
    info = info_of(this)
    assert (info.view, info.pretraining, info.extra["epoch"]) == ("rgb", "stage1", 12)
    assert info.extra["hardware"].endswith(f"{torch.get_num_threads()} threads")
    assert [path.name for path in this.state.iterdir()] == ["finished"]


@pytest.mark.parametrize(("steps", "checkpoint_every"), [([2, 5], 1), ([8], 2), ([3], 100)])
def test_resumed_is_the_same_as_uninterrupted(job: Job, steps: list[int], checkpoint_every: int) -> None:
    """Three steps an epoch: in the middle, in a later epoch, between checkpoints, and at the end of one."""
    this = job(validation_fraction=0.2, checkpoint_every=checkpoint_every)
    assert_resumes(this, *steps, whole=job("whole", validation_fraction=0.2))


def test_muon_takes_orthogonal_steps_and_resumes(job: Job, monkeypatch: pytest.MonkeyPatch) -> None:
    """An orthogonal step has equal singular values, and its root mean square is 0.2 of the learning rate."""
    weights_OI = []

    def note_first_convolution(trainer: Trainer, *_: object) -> None:
        weight = next(weight for weight in trainer.module.parameters() if weight.dim() > 1)
        weights_OI.append(weight.detach().flatten(1).clone())

    spy(monkeypatch, "training_step", note_first_convolution)
    rows = assert_resumes(job(optimiser="muon"), 5)
    step_OI = weights_OI[1] - weights_OI[0]
    singular_values = torch.linalg.svdvals(step_OI)
    assert singular_values.min() > 0.95 * singular_values.max()
    assert step_OI.square().mean().sqrt().item() == pytest.approx(0.2 * rows[0]["learning_rate"], rel=0.05)


def test_every_signal_stops_and_several_stops_are_no_harm(job: Job) -> None:
    run(job("whole"))
    for number in (signal.SIGINT, signal.SIGUSR1, signal.SIGTERM):
        interrupt(job(), 3, number)
    assert not job().log.exists(), "it has its name when the run is done"
    running = job().log.with_suffix(".running.jsonl")
    assert [row["epoch"] for row in read_log(running)] == [1, 2]
    run(job())
    assert not running.exists()
    assert_same_result(job(), job("whole"))


def test_a_state_of_other_settings_is_not_used(job: Job, tmp_path: Path) -> None:
    interrupt(job(), 6)
    faster = {"epochs": 3, "batch_size": 4, "learning_rate": 2e-3}
    for changes in ({"stage1": faster}, {"seed": 1}, {"views": ["mask"]}):
        other, fresh = job(**changes), job("fresh", state=tmp_path / "empty", **changes)
        run(other)
        run(fresh)
        assert_same_result(other, fresh)
    assert len({path.name for path in job().state.iterdir()} - {"finished"}) == 1


def test_a_state_of_another_normalisation_is_not_used(job: Job, monkeypatch: pytest.MonkeyPatch) -> None:
    interrupt(job(), 1)
    (path,) = job().state.glob("*/step_*.pt")
    monkeypatch.setitem(REGISTRY, "rgb", dataclasses.replace(REGISTRY["rgb"], std=(0.5,) * 3))
    with pytest.raises(CheckpointError, match=r"normalisation\.rgb\.std"):
        run(job(resume=path))


def test_damaged_checkpoints(job: Job, caplog: pytest.LogCaptureFixture) -> None:
    """One: the run goes back to the one before, and ends with the same bits. All: an error."""
    whole = job("whole")
    run(whole)

    def interrupted() -> list[Path]:
        interrupt(job(), 7)
        return sorted(job().state.glob("*/step_*.pt"))

    older, newer = interrupted()
    newer.write_bytes(newer.read_bytes()[:-2000])
    run(job())
    assert_same_result(job(), whole)
    assert f"{newer} cannot be read" in caplog.text
    assert "going back" in caplog.text

    older, newer = interrupted()
    for path in (older, newer):
        content = bytearray(path.read_bytes())
        content[len(content) // 2 : len(content) // 2 + 64] = bytes(64)
        path.write_bytes(content)
    with pytest.raises(CheckpointError, match="cannot be read"):
        run(job())
    shutil.rmtree(older.parent)
    run(job())


def test_plateau_lowers_the_learning_rate(job: Job) -> None:
    stage = {"epochs": 6, "batch_size": 4, "learning_rate": 1e-6}
    rows = run(job(stage1=stage, validation_fraction=0.3, plateau_patience=1, minimum_learning_rate=2e-7))
    rates = [row["learning_rate"] for row in rows]
    assert rates[0] == 1e-6
    assert rates[-1] < 1e-6
    assert min(rates) >= 2e-7
    assert all("validation/cpc/rgb" in row for row in rows)


def test_cosine_and_warm_up_also_when_resumed(job: Job) -> None:
    stage = {"epochs": 4, "batch_size": 4, "learning_rate": 1e-3}
    this = job(stage1=stage, schedule="cosine", minimum_learning_rate=1e-4, warmup_epochs=1)
    interrupt(this, 6)
    rates = [row["learning_rate"] for row in run(this)]
    last_steps = [(epoch - 0.25 - 1) / 3 for epoch in range(2, 5)]
    expected = [1e-4 + 0.9e-3 * (1 + math.cos(math.pi * part)) / 2 for part in last_steps]
    assert rates == pytest.approx([1e-3, *expected])


@pytest.mark.parametrize(("amp", "epochs"), [("bf16", 8), ("fp16", 20)])
@pytest.mark.thorough
def test_reduced_precision_learns_too(
    job: Job, amp: str, epochs: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """fp16 leaves its first steps out, until its scale fits."""
    monkeypatch.setattr(switches, "_has_bf16", lambda device: True)
    this = job(stage1={"epochs": epochs, "batch_size": 8, "learning_rate": 3e-3}, amp=amp)
    rows = run(this)
    assert rows[-1]["loss"] < 0.8 * rows[0]["loss"]


def test_channels_last_changes_layout_and_not_the_loss(job: Job, monkeypatch: pytest.MonkeyPatch) -> None:
    plain, this, trainers = run(job("plain")), job(channels_last_3d=True), []
    interrupt(this, 4)
    spy(monkeypatch, "evaluate", trainers.append)
    assert run(this)[0]["loss"] == pytest.approx(plain[0]["loss"], rel=1e-3)
    weights = [p for p in trainers[-1].parameters if p.dim() == 5]
    assert {weight.is_contiguous(memory_format=torch.channels_last_3d) for weight in weights} == {True}


def test_the_probe_changes_nothing_else(job: Job, labelled: Job) -> None:
    plain = run(job("plain"))
    this = labelled(probe_every=2, probe_videos=12)
    start, *rows = run(this)
    shares = {"linear/rgb", "untrained/rgb", "knn/rgb", "neighbours/rgb", "neighbours/chance"}
    probed = {*shares, "cosine_same/rgb", "cosine_other/rgb"}
    assert start.keys() == {"epoch", "step", "probe_seconds", *probed}
    assert (start["epoch"], start["step"]) == (0, 0)
    assert [probed <= row.keys() for row in rows] == [False, True, True]  # the last epoch is always probed
    for row in (start, *rows[1:]):
        assert all(0 <= row[name] <= 1 for name in shares)
        assert -1 <= row["cosine_other/rgb"] <= 1
    assert without(MEASURED | probed, rows) == without(MEASURED, plain)


@pytest.mark.thorough
def test_the_starting_point_is_measured_once(labelled: Job) -> None:
    """Stopped after the first step, and in a later epoch."""
    rows = assert_resumes(labelled(probe_every=3, probe_videos=12), 1, 5)
    assert [row["epoch"] for row in rows] == [0, 1, 2, 3]


def test_stage_2_starts_where_stage_1_has_ended(labelled: Job, tmp_path: Path) -> None:
    short = {"epochs": 1, "batch_size": 4}
    chosen = settings(probe_every=1, probe_videos=12, stage1=short, stage2=short)
    ends = {view: run(labelled("stage1", settings=chosen, views=[view]))[-1] for view in ("rgb", "mask")}
    start = run(labelled(settings=chosen, views=list(ends), stage="stage2", init=tmp_path / "stage1"))[0]
    for view, end in ends.items():
        for name in ("linear", "knn", "neighbours", "cosine_same", "cosine_other"):
            assert start[f"{name}/{view}"] == pytest.approx(end[f"{name}/{view}"], abs=1e-6)
        assert start[f"untrained/{view}"] == end[f"untrained/{view}"]
    assert {"cosine_same/rgb-mask", "cosine_other/rgb-mask"} <= start.keys()


def test_best_encoders(job: Job) -> None:
    rows = run(job(validation_fraction=0.2, result="best", stage1={"epochs": 5, "batch_size": 4}))
    losses = [row["validation/loss"] for row in rows]
    info = info_of(job())
    assert losses[info.extra["epoch"] - 1] == min(losses)


@pytest.mark.parametrize(("steps", "accumulate"), [(12, 1), (9, 1), (5, 2)])
def test_steps_are_whole_epochs_bit_for_bit(job: Job, steps: int, accumulate: int) -> None:
    """16 videos are 4 batches of 4; the run of three epochs is the same, however its length is given."""
    stage = {"batch_size": 4, "accumulate": accumulate}
    by_epochs = job("epochs", stage1=stage | {"epochs": 3}, schedule="cosine", warmup_epochs=1)
    by_steps = job("steps", stage1=stage | {"steps": steps}, schedule="cosine", warmup_steps=4 // accumulate)
    for this in (by_epochs, by_steps):
        assert len(run(this)) == info_of(this).extra["epochs"] == 3
    assert_same_result(by_epochs, by_steps)


def test_few_videos_are_trained_on_as_long_as_many(job: Job) -> None:
    stages = {"stage1": {"steps": 100, "batch_size": 4}, "stage2": {"steps": 60, "batch_size": 4}}
    alone = job(**stages)
    assert [alone.length(videos, 1) for videos in (600, 60, 7)] == [(1, 150), (7, 15), (100, 1)]
    assert alone.length(60, 4) == (34, 3)
    for preset, epochs in (("cocon", 4), ("cmc", 4 + 7)):
        assert job(**stages, stage="stage2", preset=preset).length(60, 1)[0] == epochs


def test_a_sum_of_epochs_and_steps_is_refused(job: Job) -> None:
    mixed = settings(stage1={"steps": 8, "batch_size": 4})
    this = job(settings=mixed, stage="stage2", preset="cmc", init=Path("x"))
    with pytest.raises(ConfigError, match="one has epochs, the other steps") as error:
        this.check()
    assert "both epochs, or both steps" in error.value.hint
    dataclasses.replace(this, preset="cocon").check()
    job(settings=mixed).check()


BY_PROBE = {"result": "best", "best_by": "probe", "best_every": 1}


def test_the_best_epoch_by_neighbours_of_other_groups(labelled: Job, monkeypatch: pytest.MonkeyPatch) -> None:
    """Of the whole measurement only which epoch it chooses is set here; of equal ones it is the last."""
    figures = iter([5, 9, 9, 4])
    monkeypatch.setattr(probe, "group_knn", lambda *_: next(figures))
    this = labelled(stage1={"epochs": 4, "batch_size": 4}, **BY_PROBE)
    kept: list[dict[str, torch.Tensor]] = []
    spy(monkeypatch, "evaluate", lambda trainer: kept.append(deepcopy(trainer.networks["rgb"].state_dict())))
    assert [row["group_knn/rgb"] for row in run(this)] == [n / 16 for n in (5, 9, 9, 4)]
    info = info_of(this)
    assert (info.extra["epoch"], info.extra["epochs"]) == (3, 4)
    assert info.extra["chosen_by"] == "k-NN on labelled training videos"
    assert_same_weights(load_file(this.output / "rgb.safetensors"), dict(kept[2]))


@pytest.mark.thorough
def test_a_choice_by_probe_is_the_same_when_resumed(labelled: Job) -> None:
    accuracies = [row["group_knn/mean"] for row in assert_resumes(labelled(**BY_PROBE), 2, 6, 9)]
    epochs = [info_of(labelled(name)).extra["epoch"] for name in ("out", "whole")]
    assert epochs == [max(n + 1 for n, value in enumerate(accuracies) if value == max(accuracies))] * 2


def test_a_choice_by_probe_does_not_change_the_training(
    labelled: Job, monkeypatch: pytest.MonkeyPatch
) -> None:
    """By default it is measured a few times, and after the last epoch."""
    monkeypatch.setattr(best_epoch, "_CHOICES", 2)
    stage = {"epochs": 5, "batch_size": 8}
    rows = run(labelled(stage1=stage, **BY_PROBE | {"best_every": None}))
    probed = {"group_knn/rgb", "group_knn/mean"}
    assert [probed <= row.keys() for row in rows] == [False, False, True, False, True]
    assert without(MEASURED | probed, rows) == without(MEASURED, run(labelled("plain", stage1=stage)))


def test_other_labels_are_another_run(labelled: Job) -> None:
    """Where labels choose; those of test videos never do."""
    for relabel, kept in (
        (lambda name: name[-1], 1),
        (lambda name: "x" if name.startswith("p8") else name[-1], 1),  # tested
        (lambda name: "1" if name == "p0_0" else name[-1], 2),
    ):
        interrupt(labelled(relabel=relabel, **BY_PROBE), 1)
        assert len(list(labelled().state.glob("*/"))) == kept


def test_without_labels_there_is_no_probe_and_no_choice(job: Job, caplog: pytest.LogCaptureFixture) -> None:
    with pytest.raises(DatasetError, match="best_by: probe needs labelled training videos") as error:
        run(job(probe_every=1, **BY_PROBE))
    assert "validation_loss" in error.value.hint
    assert "the probe is off" in caplog.text
    assert not job().state.exists()


def test_stage2_says_that_labels_chose_what_it_starts_from(labelled: Job, tmp_path: Path) -> None:
    run(labelled("stage1", **BY_PROBE))
    this = labelled(stage="stage2", preset="cpc", init=tmp_path / "stage1")
    run(this)
    extra = info_of(this).extra
    assert "chosen_by" not in extra
    assert extra["start_chosen_by"] == "k-NN on labelled training videos"


@pytest.mark.usefixtures("as_program")
def test_a_checkpoint_of_other_settings_is_refused_when_it_is_asked_for(
    job: Job, capsys: pytest.CaptureFixture[str]
) -> None:
    interrupt(job(), 3)
    (path,) = job().state.glob("*/step_*.pt")
    stage = {"epochs": 1, "batch_size": 4, "learning_rate": 2e-3}
    other = job(stage1=stage, resume=path)
    with pytest.raises(CheckpointError, match=r"pretraining.stage1.learning_rate: 0.001 -> 0.002"):
        run(other)
    with pytest.raises(CheckpointError, match="seed: 0 -> 1"):
        run(job(seed=1, resume=path))
    run(dataclasses.replace(other, resume=None))
    told = capsys.readouterr().err
    assert "starting at epoch 1" in told
    assert "pretraining.stage1.epochs: 3 -> 1" in told
    run(job(resume=path))


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU")
@pytest.mark.parametrize("amp", ["auto", "off", "bf16", "fp16"])
def test_learns_on_a_gpu(job: Job, amp: str) -> None:
    this = job(stage1={"epochs": 8, "batch_size": 8, "learning_rate": 3e-3}, amp=amp)
    rows = run(this, World(resolve_device("cuda")))
    assert rows[-1]["loss"] < 0.8 * rows[0]["loss"]


def test_workers_and_cache_do_not_change_the_result(job: Job) -> None:
    plain = job("plain", cache_megabytes=0)
    run(plain)
    other = job(workers=1)
    run(other)
    assert_same_result(plain, other)


@pytest.mark.parametrize(
    ("changes", "error", "message"),
    [
        ({"preset": "cocon"}, ConfigError, "nothing to act on"),
        ({"init": Path("x")}, ConfigError, "from scratch"),
        ({"stage": "stage2"}, ConfigError, "needs encoders"),
        ({"views": ["rgb", "rgb"]}, ConfigError, "named twice"),
        ({"views": ["flow"]}, ShardError, "no shard in"),
        ({"stage": "stage2", "init": Path("nowhere")}, CheckpointError, "no checkpoint nowhere/rgb"),
        ({"split": "7"}, DatasetError, "no split '7'"),
        (
            {"stage1": {"epochs": 1, "batch_size": 17, "global_batch_size": 17}},
            DatasetError,
            "16 training videos do not fill one batch of 17",
        ),
    ],
)
def test_mistakes(job: Job, changes: dict[str, Any], error: type[Exception], message: str) -> None:
    with pytest.raises(error, match=message):
        run(job(**changes))


def test_a_batch_is_lowered_to_the_videos(job: Job) -> None:
    this = job(stage1={"epochs": 1, "batch_size": 17})
    assert this.with_batch_for(16, 1).length(16, 1) == (1, 1)
    run(this)
    assert len(this.log.read_text().splitlines()) == 1


def test_random_initialisation_is_where_stage1_starts(job: Job) -> None:
    this = job(stage1={"epochs": 1, "batch_size": 16, "learning_rate": 1e-30})
    run(this)
    trained, _ = load_network(this.output / "rgb.safetensors")
    start = initial_network("rgb", this.settings.network, 0)
    for (name, one), (_, other) in zip(trained.named_parameters(), start.named_parameters(), strict=True):
        torch.testing.assert_close(one, other, msg=name)


def test_two_at_once_are_refused_but_not_two_runs(job: Job, monkeypatch: pytest.MonkeyPatch) -> None:
    def meanwhile(trainer: Trainer, resume: Path | None) -> None:
        if trainer.seed == 0:
            with pytest.raises(CoConError, match=f"another process is training .* {trainer.state.folder}"):
                run(job())
            run(job("other", seed=1))

    monkeypatch.setattr(state, "PATIENCE", 0.0)
    spy(monkeypatch, "fit", meanwhile)
    assert len(run(job())) == len(read_log(job("other").log))


def test_frames_smaller_than_the_crop_are_refused_at_the_start(job: Job) -> None:
    """Unless they are scaled to it, and there is nothing that is not."""
    clip, scaled = CLIP | {"crop": {"rgb": 40}}, {"augmentation": {"resized_crop": ("rgb",)}}
    for changes in ({}, scaled | {"validation_fraction": 0.2}):
        with pytest.raises(ConfigError, match="36 x 36 px are smaller than the crop of 40 px"):
            run(job(clip=clip, **changes))
    assert not job().state.exists()
    run(job(clip=clip, **scaled))


@pytest.mark.thorough
@pytest.mark.parametrize("is_named", [False, True])
def test_an_earlier_checkpoint_replaces_one_that_does_not_fit(job: Job, is_named: bool) -> None:
    run(job("whole"))
    interrupt(job(), 5)
    *_, earlier, newest = sorted(job().state.glob("*/step_*.pt"))
    stored = torch.load(newest)
    del stored["content"]["optimiser"]
    torch.save(stored, newest)
    with pytest.raises(CheckpointError, match="no entry 'optimiser'") as error:
        run(job(resume=newest if is_named else None))
    if is_named:
        assert error.value.hint == "give an earlier checkpoint with --resume"
        run(job(resume=earlier))
    else:
        assert error.value.hint.startswith(f"delete {newest} ")
        newest.unlink()
        run(job())
    assert_same_result(job(), job("whole"))
