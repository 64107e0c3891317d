"""The one start of a project, from a folder and from videos with labels."""

import csv
import shutil
import sys
from functools import partial
from pathlib import Path

import pytest

from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.datasets.split_checks import check_labels
from cocon.errors import AssetError, DatasetError
from cocon.own.setup.new_project import start_project
from cocon.video import Span
from tests.datasets.cases import put
from tests.own.split.test_recordings import video

CONFIG = PROGRAM / "config.yaml"


def started(videos: Path | list[Video], workdir: Path) -> tuple[list[dict[str, str]], str]:
    """The rows of the table, and what was said."""
    said: list[str] = []
    targets = start_project(
        load_config(CONFIG), "videos", videos, workdir / "fit.yaml", said.append, overwrite=True
    )
    assert targets == ["eval_videos", "model_videos"]
    with (workdir / "fit.csv").open(encoding="utf-8-sig") as lines:
        return list(csv.DictReader(lines)), "\n".join(said)


@pytest.mark.thorough
def test_a_folder_and_its_labelled_paths_get_one_split_by_content(tmp_path: Path) -> None:
    folder = tmp_path / "videos"
    for seed in range(8):
        video(first := folder / "ab"[seed % 2] / f"{seed}.mp4", seed, 10)
        shutil.copy(first, first.with_stem(str(10 + seed)))
    given = [Video(str(path), path, path.parent.name, "", {}) for path in sorted(folder.glob("*/*"))[::-1]]
    rows = started(folder, tmp_path / "one")[0]
    assert started(given, tmp_path / "other")[0] == rows
    assert len({(Path(row["video"]).stem[-1], row["split"]) for row in rows}) == 8


@pytest.mark.parametrize("as_folder", [True, False])
def test_a_class_of_one_group_is_learned_and_named(
    tmp_path: Path, as_folder: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = [f"{label}/p{n}/x.mp4" for label in ("walk", "jump") for n in range(4)]
    paths = [tmp_path / "videos" / name for name in (*names, "fall/p3/x.mp4", "fall/p3/y.mp4")]
    for path in paths:
        put(path, str(path))
    given = [Video(str(path), path, path.parts[-3], path.parts[-2], {}) for path in paths]
    rows, said = started(tmp_path / "videos" if as_folder else given, tmp_path / "work")
    assert "trained on but not tested, since no video can be held out: fall" in said
    assert {(row["label"], row["split"]) for row in rows if row["group"] == "p3"} == {
        (label, "train") for label in ("walk", "jump", "fall")
    }, "a person stays on one side"
    monkeypatch.chdir(tmp_path / "work")
    section = load_config(CONFIG, Path("fit.yaml")).datasets["videos"]
    check_labels(section, list_videos(section))


def test_with_a_container_the_host_needs_no_torch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    given = [Video(f"{n}{c}", tmp_path / f"{n}{c}.mp4", c, "", {}) for n in "12" for c in "ab"]
    start = partial(start_project, name="videos", videos=given, settings=tmp_path / "videos.yaml", tell=print)
    config = load_config(CONFIG)
    with pytest.raises(AssetError, match="need the package torch"):
        start(config)
    assert start(config.model_copy(update={"container": "cocon.sif"}))


def test_ranges_keep_their_times(tmp_path: Path) -> None:
    spans = {"walk": Span(0, 2.5), "jump": Span(2.5, float("inf"))}
    given = [Video(f"{n}{c}", tmp_path / f"{n}.mp4", c, "", {}, span=spans[c]) for n in "12" for c in spans]
    rows = started(given, tmp_path / "work")[0]
    assert [(row["video"], row["split"], row["start"], row["end"]) for row in rows[2:]] == [
        ("2.mp4", "test", "0", "2.5"),
        ("2.mp4", "test", "2.5", ""),
    ]


def test_a_second_fit_of_a_folder_keeps_its_test_clips_unless_most_are_gone(tmp_path: Path) -> None:
    folder = tmp_path / "videos"
    for number in range(8):
        put(folder / "ab"[number % 2] / f"x{number}y.mp4", str(number))
    before = started(folder, tmp_path)[0]
    for number in range(8, 12):
        put(folder / "ab"[number % 2] / f"x{number}y.mp4", str(number))
    assert started(folder, tmp_path)[0] == before, "the run adds the new rows"
    assert "follow_folders: true" in (tmp_path / "fit.yaml").read_text()
    for row in before:
        (folder / row["video"]).unlink()
    assert len(started(folder, tmp_path)[0]) == 4


def test_a_second_fit_stops_rather_than_write_over_an_edited_label(tmp_path: Path) -> None:
    folder = tmp_path / "videos"
    for number in range(8):
        put(folder / "ab"[number % 2] / f"x{number}y.mp4", str(number))
    started(folder, tmp_path)
    table = tmp_path / "fit.csv"
    table.write_text(table.read_text().replace("a/x0y.mp4,a", "a/x0y.mp4,b"))
    (folder / "b").rename(folder / "c")
    with pytest.raises(DatasetError, match="the class 'b' has moved into the folder 'c'"):
        started(folder, tmp_path)
    assert "a/x0y.mp4,b" in table.read_text()


def test_folders_of_sensor_files_get_a_table_that_follows_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for number in range(8):
        rows = (f"{row / 10},{(row * number) % 11}" for row in range(30))
        put(Path("imu", "ab"[number % 2], f"take{number}.csv"), "\n".join(["time,acc_x", *rows]))
    start_project(load_config(CONFIG), "imu", Path("imu"), Path("imu.yaml"), print)
    Path("imu/a/take6.csv").rename("imu/b/take0.csv")
    videos = list_videos(load_config(CONFIG, Path("imu.yaml")).datasets["imu"])
    assert [video.id for video in videos if video.splits["1"] == "test"] == ["b/take0", "b/take7"]
