"""A project outlasts a move of its folder, a first dry run, and a table that has lost its labels."""

import shutil
from pathlib import Path
from typing import Any

import pytest

from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.errors import ConfigError, DatasetError
from cocon.own.commands.run_account import account_for_files
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.shards import ShardWriter
from tests.datasets.cases import put
from tests.releases.archives import unpacked

CONFIG = PROGRAM / "config.yaml"


@pytest.fixture
def videos(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in (f"{label}/{number}" for label in ("run", "walk") for number in range(4)):
        put(Path(f"videos/{name}.mp4"), name)


@pytest.fixture
def finished(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A working folder with a project of each kind."""
    monkeypatch.chdir(unpacked("0.12.0", tmp_path))


def run(folder: str, **options: Any) -> Config:
    _, files = describe_folder(Path(folder), Choices(**options), load_config(CONFIG), [CONFIG])
    return load_config(CONFIG, *files)


@pytest.mark.thorough
@pytest.mark.usefixtures("finished")
@pytest.mark.parametrize("name", ["clips", "rec", "tracks", "paired"])
def test_a_folder_is_renamed_and_moved_with_its_views_and_its_table(name: str) -> None:
    Path("disk").mkdir()
    for path in ("side", "imu", "events.csv"):
        shutil.move(path, "disk")
    shutil.move(name, "disk/new")
    before = Path(f"{name}.yaml").read_text()
    planned = run("disk/new", dry_run=True).datasets[name]
    assert Path(f"{name}.yaml").read_text() == before
    assert planned.videos == Path("disk/new")
    for _ in range(2):
        assert run("disk/new").datasets[name] == planned
    assert not Path("new.yaml").exists()


@pytest.mark.usefixtures("finished")
def test_other_files_of_the_same_names_do_not_take_over_a_project() -> None:
    shutil.move("clips", "disk/clips")
    for path in Path("disk").rglob("*.mp4"):
        path.write_text(str(path))
    with pytest.raises(ConfigError, match="write `videos: disk/clips` there"):
        run("disk/clips")


@pytest.mark.usefixtures("finished")
def test_a_model_is_not_replaced_by_one_without_classes() -> None:
    Path("clips.csv").write_text("video,label,split\nwave/1.mp4,,train\n")
    with pytest.raises(DatasetError, match="the model of 'squat', 'wave' would be lost"):
        run("clips")
    shutil.rmtree("results/clips/model")
    run("clips")
    run("unmarked")  # motifs are no classes of the user's


@pytest.mark.usefixtures("videos")
def test_options_after_a_first_dry_run_join_those_of_the_dry_run() -> None:
    run("videos", dry_run=True, subjects="other")
    section = run("videos", published_models=(), recipe="large").datasets["videos"]
    assert (section.recipe, section.published_models, section.follow_folders) == ("large", (), True)
    assert "pose" not in section.views
    assert run("videos", recipe="small").datasets["videos"] == section


@pytest.mark.usefixtures("videos")
def test_edits_after_a_first_dry_run_are_kept() -> None:
    run("videos", dry_run=True, subjects="other")
    settings = Path("videos.yaml")
    settings.write_text(settings.read_text().replace("shards: 1", "shards: 3"))
    section = run("videos", published_models=()).datasets["videos"]
    assert (section.shards, section.published_models) == (3, ())


@pytest.mark.usefixtures("videos")
def test_each_unused_file_is_counted_under_its_reason() -> None:
    config = run("videos", dry_run=True, subjects="other")
    assert account_for_files(config, "videos") == ""
    table = Path("videos.csv")
    table.write_text(table.read_text().replace("run/0.mp4,run,train", "run/0.mp4,run,none"))
    put(Path("videos/run/9.mp4.part"), "half")
    shard = Path("results/videos/shards/rgb/00000.h5")
    with ShardWriter(shard, view="rgb", video_ids=["walk/1"], parameters={}, codec="delta") as writer:
        writer.skip("walk/1", "it has no index")
        writer.finish(max_failed_fraction=1)
    assert account_for_files(config, "videos").partition(".csv): ")[2].split("; ") == [
        "cannot be read (1): videos/walk/1.mp4",
        "neither trained on nor tested, by their split (1): videos/run/0.mp4",
        "not a video, or another format of one (1): videos/run/9.mp4.part",
    ]
    assert "walk/1.mp4,cannot be read,it has no index" in Path("results/videos/unused_files.csv").read_text()


@pytest.mark.usefixtures("finished")
def test_of_all_kinds_of_projects_only_a_stray_sensor_is_unused() -> None:
    for name in ("clips", "rec", "tracks"):
        assert account_for_files(run(name), name) == ""
    shutil.copy(next(Path("imu").rglob("*.csv")), "imu/stray.csv")
    account = account_for_files(run("paired"), "paired")
    assert account.endswith(".csv): empty, or not the imu of any video (1): imu/stray.csv")
