"""The scale of depth or of a sensor stays with its encoder, and travels with it."""

import json
import os
from pathlib import Path

import numpy as np
import pytest
from safetensors.numpy import save_file

from cocon.cli import main
from cocon.config.load import load_settings
from cocon.shards.signals import SignalShard
from cocon.workflow.project import Project
from cocon.workflow.records.store import write_record
from cocon.workflow.stages import extraction
from cocon.workflow.stages.observed import extract_signals
from cocon.workflow.stages.readings import reading_options
from cocon.workflow.stages.training_data import TrainingData
from tests.video.test_reading import write_series

SPLITS = {"a": "train", "b": "train", "c": "test"}


def record(clips="abc", unit=1, imu="imu"):
    Path(imu).mkdir(exist_ok=True)
    for clip in clips:
        write_series(Path("depth", clip), "", [1000 * unit, 2000 * unit] * 2, np.uint16)
        for picture in Path("depth", clip).iterdir():  # the size stays, and times count in whole seconds
            os.utime(picture, (1_700_000_000 + unit,) * 2)
        np.savetxt(f"{imu}/{clip}.csv", [-1.5 * unit, 1.5 * unit] * 200, header="force", comments="")


@pytest.fixture(autouse=True)
def clips(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for clip in SPLITS:
        write_series(Path("clips", clip), "", [ord(clip)] * 4)
    Path("table.csv").write_text("video,label,split\n" + "".join(f"{c},x,{s}\n" for c, s in SPLITS.items()))
    record()


def project_with(**keys):
    """Return the data set `ours`, and `other` with further keys."""
    observed = {"imu": {"files": "imu"}, "depth": {"files": "depth"}}
    ours = {"kind": "folder", "recipe": "observed", "shards": 1, "videos": "clips", "table": "table.csv"}
    ours["observed"] = observed
    return Project(load_settings(changes={"datasets": {"ours": ours, "other": ours | keys}}))


def store(project, dataset="ours"):
    job = extract_signals(project, dataset, "imu.signal")
    assert main(["signals", "--view", "imu.signal", *job.options, f"--output=results/{job.results[0]}"]) == 0
    write_record(project.records.path(job.results[0]), {"with": job.depends})
    return SignalShard(Path("results", dataset, "shards"), "imu.signal")


def deviation(project, dataset="ours"):
    return store(project, dataset).measures.subject.deviations[0]


def levels(project, dataset="ours"):
    return reading_options(project, dataset, "depth")["grey_levels"]


def train(**measures):
    """Leave the records and the encoders' metadata of a finished training."""
    project = project_with()
    views = {
        "imu.signal": store(project).parameters | measures,
        "depth.video": {"reading": {"levels": levels(project)}},
    }
    job = extraction.extract(project, "ours", "00000", "depth.video")
    project.records.note(job.results, {"with": job.depends})
    project.records.save()
    folder = Path("results/ours/pretrain/cmc_sync")
    folder.mkdir(parents=True)
    for view, parameters in views.items():
        metadata = json.dumps({"view": view, "extraction": parameters})
        save_file({}, folder / f"{view}.safetensors", {"cocon": metadata})
    data = TrainingData(project, "ours", "1", list(views), "")
    project.records.note(["ours/pretrain/cmc_sync/log.jsonl"], {"with": {"split": "1", **data.depends()}})
    project.records.save()


def test_a_shard_that_has_parted_from_its_encoder_is_written_again_on_its_scale():
    train(subject={"means": [0], "deviations": [7]})
    project = project_with()
    (reason,) = project.records.reasons(extract_signals(project, "ours", "imu.signal"))
    assert "stored on a different scale" in reason
    assert deviation(project_with()) == 7
    project = project_with()
    assert not project.records.reasons(extract_signals(project, "ours", "imu.signal"))
    record("c", unit=10)
    assert deviation(project_with()) == 7


def test_other_training_files_get_another_scale():
    train()
    record(unit=10)
    assert deviation(project_with()) == 15
    assert levels(project_with()) == [9000, 21000]


def test_depth_that_was_stored_on_a_bad_scale_is_kept_and_named(caplog, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("cocon.workflow.stages.readings.common_levels", lambda paths: (0, 40_000))
        train()
    assert levels(project_with()) == [0, 40_000]
    assert "`grey_levels: [900, 2100]` fits them" in caplog.text


@pytest.mark.parametrize(
    "keys", [{"encoders": "results/ours/pretrain"}, {"start_from": "results/ours/pretrain/cmc_sync"}]
)
def test_given_encoders_bring_their_scales(keys):
    train()
    record(unit=2)
    assert deviation(project_with(), "other") == 3
    project = project_with(**keys)
    assert project.records.reasons(extract_signals(project, "other", "imu.signal"))
    assert deviation(project, "other") == 1.5
    assert levels(project, "other") == [900, 2100]


@pytest.mark.parametrize("keys", [{"encoders": "results/ours/pretrain"}, {"pretrain_on": "ours"}])
def test_depth_that_was_stored_before_its_encoders_were_given_takes_their_scale(keys):
    train()
    with_own_scale = project_with()
    job = extraction.extract(with_own_scale, "other", "00000", "depth.video")
    stored = json.loads(json.dumps(job.depends).replace("[900, 2100]", "[800, 2200]"))
    with_own_scale.records.note(job.results, {"with": stored})
    with_own_scale.records.save()
    assert levels(project_with(), "other") == [800, 2200]
    assert levels(project_with(**keys), "other") == [900, 2100]


def test_the_data_set_that_pretrains_has_the_scale():
    record(unit=2, imu="stronger")
    observed = {"imu": {"files": "stronger"}, "depth": {"files": "depth"}}
    assert deviation(project_with(pretrain_on="ours", observed=observed), "other") == 1.5


def test_a_glitch_does_not_flatten_a_channel():
    Path("imu/a.csv").write_text(Path("imu/a.csv").read_text() + "32767\n")
    assert deviation(project_with()) == 1.5
