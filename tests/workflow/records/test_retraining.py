"""The second week of a folder, by ``cocon run``: each change costs what has changed."""

import json
import re
import shutil
from dataclasses import replace
from itertools import product
from pathlib import Path

import numpy as np
import pytest
import yaml

from cocon.datasets.manifest import read_manifest, write_manifest
from cocon.features.clips.table import read_features
from cocon.workflow.records.retraining import Clips, RetrainingThreshold
from cocon.workflow.stages.pretrained_clips import threshold_of
from tests.commands.test_run import cocon_run
from tests.inference.project import write_video
from tests.own.known.projects import WITHOUT_SPLIT, SmallProject
from tests.releases.archives import unpacked
from tests.workflow.conftest import jobs_in
from tests.workflow.records.test_rounds import RECIPE, RESULTS, classes, run

VIDEOS = Path("videos")


def film(label: str, numbers: range) -> None:
    for number in numbers:
        write_video(VIDEOS / label / f"x{number}y.mp4", [ord(label[0]) % 3] * 10, number)


def extracted() -> list[str]:
    """The clips that the last job of each shard has decoded."""
    logs = [log.read_text() for log in (RESULTS / "logs/extract").glob("*.log")]
    return sorted(name for log in logs for name in re.findall(r"^\[\d+/\d+\] (\S+):", log, re.M))


@pytest.mark.thorough
def test_a_folder_that_grows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    film("a", range(8))
    film("b", range(8, 16))
    recipe = RECIPE | {"evaluation": RECIPE["evaluation"] | {"pretrainings": ["stage1"]}}
    Path("config.yaml").write_text(
        yaml.safe_dump({"views": ["rgb"], "datasets": {}, "recipes": {"small": recipe}})
    )
    run("-n")
    Path("videos.yaml").write_text(Path("videos.yaml").read_text().replace("shards: 1\n", "shards: 2\n"))
    run()
    encoder = RESULTS / "pretrain/stage1/rgb.safetensors"
    trained_at = encoder.stat().st_mtime_ns
    features = read_features(RESULTS / "features/stage1/rgb.h5")
    learned = next(
        video.id for video in read_manifest(RESULTS / "manifest.csv") if video.splits["1"] == "train"
    )

    film("a", range(16, 17))
    (VIDEOS / "b").rename(VIDEOS / "c")
    table = Path("videos.csv")
    edited = table.read_text()
    assert "the class 'b' is now 'c'" in run("-n")
    assert table.read_text() == edited, "a dry run writes no table"
    shutil.rmtree(RESULTS / "logs/extract")
    said = run()
    assert said.startswith("Since the last run of videos: 1 new clip")
    assert "The encoders are kept" in said
    assert "The previous run had" in said
    assert (classes(), extracted(), encoder.stat().st_mtime_ns) == (["a", "c"], ["a/x16y"], trained_at)
    moved = read_features(RESULTS / "features/stage1/rgb.h5").vectors(
        [name.replace("b/", "c/") for name in features.ids]
    )
    np.testing.assert_array_equal(moved, features.vectors(features.ids))
    assert "Nothing to be done" in run("-n")

    asked = cocon_run("videos", "-n", "-p", "--forcerun", "pretrain_stage1")
    assert "index_for_pretraining" in jobs_in(asked), "it learns from the clips of today"
    film("d", range(17, 23))
    said = run()
    assert "The encoders are pretrained again" in said
    assert classes() == ["a", "c", "d"]
    assert re.search(r"The previous run had [\d.]+ % on \d+ test clips of 2 classes\.", said)

    table.write_text(table.read_text().replace(f"{learned}.mp4,a,train", f"{learned}.mp4,a,validation"))
    Path("validation.yaml").write_text("datasets: {videos: {evaluate_on: validation}}")
    said = run("--configfile", "validation.yaml")
    assert f"The encoders are pretrained again: they have seen '{learned}'" in said
    assert re.search(r"The previous run had [\d.]+ % on \d+ test clips of 3 classes", said)
    for text in (said, (RESULTS / "model/README.md").read_text(), (RESULTS / "report.html").read_text()):
        assert "means your validation videos" in text

    original = min((VIDEOS / "d").iterdir())
    shutil.copy(original, original.with_stem("copy"))
    (VIDEOS / "d").rename(VIDEOS / "e")
    assert re.search(r"1 new clip \(.*\): e/copy", run("-n"))


@pytest.mark.parametrize(
    ("trained", "listed", "form", "stays"),
    [
        ("abcdefghX", "abcdefghtX", "", True),
        ("abcdefgX", "abcdefgtX", "", False),
        ("abcdt", "abcdefght", "", True),  # most have only left the training
        ("abcdefghtX", "abcdefghtX", "", False),  # t was listed, but never seen
        ("abcdef", "abcdeft", "", False),
        ("abcdefgh", "abcdefght", "another channel", False),
    ],
)
def test_encoders_stay_until_a_quarter_is_new_or_gone(
    tmp_path: Path, trained: str, listed: str, form: str, stays: bool
) -> None:
    def threshold(identity: int, clips: Clips) -> RetrainingThreshold:
        return RetrainingThreshold(
            tmp_path, {"videos": identity}, today=lambda key: clips, recover=lambda key, value: None
        )

    threshold(1, Clips(frozenset("abcdefgh"), frozenset("abcdefght"))).note({}, will_run=True)
    today = threshold(2, Clips(frozenset(trained), frozenset(listed), form))
    assert today.excused({"videos": 1}) == ["videos"] * stays


def test_encoders_that_an_earlier_release_has_kept_stay_until_the_clips_change(tmp_path: Path) -> None:
    learned = Clips(frozenset("ab"), frozenset("abcd"))
    first = RetrainingThreshold(
        tmp_path, {"videos": 1}, today=lambda key: learned, recover=lambda key, value: None
    )
    first.note({}, will_run=True)
    (tmp_path / "pretrained_on").rename(tmp_path / ".pretrained_on")
    today = replace(first, depends={"videos": 2}, today=lambda key: learned._replace(trained=learned.listed))
    assert today.excused({"videos": 1}) == []
    assert replace(today, is_inherited=True).excused({"videos": 1}) == ["videos"]


def test_the_encoders_of_a_fold_outlast_a_new_name_unless_they_have_seen_its_test(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, WITHOUT_SPLIT, folds=5, observed={})
    write_manifest(tmp_path / "results/mine/pretraining_split1.csv", user.run().videos)

    def threshold() -> RetrainingThreshold:
        depends = {"videos": user.project.lists.training("mine", "1")}
        today = threshold_of(user.project, "mine", "1", depends)
        assert today
        return today

    def tested() -> set[bytes]:
        return {video.path.read_bytes() for video in user.run().videos if video.splits["1"] == "test"}

    recorded = dict(threshold().depends)
    threshold().note({}, will_run=True)
    unseen = tested()
    outcomes = set()
    for take, name in product(user.takes[1:3], ("{}b", "run/(first)/{}", "run/z/{}")):
        user.rename(take, name.format(take.row))
        user.write_table()
        is_fair = tested() <= unseen
        assert bool(threshold().excused(recorded)) == is_fair
        outcomes.add(is_fair)
    assert outcomes == {True, False}


@pytest.mark.thorough
def test_an_earlier_project_follows_its_folders_when_asked(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(unpacked("0.13.0", tmp_path))
    command = ["clips", "--configfile", "short.yaml"]
    before = {video.id: video.splits for video in read_manifest(Path("results/clips/manifest.csv"))}
    Path("clips/squat").rename("clips/crouch")
    Path("clips/crouch/1.mp4").unlink()
    table = Path("clips.csv").read_bytes()
    said = cocon_run(*command, "-n", status=2)
    assert "lacks 3 videos of clips: they are used without labels. Add --follow-folders once" in said
    assert Path("clips.csv").read_bytes() == table

    said = cocon_run(*command, "--follow-folders", "-n", "-p")
    assert "The encoders are kept" in said
    assert not {"pretrain_stage2", "initialise"} & jobs_in(said).keys()
    cocon_run(*command, "--follow-folders", "--until", "index")
    after = {video.id: video.splits for video in read_manifest(Path("results/clips/manifest.csv"))}
    assert after == {
        name.replace("squat", "crouch"): roles for name, roles in before.items() if name != "squat/1"
    }
    assert yaml.safe_load(Path("clips.yaml").read_text())["datasets"]["clips"]["follow_folders"]
    assert "on 2 test clips" in json.loads(Path("results/clips/last_accuracy.json").read_text())["headline"]
