"""Finished projects of earlier releases: nothing is computed again, everything opens.

``0.1.0.tar.gz`` and ``0.2.0.tar.gz`` are working folders in which ``snakemake eval_mine`` had finished: eight
rendered clips of two classes, small networks. That of 0.1.0 has an unfinished training and exported encoders.
``0.4.0.tar.gz`` is one of ``cocon run clips/``, whose table has columns of times that this release ignored.
"""

import hashlib
import json
import os
import shutil
import subprocess
import tarfile
import time
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from cocon.config.defaults import release_of
from cocon.shards import Shard
from cocon.workflow.former import take_over
from cocon.workflow.jobs import Records
from tests import warm
from tests.workflow.conftest import Workflow, jobs_in, runs

HERE = Path(__file__).parent
RELEASES = ("0.1.0", "0.2.0")
TRAINING = {
    "clip": {"blocks": 4, "frames_per_block": 4, "stride": 1, "predicted_blocks": 1, "crop": {"rgb": 32}},
    "network": {"layers": [1, 1, 1, 1], "width": 4, "features": 16},
    "pretraining": {"stage1": {"epochs": 400, "batch_size": 2}, "validation_fraction": 0},
}


class Project(Workflow):
    """A finished project of a release."""

    def __init__(self, folder: Path, release: str) -> None:
        with tarfile.open(HERE / f"{release}.tar.gz") as archive:
            archive.extractall(folder, filter="data")
        super().__init__(next(folder.iterdir()))

    def command(self, *arguments: str) -> list[str]:
        own = self.folder / "mine.yaml"
        return [*super().command(*arguments), *(["--configfile", str(own)] if own.exists() else [])]

    def add_video(self, role: str = "train") -> None:
        """Another take of a person, in the table as well."""
        clips = self.folder / "data" / "clips" / "box"
        shutil.copy(clips / "box_s01_t1.mp4", clips / "box_s09_t1.mp4")
        table = self.folder / "data" / "table.csv"
        table.write_text(table.read_text() + f"box/box_s09_t1.mp4,box,{role}\n")


@pytest.fixture
def project(tmp_path: Path) -> Callable[[str], Project]:
    return lambda release: Project(tmp_path / release, release)


@pytest.mark.parametrize("release", RELEASES)
def test_nothing_is_to_be_done(project: Callable[[str], Project], release: str) -> None:
    finished = project(release)
    assert finished.plan("eval_mine") == {}
    assert "keeps the defaults" in finished.run("--dry-run", "eval_mine") or release != "0.1.0"
    shutil.rmtree(finished.folder / ".snakemake")
    assert finished.plan("eval_mine") == {}
    # `cp -r` and scp: all files are new.
    now = time.time() + 1e5
    for path in (finished.folder, *finished.folder.rglob("*")):
        os.utime(path, (now, now))
    assert finished.plan("eval_mine") == {}


@pytest.mark.parametrize("release", RELEASES)
def test_nothing_is_to_be_done_without_snakemake_s_folder(
    project: Callable[[str], Project], release: str
) -> None:
    finished = project(release)
    shutil.rmtree(finished.folder / ".snakemake")
    assert finished.plan("eval_mine") == {}


@pytest.mark.parametrize("release", RELEASES)
def test_a_new_video_is_extracted_like_its_neighbours(
    project: Callable[[str], Project], release: str
) -> None:
    grown = project(release)
    grown.add_video()
    views = ["rgb", "pose"] if release == "0.1.0" else ["rgb", "flow", "mask", "pose"]
    shards = {view: sorted((grown.folder / "results/mine/shards" / view).glob("*.h5")) for view in views}
    before = {view: Shard(files[-1]).parameters for view, files in shards.items()}
    planned = grown.plan("extract_mine")
    assert planned["extract"] == 2
    grown.run("extract_mine")
    for view, files in shards.items():
        assert Shard(files[-1]).parameters == before[view]
        assert sum("box/box_s09_t1" in Shard(file).videos for file in files) == 1
    logs = [log.read_text() for log in (grown.folder / "results/mine/logs/extract").glob("*.log")]
    assert all("[1/1] box/box_s09_t1" in text for text in logs if "s09" in text), logs
    assert grown.plan("extract_mine") == {}


@pytest.mark.parametrize("release", RELEASES)
def test_a_new_test_video_trains_nothing(project: Callable[[str], Project], release: str) -> None:
    grown = project(release)
    grown.add_video("test")
    planned = grown.plan("eval_mine")
    assert "extract" in planned
    assert not [rule for rule in planned if rule.startswith("pretrain")]


def test_a_project_of_cocon_run_gains_a_model_and_nothing_else(project: Callable[[str], Project]) -> None:
    folder = project("0.4.0").folder

    def run(*arguments: str) -> str:
        command = [warm.folder() / "cocon", "run", "clips/", *arguments]
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout + result.stderr

    assert jobs_in(run("export_clips", "-n")) == {"model": 1, "model_clips": 1}
    assert "cocon predict NEW_VIDEOS --model results/clips/model" in run()
    assert "Nothing to be done" in run("-n")
    shutil.copy(folder / "clips/a/0.mp4", folder / "clips/a/9.mp4")
    table = folder / "clips.csv"
    rows = table.read_text()
    for role, trainings in (("test", 0), ("train", 1)):
        table.write_text(f"{rows}a/9.mp4,a,{role},a/9,0.2,0.8\n")
        assert jobs_in(run("-n")).get("pretrain_stage2", 0) == trainings


def test_results_that_were_copied_without_their_videos_hinder_no_other_target(
    project: Callable[[str], Project],
) -> None:
    copied = project("0.2.0")
    copied.plan("eval_mine")
    shutil.rmtree(copied.folder / "data")
    for path in copied.folder.rglob("*"):
        os.utime(path, (time.time() + 1e5,) * 2)
    assert "eval_mine" in copied.run("--list-target-rules")


def test_a_project_that_was_only_extracted_keeps_its_shards(project: Callable[[str], Project]) -> None:
    extracted = project("0.2.0")
    results = extracted.folder / "results/mine"
    (results / "logs/extract").mkdir(parents=True)  # the archive has no logs; each job left its table there
    (results / "manifest.csv").rename(results / "logs/extract/rgb_00000.videos.csv")
    (results / "pretraining.csv").unlink()
    assert extracted.plan("extract_mine") == {}


def test_rules_by_their_former_names(project: Callable[[str], Project]) -> None:
    """On the command line, and in a profile of the user's own."""
    finished = project("0.1.0")
    profile = finished.folder / "profile" / "config.yaml"
    profile.parent.mkdir()
    profile.write_text("set-threads: {pretrain_stage2_rgb_pose: 1}\ngroups: {linear: short}\n")
    forced = ["--profile", str(profile.parent), "--forcerun", "linear", "pretrain_stage2_rgb_pose"]
    output = finished.run("--dry-run", "--printshellcmds", *forced, "--", "eval_mine")
    assert "the rule linear is called evaluate_features" in output
    assert runs(output, "cocon launch", "--threads 1", "--stage stage2")
    assert jobs_in(output)["evaluate_features"] == 2


def test_a_killed_take_over_keeps_the_release(
    project: Callable[[str], Project], monkeypatch: pytest.MonkeyPatch
) -> None:
    results = project("0.1.0").folder / "results"

    def killed(*_: object) -> None:
        (results / "mine" / "made").mkdir()
        raise KeyboardInterrupt

    monkeypatch.setattr("cocon.workflow.former._noted", killed)
    with pytest.raises(KeyboardInterrupt):
        take_over(Records(results), "mine", results.parent / ".snakemake" / "metadata")
    assert release_of(results / "mine") == "0.1.0"


def test_an_unfinished_training_resumes(project: Callable[[str], Project]) -> None:
    folder = project("0.1.0").folder
    command = [warm.folder() / "cocon", "pretrain", "--stage", "stage1", "--preset", "cpc", "--views", "rgb"]
    command += ["--manifest", "results/mine/manifest.csv", "--shards", "results/mine/shards", "--split", "1"]
    command += ["--settings", json.dumps(TRAINING), "--seed", "0", "--device", "cpu", "--threads", "1"]
    command += ["--state", "unfinished/state", "--output-dir", "out", "--log", "log.jsonl"]
    with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True) as training:
        assert training.stderr is not None
        lines = []
        for line in training.stderr:
            lines.append(line)
            if "resuming" in line or "starting" in line or "epoch 1/" in line:
                break
        training.terminate()
        training.communicate()
    assert "resuming after epoch 0, step 1" in lines[-1], "".join(lines)


def test_shards_have_the_same_frames(project: Callable[[str], Project]) -> None:
    shards = project("0.1.0").folder / "results/mine/shards"
    found = {}
    for view in ("rgb", "pose"):
        frames = Shard(shards / view / "00000.h5").read("bow/bow_s01_t1", range(18))
        found[view] = hashlib.sha256(np.ascontiguousarray(frames)).hexdigest()[:16]
    assert found == {"rgb": "50ab65e01e2b9bef", "pose": "847f2ddc32bbfc67"}
