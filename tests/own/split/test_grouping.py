"""Clips that belong together stay on one side of every split that CoCon chooses."""

import os
import shutil
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.findings import check_videos
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.own.known.set_aside import read_set_aside
from cocon.own.labels.for_training import TrainingReader
from cocon.own.setup.new_table import table_in_words
from cocon.own.split.contents import Contents
from cocon.own.split.links import connected
from cocon.own.tables.video_table import read_videos
from tests.datasets.cases import film, put
from tests.own.split.runs import dataset, run

CLASSES = ("run", "sit", "walk")


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(path: Path, content: str) -> Path:
    return film(path, content) if content and path.suffix == ".mp4" else put(path, content)


def as_videos(*paths: Path) -> list[Video]:
    return [Video(path.stem, path, "", "", {}) for path in paths]


def test_shared_keys_connect_transitively() -> None:
    assert connected(["a", "b", "c", "cb", "", "d", "da"]) == [0, 1, 1, 1, 4, 0, 0]


def test_a_family_has_copies_and_links_but_no_empty_files_or_other_regions(tmp_path: Path) -> None:
    contents = {"a": "one.....", "b": "two.....", "c": "one.....", "d": "", "e": ""}
    paths = [write(tmp_path / f"{name}.mp4", content) for name, content in contents.items()]
    (tmp_path / "link.mp4").symlink_to(paths[1])
    others = ["link.mp4", "a.mp4#xywh=0,0,8,8", "a.mp4#xywh=8,0,8,8", "c.mp4#xywh=8,0,8,8"]
    videos = as_videos(*paths, *(tmp_path / name for name in others))
    assert Contents(None, videos).families == [0, 1, 0, 3, 4, 1, 6, 7, 7]


def test_a_family_has_the_clips_that_share_a_file_of_a_sensor(tmp_path: Path) -> None:
    videos = as_videos(*(write(tmp_path / f"videos/{name}.mp4", name) for name in "abcde"))
    for name, rows in zip("abcde", ["0,1\n1,2\n", "0,1\n1,3\n", "0,1\n1,2\n", "", ""], strict=True):
        write(tmp_path / f"imu/{name}.csv", f"time,x\n{rows}")
    keys = {"videos": tmp_path / "videos", "observed": {"imu": {"files": tmp_path / "imu"}}}
    settings = FolderDataset.model_validate({"kind": "folder", "recipe": "small", "shards": 1} | keys)
    assert Contents(settings, videos).families == [0, 1, 0, 3, 4]


def listed(table: str, **keys: Any) -> dict[str, Video]:
    """Write a table and a distinct file for each row that lacks one, and return the clips by id."""
    for line in table.splitlines()[1:]:
        path = Path("videos", line.split(",")[0])
        if not path.exists():
            write(path, str(path))
    settings = dataset(table=write(Path("labels.csv"), table), **{"auto_split": "folds" not in keys} | keys)
    return {video.id: video for video in list_videos(settings)}


def roles(videos: Mapping[str, Video]) -> dict[str, str]:
    return {name: "/".join(video.splits.values()) for name, video in videos.items()}


def rows(count: int, more: Callable[[int], str] = lambda number: "") -> str:
    return "".join(f"{number:02}.mp4,{CLASSES[number % 2]}{more(number)}\n" for number in range(count))


def test_a_copy_of_a_training_clip_is_not_tested() -> None:
    plain = roles(listed("video,label\n" + rows(16)))
    tested, trained = (min(name for name in plain if plain[name] == role) for role in ("test", "train"))
    shutil.copy(f"videos/{trained}.mp4", f"videos/{tested}.mp4")
    with_copy = roles(listed("video,label\n" + rows(16)))
    assert with_copy[tested] == with_copy[trained]
    assert 4 <= Counter(with_copy.values())["test"] <= 6


@pytest.mark.parametrize("title", ["subject", "Participant ID", "animal_id"])
def test_a_column_of_persons_is_the_group(title: str) -> None:
    videos = listed(f"video,label,{title}\n" + rows(16, lambda number: f",s{number // 2 % 4}"))
    assert {(video.group, video.splits["1"]) for video in videos.values()} == {
        *((f"s{number}", "train") for number in range(3)),
        ("s3", "test"),
    }
    assert {video.group for video in read_videos(Path("labels.csv"), labels=TrainingReader())} == {
        f"s{number}" for number in range(4)
    }


def table_of_paths(pattern: str) -> str:
    """Return a table without groups, in which four persons do each of two classes twice."""
    clips = product(("run", "sit"), range(4), range(2))
    lines = [f"{pattern.format(label, person, take)}.mp4,{label}" for label, person, take in clips]
    return "\n".join(["video,label", *lines])


@pytest.mark.parametrize(
    ("pattern", "prefix"), [("{0}/p{1}/{2}", "p"), ("all/{0}_/p{1}/{2}", "p"), ("{2}_{0}_g{1}", "g")]
)
def test_the_paths_name_the_groups_of_a_table_that_has_none(pattern: str, prefix: str) -> None:
    videos = listed(table_of_paths(pattern)).values()
    sides = {(video.group, video.splits["1"]) for video in videos}
    assert sorted(group for group, _ in sides) == [f"{prefix}{number}" for number in range(4)]
    assert sorted(role for _, role in sides) == ["test", "train", "train", "train"]


def test_of_any_other_folders_those_are_the_groups_that_leave_a_quarter() -> None:
    videos = listed(table_of_paths("year{2}/month{1}/{0}")).values()
    assert {video.group for video in videos} == {f"month{number}" for number in range(4)}


def test_a_kept_split_that_divides_the_folder_of_a_person_is_chosen_again() -> None:
    table = table_of_paths("{0}/p{1}/{2}")
    known = {"known_files": Path("results/known_files.json")}
    listed(table)
    by_take = [f"{line},{'test' if '/1.' in line else 'train'}" for line in table.splitlines()[1:]]
    run(dataset(table=write(Path("labels.csv"), "\n".join(["video,label,split", *by_take])), **known))
    tested = {video.group for video in listed(table, **known).values() if video.splits["1"] == "test"}
    assert len(tested) == 1


def test_a_single_person_is_no_group_and_the_column_group_comes_first() -> None:
    assert listed("video,label,subject\n" + rows(8, lambda number: ",me"))["00"].group == "00"
    assert listed("video,label,subject,group\n" + rows(8, lambda n: f",s{n},g{n // 2}"))["00"].group == "g0"


@pytest.mark.parametrize(
    ("titles", "cells"),
    [
        ("is_train", ["0", "1", ""]),
        ("Train", ["no", "yes", ""]),
        ("is_test", ["True", "False", ""]),
        ("is_train,is_test", ["0,1", "1,0", "0,0"]),
    ],
)
def test_a_column_of_yes_and_no_is_the_split(titles: str, cells: list[str]) -> None:
    table = f"video,label,{titles}\n" + rows(6, lambda number: f",{cells[number // 2]}")
    expected = ["test", "test", "train", "train"]
    assert list(roles(listed(table)).values()) == [*expected, "", ""]
    of_fit = read_videos(Path("labels.csv"), labels=TrainingReader())
    assert [video.splits["1"] for video in of_fit] == expected


def test_a_class_whose_clips_are_copies_of_one_file_goes_untested_and_is_named() -> None:
    for number in range(4):
        write(Path(f"videos/sit/{number}.mp4"), "the same")
        for label in ("run", "walk"):
            write(Path(f"videos/{label}/{number}.mp4"), f"{label} {number}")
    videos = list_videos(dataset())
    assert {video.splits["1"] for video in videos if video.label == "sit"} == {"train"}
    assert "since no video can be held out: sit" in table_in_words(dataset(), videos)


def test_folds_leave_the_class_of_a_single_group_untested(caplog: pytest.LogCaptureFixture) -> None:
    table = (
        "video,label,group\n" + rows(6, lambda number: f",s{number // 2}") + "a.mp4,fall,s1\nb.mp4,odd,s9\n"
    )
    videos = listed(table, folds="leave_one_group_out")
    assert [roles(videos)[name] for name in ("02", "a", "b")] == [
        "train/test/train",
        "train//train",
        "train/train/train",
    ]
    settings = dataset(table="labels.csv", folds="leave_one_group_out")
    check_videos("mine", settings, list(videos.values()), 0)
    assert "trained on but not tested, for lack of test videos: fall, odd" in caplog.text.replace(" and", ",")


def round_with(lines: Iterable[str]) -> Listing:
    table = write(Path("labels.csv"), "\n".join(["video,label,split", *lines]))
    return run(dataset(table=table, use_unlabelled=True, known_files=Path("results/known_files.json")))


def pretrained(listing: Listing) -> set[str]:
    videos = listing.rows_for_pretraining(dataset(), listing.videos)
    return {video.id for video in videos if video.splits["1"] == "train"}


def test_rounds_of_labelling_find_a_quarter_that_was_never_pretrained_on() -> None:
    for number in range(16):
        write(Path(f"videos/{number}.mp4"), str(number))
    first = round_with(["0.mp4,,train"])
    tested, moved, copied, learned = sorted(first.set_aside)
    assert pretrained(first) == set(map(str, range(16))) - first.set_aside
    assert {video.splits["1"] for video in first.videos} == {"train"}, "they are suggested and searched"

    lines = [f"{min(pretrained(first))}.mp4,run,train", f"{tested}.mp4,run,test"]
    assert pretrained(round_with(lines)) == pretrained(first)
    os.rename(f"videos/{moved}.mp4", "videos/moved.mp4")
    shutil.copy(f"videos/{copied}.mp4", "videos/copy.mp4")
    assert pretrained(round_with(lines)) == pretrained(first)
    assert pretrained(round_with([*lines, f"{learned}.mp4,sit,train"])) == pretrained(first) | {learned}
    assert read_set_aside(Path("results")) == {tested, "moved", copied, "copy"}


def test_a_finished_project_sets_groups_aside_only_once_it_has_to_pretrain_again() -> None:
    for number in range(16):
        write(Path(f"videos/{number}.mp4"), str(number))
    assert not round_with(f"{number}.mp4,run,train" for number in range(16)).set_aside
    assert not round_with(["0.mp4,run,train"]).set_aside
    assert len(round_with(["0.mp4,,train", "1.mp4,run,test"]).set_aside) == 4
