from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.folder import listing
from cocon.own.split.dealing import groups_to_test
from cocon.signals.recordings import as_recordings, files_in
from tests.datasets.cases import put, section


class Row(NamedTuple):
    video: str
    label: str
    split: str
    group: str


class FolderTable(NamedTuple):
    rows: list[Row]
    labels: tuple[str, ...]
    is_split: bool


def table_from_folder(folder: Path) -> FolderTable:
    videos = listing.list_videos(section("folder", videos=folder))
    rows = [
        Row(one.path.relative_to(folder).as_posix(), one.label, one.splits["1"], one.group) for one in videos
    ]
    return FolderTable(rows, tuple(sorted({row.label for row in rows} - {""})), not videos[0].is_dealt)


def table_of(folder: Path, *names: str) -> FolderTable:
    for name in names:
        put(folder / name)
    return table_from_folder(folder)


def rows_of(table: FolderTable) -> list[tuple[str, str, str]]:
    return [(row.video, row.label, row.split) for row in table.rows]


def untested(table: FolderTable) -> set[str]:
    return set(table.labels) - {row.label for row in table.rows if row.split == "test"}


def test_the_folders_are_the_classes_and_the_last_videos_are_tested(tmp_path: Path) -> None:
    names = [f"{label}/clip{number}.MP4" for label in ("run", "walk") for number in (1, 2, 9, 10)]
    table = table_of(tmp_path, *names, "walk/notes.txt", "walk/._clip1.mp4", ".cache/x.mp4")
    assert rows_of(table) == [
        (name, name.partition("/")[0], "test" if "10" in name else "train") for name in names
    ]
    assert table.labels == ("run", "walk")
    assert table.rows[0].group == "clip1", "the number may be that of a person"
    assert not table.is_split
    assert table_from_folder(tmp_path) == table


@pytest.mark.parametrize(
    "layout", ["{role}/{label}/{name}", "{label}/{role}/{name}", "all/{role}/v/{label}/{name}"]
)
def test_folders_of_roles_are_the_splits(tmp_path: Path, layout: str) -> None:
    roles = {"Training": "train", "val": "validation", "testing": "test"}
    wanted = {
        layout.format(role=role, label=label, name=f"{role}.mp4"): (label, meaning)
        for role, meaning in roles.items()
        for label in ("run", "test walk")
    }
    table = table_of(tmp_path, *wanted)
    assert {row.video: (row.label, row.split) for row in table.rows} == wanted
    assert table.is_split


def test_validation_videos_are_tested_where_no_others_are(tmp_path: Path) -> None:
    table = table_of(
        tmp_path, "train/a/1.mp4", "train/b/2.mp4", "valid/a/3.mp4", "valid/b/4.mp4", "intro.mp4"
    )
    assert rows_of(table) == [
        ("intro.mp4", "", ""),
        ("train/a/1.mp4", "a", "train"),
        ("train/b/2.mp4", "b", "train"),
        ("valid/a/3.mp4", "a", "test"),
        ("valid/b/4.mp4", "b", "test"),
    ]


def test_a_class_may_have_the_name_of_a_role(tmp_path: Path) -> None:
    table = table_of(tmp_path, *(f"{label}/{n}.mp4" for label in ("bus", "train") for n in "12"))
    assert table.labels == ("bus", "train")
    assert not table.is_split


@pytest.mark.parametrize(
    "name", ["{label}/{group}/{n}.mp4", "{label}/v_{label}_{group}_c0{n}.avi", "x/{label}/{group}/a/{n}.mp4"]
)
def test_groups_are_never_divided(tmp_path: Path, name: str) -> None:
    names = [
        name.format(label=label, group=f"g{group}", n=n)
        for label in ("a", "b", "c")
        for group in range(5, 13)
        for n in (1, 2)
    ]
    table = table_of(tmp_path, *names)
    expected = {(f"g{group}", "test" if group > 10 else "train") for group in range(5, 13)}
    assert {(row.group, row.split) for row in table.rows} == expected


@pytest.mark.parametrize(("larger", "smaller"), [("rec1", "rec2"), ("anna", "ben")])
def test_a_recording_that_gives_most_of_a_class_is_not_divided(
    tmp_path: Path, larger: str, smaller: str
) -> None:
    stems = [*(f"{larger}_{n}" for n in range(7)), *(f"{smaller}_{n}" for n in range(3))]
    names = [f"{label}/{stem}.mp4" for label in ("sit", "walk") for stem in stems]
    table = table_of(tmp_path, *names, f"rare/{larger}_7.mp4", f"rare/{larger}_8.mp4")
    tested = {row.video for row in table.rows if row.split == "test" and row.label != "rare"}
    assert tested == {name for name in names if smaller in name}


@pytest.mark.parametrize("suffix", [".csv", "DLC_resnet50_miceshuffle1_5.csv"])
@pytest.mark.parametrize(("stem", "groups"), [("rec{rec}_00{n}", 3), ("{label}_{rec}{n}", 15)])
def test_tracks_are_grouped_by_their_names_and_not_decoded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, stem: str, groups: int, suffix: str
) -> None:
    monkeypatch.delattr("cocon.own.split.comparing.look_of")
    for label, rec, n in product(("sit", "walk"), range(3), range(5)):
        name = f"{label}/{stem.format(label=label, rec=rec, n=n)}{suffix}"
        put(tmp_path / name, name)
    with as_recordings(files_in(tmp_path, 25)):
        table = table_from_folder(tmp_path)
    assert len({(row.group, row.split) for row in table.rows}) == groups
    assert not untested(table)


def test_a_recording_may_give_nine_tenths_of_a_class(tmp_path: Path) -> None:
    sizes = {"sit/rec1": 17, "sit/rec2": 1, "sit/rec3": 1, "walk/rec4": 18, "walk/rec5": 2}
    table = table_of(tmp_path, *(f"{name}_{n}.mp4" for name, size in sizes.items() for n in range(size)))
    assert {row.group for row in table.rows if row.split == "train"} == {"rec1", "rec4"}


def test_the_smaller_recording_of_a_sensor_is_tested_whatever_its_name(tmp_path: Path) -> None:
    stems = [*(f"rec1_{n}" for n in range(4)), *(f"rec2_{n}" for n in range(16))]
    for label, stem in product(("sit", "walk"), stems):
        put(tmp_path / f"{label}/{stem}.csv", label + stem)
    with as_recordings(files_in(tmp_path, 25)):
        rows = table_from_folder(tmp_path).rows
    assert {(Path(row.video).name[:4], row.split) for row in rows} == {("rec1", "test"), ("rec2", "train")}


def test_recordings_that_would_leave_no_class_its_quarter_are_no_groups(tmp_path: Path) -> None:
    pairs = ["a/rec1", "a/rec2", "b/rec2", "b/rec3", "c/rec1", "c/rec3"]
    table = table_of(tmp_path, *(f"{pair}_{n}.mp4" for pair in pairs for n in range(4)))
    assert sorted(row.label for row in table.rows if row.split == "test") == list("aabbcc")


@pytest.mark.parametrize(
    ("name", "count"), [("IMG_{n}", 12), ("{label}_{n}", 12), ("{label} ({n})", 12), ("sample_{n}", 19)]
)
def test_the_word_before_a_running_number_is_no_recording(tmp_path: Path, name: str, count: int) -> None:
    stems = [name if n < count else "VID_{n}" for n in range(20)]
    names = [
        f"{label}/{stem.format(label=label, n=n)}.mp4"
        for label in ("sit", "walk")
        for n, stem in enumerate(stems)
    ]
    table = table_of(tmp_path, *names)
    assert len({(row.label, row.group) for row in table.rows}) == 40
    assert sum(row.split == "test" for row in table.rows) == 10


def test_a_person_stays_whole_even_if_a_class_goes_untested(tmp_path: Path) -> None:
    pairs = ["a/1", "a/2", "b/2", "b/3", "c/1", "c/3"]
    table = table_of(
        tmp_path, *(f"{pair}/{n}.mp4" for pair in pairs for n in "xy"), "one/9/x.mp4", "one/9/y.mp4"
    )
    sides = {(row.group, row.split) for row in table.rows}
    assert sides == {("1", "train"), ("2", "train"), ("3", "test"), ("9", "train")}
    assert untested(table) == {"a", "one"}


@pytest.mark.parametrize("names", [("a.mp4", "b.mp4"), ("walk/a.mp4", "walk/b.mp4"), ("a.mp4", "walk/b.mp4")])
def test_without_classes_the_videos_are_learned_from(tmp_path: Path, names: tuple[str, ...]) -> None:
    table = table_of(tmp_path, *names)
    assert rows_of(table) == [(name, "", "train") for name in names]
    assert table.labels == ()


def test_links_are_followed_and_circles_end(tmp_path: Path) -> None:
    put(tmp_path / "disk" / "a.mp4")
    put(tmp_path / "videos" / "run" / "b.mp4")
    (tmp_path / "videos" / "walk").symlink_to(tmp_path / "disk")
    (tmp_path / "videos" / "run" / "up").symlink_to(tmp_path / "videos")
    (tmp_path / "videos" / "run" / "itself").symlink_to("itself")
    assert [row.video for row in table_of(tmp_path / "videos").rows] == ["run/b.mp4", "walk/a.mp4"]


def test_a_folder_without_videos_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(DatasetError, match="has no videos"):
        table_from_folder(tmp_path)
    with pytest.raises(DatasetError, match="there is no folder"):
        table_from_folder(tmp_path / "no")


def test_files_may_have_names_that_are_alike(tmp_path: Path) -> None:
    table_of(tmp_path, "run/clip 1.mp4", "run/clip1.mp4", "walk/a.mp4", "walk/b.mp4")
    groups = [video.group for video in list_videos(section("folder", videos=tmp_path))]
    assert groups == ["run/clip 1", "run/clip1", "walk/a", "walk/b"]


@pytest.mark.parametrize(
    "names",
    [
        ("train_clips", "val_clips", "test_clips"),
        ("01_Training Data (2023)", "02 valid", "3-testing"),
        ("myTrainVideos", "myDevVideos", "myTestVideos"),
        ("train", "validation_v2", "hold-out"),
        ("trainval_old_camera", "dev1", "final test"),
    ],
)
def test_the_names_of_splits_count_whatever_words_stand_around_them(
    tmp_path: Path, names: tuple[str, ...]
) -> None:
    wanted = {
        f"{name}/{label}/a.mp4": (label, role)
        for name, role in zip(names, ("train", "validation", "test"), strict=True)
        for label in ("run", "walk")
    }
    assert {row.video: (row.label, row.split) for row in table_of(tmp_path, *wanted).rows} == wanted


@pytest.mark.parametrize(
    "classes", [("train_station", "test_drive"), ("weight training", "driving test", "run")]
)
def test_classes_may_have_the_words_of_splits(tmp_path: Path, classes: tuple[str, ...]) -> None:
    persons = ("anna/", "ben/") if len(classes) > 2 else ("",)
    names = [f"{label}/{person}{n}.mp4" for label in classes for person in persons for n in "12"]
    assert table_of(tmp_path, *names).labels == tuple(sorted(classes))


def test_a_backup_beside_the_training_folder_is_not_used(tmp_path: Path) -> None:
    names = [f"{split}/{label}/a.mp4" for split in ("train", "train_old", "test") for label in "ab"]
    assert {row.split for row in table_of(tmp_path, *names).rows if "old" in row.video} == {""}


@pytest.mark.parametrize("loose", ["test/x.mp4", "test/unknown/x.mp4"])
@pytest.mark.parametrize("labelled", [("train", "val"), ("train",)])
def test_a_test_folder_without_labels_is_set_aside(
    tmp_path: Path, loose: str, labelled: tuple[str, ...]
) -> None:
    names = [f"{split}/{label}/{n}.mp4" for split in labelled for label in "ab" for n in "1234"]
    rows = rows_of(table_of(tmp_path, loose, *names))
    assert rows[0] == (loose, "", "")
    tested = [name for name in names if name.startswith("val")] or ["train/a/4.mp4", "train/b/4.mp4"]
    assert rows[1:] == [(name, name.split("/")[1], "test" if name in tested else "train") for name in names]


def test_a_test_folder_may_lie_among_the_classes(tmp_path: Path) -> None:
    assert rows_of(table_of(tmp_path, "a/1.mp4", "b/2.mp4", "test/a/3.mp4", "test/b/4.mp4")) == [
        ("a/1.mp4", "a", "train"),
        ("b/2.mp4", "b", "train"),
        ("test/a/3.mp4", "a", "test"),
        ("test/b/4.mp4", "b", "test"),
    ]


def test_the_frequent_class_does_not_take_most_groups_of_a_rare_one() -> None:
    persons = [*range(1, 13), *range(9, 13)]
    assert groups_to_test(persons, [("walk",)] * 12 + [("fall",)] * 4) == {7, 8, 12}


def test_clips_without_a_class_may_have_a_folder(tmp_path: Path) -> None:
    table = table_of(
        tmp_path, *(f"{folder}/{folder[-1]}{n}.mp4" for folder in ("a", "b", "_unlabeled") for n in "1234")
    )
    assert table.labels == ("a", "b")
    assert {row.label for row in table.rows if row.video.startswith("_")} == {""}
