"""What a table that follows its folders makes of single changes; test_following_machine.py mixes them."""

import shutil
from collections import Counter
from collections.abc import Iterable
from itertools import product
from pathlib import Path

import pytest

from cocon.config.schema import FolderDataset
from cocon.config.schema.observed import ObservedView
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.folder.followed_table import TableUpdate, restore_rows, start_following
from cocon.own.setup.new_table import write_table_of_folder
from tests.datasets.cases import film, put

VIDEOS = Path("videos")
TABLE = Path("videos.csv")
SECTION = FolderDataset(
    kind="folder",
    recipe="small",
    shards=1,
    videos=VIDEOS,
    table=TABLE,
    use_unlabelled=True,
    follow_folders=True,
)
TWO_CLASSES = [f"{label}/{label[0]}{n}" for label in ("run", "walk") for n in range(8)]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def add(*names: str) -> None:
    for name in names:
        put(VIDEOS / f"{name}.mp4", f"first written as {name}")


def move(source: str, target: str) -> None:
    (VIDEOS / target).parent.mkdir(parents=True, exist_ok=True)
    (VIDEOS / source).rename(VIDEOS / target)


def first_run(names: Iterable[str] = TWO_CLASSES) -> dict[str, tuple[str, str, str]]:
    add(*names)
    write_table_of_folder(SECTION)
    start_following(SECTION)
    return run()


def run() -> dict[str, tuple[str, str, str]]:
    """Update the table, and return the label, the split and the group of each clip."""
    TableUpdate(SECTION).write()
    return {video.id: (video.label, video.splits["1"], video.group) for video in list_videos(SECTION)}


def edit(old: str, new: str) -> None:
    assert old in TABLE.read_text()
    TABLE.write_text(TABLE.read_text().replace(old, new))


def test_a_renamed_class_among_several_labels_is_a_question() -> None:
    first_run()
    edit("run/r0.mp4,run", "run/r0.mp4,walk|run")
    move("walk", "stroll")
    several = SECTION.model_copy(update={"multi_label": True})
    with pytest.raises(DatasetError, match=r"r0\.mp4 'walk\|run', and the class 'walk' has moved into"):
        TableUpdate(several)
    edit("walk|run", "stroll|run")
    TableUpdate(several).write()
    labels = Counter(video.label for video in list_videos(several))
    assert labels == {"run;stroll": 1, "run": 7, "stroll": 8}


def test_new_tracks_join_the_recording_that_their_names_give() -> None:
    settings = SECTION.model_copy(update={"observed": {"tracks": ObservedView(rate=25)}})

    def track(*recordings: int, clips: Iterable[int]) -> None:
        for label, recording, clip in product(("run", "walk"), recordings, clips):
            put(VIDEOS / f"{label}/rec{recording}_{clip}.csv", f"a,{label}\n{recording},{clip}\n")

    track(1, 2, 3, clips=[0, 1])
    write_table_of_folder(settings)
    start_following(settings)
    track(1, 2, 3, 4, clips=[2, 3, 4])
    TableUpdate(settings).write()
    rows = [line.split(",") for line in TABLE.read_text().splitlines()[1:]]
    assert len(rows) == 36
    assert len({(Path(video).name[:4], split, group) for video, _, split, group in rows}) == 4


def test_a_quarter_of_a_new_class_is_tested_and_the_others_stay() -> None:
    before = first_run()
    add(*(f"sit/s{n}" for n in range(8)))
    after = run()
    assert after.items() > before.items()
    assert Counter(row[:2] for name, row in after.items() if name not in before) == {
        ("sit", "train"): 6,
        ("sit", "test"): 2,
    }


def test_clips_that_come_one_by_one_keep_the_share_of_the_test() -> None:
    first_run()
    for number in range(8, 16):
        add(f"run/r{number}")
        clips = run()
    assert Counter(split for label, split, _ in clips.values() if label == "run") == {"train": 12, "test": 4}


def test_a_new_clip_has_the_split_of_its_person_and_a_copy_that_of_its_original() -> None:
    before = first_run(f"{label}/{person}/1" for label in ("run", "walk") for person in "abcd")
    film(VIDEOS / "run/d/1.mp4", "what a copy is known by")
    assert before["run/d/1"] == ("run", "test", "d")
    add("run/d/2", "sit/d/1", "sit/a/1")
    shutil.copy(VIDEOS / "run/d/1.mp4", VIDEOS / "run/copy.mp4")
    after = run()
    assert after["run/d/2"] == after["run/copy"] == ("run", "test", "d")
    assert (after["sit/d/1"], after["sit/a/1"]) == (("sit", "test", "d"), ("sit", "train", "a"))


def test_a_test_clip_that_is_coded_again_joins_its_original() -> None:
    for number in range(16):
        film(VIDEOS / "ab"[number % 2] / f"x{number}y.mp4", str(number))
    before = first_run([])
    name = next(name for name, (_, split, _) in before.items() if split == "test")
    film(VIDEOS / name[0] / "again.avi", name[3:-1], "MJPG")
    assert run()[f"{name[0]}/again"] == before[name]


def test_a_moved_clip_takes_the_group_that_its_folder_names_and_its_side() -> None:
    before = first_run(
        f"{label}/{person}/{n}" for label in ("run", "walk") for person in "abcd" for n in "12"
    )
    move("run/d/1.mp4", "walk/a/3.mp4")
    assert "follows the groups and the copies, and changes for 1 clip" in TableUpdate(SECTION).notices[0]
    del before["run/d/1"]
    assert run() == before | {"walk/a/3": ("walk", "train", "a")}
    assert not TableUpdate(SECTION).is_needed


def test_the_split_follows_the_persons_whom_folders_name_later() -> None:
    first_run()
    for name in TWO_CLASSES:
        label, clip = name.split("/")
        move(f"{name}.mp4", f"{label}/p{int(clip[1]) % 4}/{clip}.mp4")
    sides = {(group, role) for _, role, group in run().values()}
    assert sorted(role for _, role in sides) == ["test", "train", "train", "train"]
    assert not TableUpdate(SECTION).is_needed


@pytest.mark.parametrize("column", ["group", "subject"])
def test_the_split_follows_the_persons_whom_the_table_names_later(column: str) -> None:
    before = first_run()
    lines = [f"{name}.mp4,{label},{role}" for name, (label, role, _) in before.items()]
    if column == "subject":
        lines = [f"{line},{name}" for line, name in zip(lines, before, strict=True)]
    header = "video,label,split," + ("group,subject" if column == "subject" else "group")
    TABLE.write_text("\n".join([header, *(f"{line},p{n % 4}" for n, line in enumerate(lines))]))
    sides = {(int(name[-1]) % 4, role) for name, (_, role, _) in run().items()}
    assert sorted(role for _, role in sides) == ["test", "train", "train", "train"]


def test_a_person_who_has_a_group_in_each_class_goes_to_one_side() -> None:
    add(*(f"{label}/{person}/1" for label in ("run", "walk") for person in "abcd"))
    tested = ("run/d", "walk/a")
    folders = [f"{label}/{person}" for label in ("run", "walk") for person in "abcd"]
    lines = [f"{one}/1.mp4,{one[:-2]},{'test' if one in tested else 'train'},{one}" for one in folders]
    TABLE.write_text("\n".join(["video,label,split,group", *lines]))
    start_following(SECTION)
    sides = {(name.split("/")[1], role) for name, (_, role, _) in run().items()}
    assert sorted(role for _, role in sides) == ["test", "train", "train", "train"]


def test_a_group_whose_split_the_user_has_edited_stays_as_it_is() -> None:
    before = first_run(f"{label}/{person}/1" for label in ("run", "walk") for person in "abcd")
    edit("run/a/1.mp4,run,train", "run/a/1.mp4,run,test")
    assert run() == before | {"run/a/1": ("run", "test", "a")}


def test_a_renamed_person_gets_her_new_name_and_keeps_her_side() -> None:
    first_run(f"{label}/{person}/1" for label in ("run", "walk") for person in "abcd")
    for label in ("run", "walk"):
        move(f"{label}/a", f"{label}/zoe")
        move(f"{label}/d", f"{label}/anna")
    after = run()
    assert [after[f"run/{person}/1"][1:] for person in ("anna", "zoe")] == [
        ("test", "anna"),
        ("train", "zoe"),
    ]


def test_folders_that_were_taken_for_splits_become_classes_and_their_persons_whole() -> None:
    first_run(f"{folder}/{person}/1" for folder in ("train", "test", "walk") for person in "ab")
    move("train", "strength")
    move("test", "balance")
    after = run()
    assert [after[f"{label}/a/1"][0] for label in ("strength", "balance")] == ["strength", "balance"]
    assert {row[1:] for row in after.values() if row[1]} == {("train", "a"), ("test", "b")}
    assert not TableUpdate(SECTION).is_needed


def test_an_edit_outlasts_a_move_and_is_asked_about_once_its_class_is_renamed() -> None:
    first_run([*TWO_CLASSES, "sit/s0", "sit/s1"])
    edit("run/r0.mp4,run", "run/r0.mp4,walk")
    move("run/r0.mp4", "sit/r0.mp4")
    assert "sit/r0.mp4 keeps the label 'walk'" in TableUpdate(SECTION).notices[0]
    assert run()["sit/r0"][0] == "walk"
    move("walk", "stroll")
    with pytest.raises(DatasetError, match="the class 'walk' has moved into the folder 'stroll'") as stop:
        run()
    assert "write 'stroll' in the place of that class" in stop.value.hint
    edit("sit/r0.mp4,walk", "sit/r0.mp4,stroll")
    assert {run()[name][0] for name in ("sit/r0", "stroll/w0")} == {"stroll"}


@pytest.mark.parametrize("merged", [("run/", "walk/"), ("run/", "all/"), ("walk/", "run/")])
def test_classes_are_not_merged_over_a_label_that_was_corrected_between_them(merged: tuple[str, str]) -> None:
    first_run([*TWO_CLASSES, "sit/s0", "sit/s1"])
    edit("run/r0.mp4,run", "run/r0.mp4,walk")
    before = run()
    moves = {f"{name}.mp4": f"{name.replace(*merged)}.mp4" for name in TWO_CLASSES}
    if "all/" in merged:
        moves = {old: new.replace("walk/", "all/") for old, new in moves.items()}
    for old, new in moves.items():
        move(old, new)
    with pytest.raises(DatasetError, match=r"you have labelled \w+/r0\.mp4 'walk'"):
        run()
    for old, new in moves.items():
        move(new, old)
    assert run() == before


@pytest.mark.parametrize("is_new", [False, True])
def test_a_class_that_is_renamed_in_the_table_needs_that_folder_for_further_clips(is_new: bool) -> None:
    first_run()
    edit(".mp4,walk,", ".mp4,Walking,")
    assert {label for label, _, _ in run().values()} == {"Walking", "run"}
    if is_new:
        add("walk/late")
    else:
        move("run/r0.mp4", "walk/late.mp4")
    with pytest.raises(DatasetError, match=r"walk/late\.mp4 would get the label 'walk', but") as stop:
        run()
    assert "rename the folder to Walking" in stop.value.hint
    move("walk", "Walking")
    after = run()
    assert after["Walking/late"][0] == "Walking"
    assert {label for label, _, _ in after.values()} == {"Walking", "run"}


def test_a_class_that_is_merged_in_the_table_may_be_merged_in_the_folders_too() -> None:
    first_run([*TWO_CLASSES, "sit/s0", "sit/s1"])
    edit(".mp4,sit,", ".mp4,walk,")
    run()
    for name in ("s0.mp4", "s1.mp4"):
        move(f"sit/{name}", f"walk/{name}")
    assert Counter(label for label, _, _ in run().values()) == {"run": 8, "walk": 10}


def test_paths_prove_the_encoding_that_excel_has_saved() -> None:
    before = first_run(f"{label}/{person}/1" for label in ("grüßen", "walk") for person in ("Jörg", "Zoe"))
    header, *lines = TABLE.read_text(encoding="utf-8-sig").splitlines()
    TABLE.write_text("\n".join([f"{header},note", *(f"{line},5 €" for line in lines)]), encoding="cp1252")
    assert run() == before
    assert TABLE.read_text(encoding="utf-8-sig").count("5 €") == 4


@pytest.mark.parametrize(("note", "encoding"), [("süß", "cp1252"), ("мышь", "cp1251")])
def test_the_form_and_the_columns_of_a_spreadsheet_stay(note: str, encoding: str) -> None:
    first_run(["run/a", "run/b", "walk/c", "walk/d"])
    lines = [
        "Mice, week 1",
        "File;Class;split;group;note",
        "walk\\d.mp4;walk;Test;d;=1+1",
        "run/b.mp4;run;test;b;",
    ]
    lines += [f'run/a.mp4;run;train;a;"{note}; blurred"', "walk/c.mp4;walk;train;c;"]
    TABLE.write_bytes("\r\n".join(lines).encode(encoding))
    move("run/a.mp4", "walk/a.mp4")
    add("run/e")
    run()
    assert TABLE.read_text(encoding=encoding).splitlines() == [
        *lines[:2],
        "walk/d.mp4;walk;Test;d;=1+1",
        lines[3],
        f'walk/a.mp4;walk;train;a;"{note}; blurred"',
        lines[5],
        "run/e.mp4;run;train;run/e;",
    ]


def test_the_former_paths_of_a_spreadsheet_that_was_open_during_a_run_stop_the_next() -> None:
    first_run()
    former = TABLE.read_text()
    move("walk", "stroll")
    before = run()
    TABLE.write_text(former)
    with pytest.raises(DatasetError, match=r"no row for .stroll/w0\.mp4.*there is no file .walk/w0\.mp4"):
        run()
    assert TABLE.read_text() == former
    TABLE.write_text(former.replace("walk/w", "stroll/w").replace(",walk,", ",stroll,"))
    assert [row[:2] for row in run().values()] == [row[:2] for row in before.values()]
    TABLE.write_text("\n".join(line for line in former.splitlines() if not line.startswith("walk/")))
    restore_rows(SECTION)
    assert run() == before


def test_a_deleted_row_stays_deleted_and_its_test_clip_is_not_trained_on() -> None:
    before = first_run()
    names = [next(name for name in before if before[name][1] == split) for split in ("train", "test")]
    rows = TABLE.read_text().splitlines()
    TABLE.write_text("\n".join(row for row in rows if row.partition(".")[0] not in names))
    for _ in range(2):
        after = run()
        assert [after[name][:2] for name in names] == [("", "train"), ("", "")]
    restore_rows(SECTION)
    assert run() == before


def test_the_levels_keep_their_meaning() -> None:
    before = first_run(f"day1/{name}" for name in TWO_CLASSES)
    add("day2/run/late")
    after = run()
    assert after.items() > before.items()
    assert after["day2/run/late"][0] == "run"


def test_the_last_class_keeps_its_label() -> None:
    before = first_run()
    shutil.rmtree(VIDEOS / "run")
    assert run().items() < before.items()


def test_clips_that_are_sorted_into_classes_get_a_test() -> None:
    first_run(name.partition("/")[2] for name in TWO_CLASSES)
    for name in TWO_CLASSES:
        move(f"{name.partition('/')[2]}.mp4", f"{name}.mp4")
    counts = Counter(row[:2] for row in run().values())
    assert counts == {("run", "train"): 6, ("run", "test"): 2, ("walk", "train"): 6, ("walk", "test"): 2}


def test_a_later_test_folder_makes_no_test_clip_a_training_clip() -> None:
    before = first_run(f"train/{name}" for name in TWO_CLASSES)
    add("test/run/t", "test/walk/t")
    move("train/walk", "train/stroll")
    move("test/walk", "test/stroll")
    after = run()
    assert [after[name.replace("walk", "stroll")][1] for name in before] == [
        row[1] for row in before.values()
    ]
    assert after["test/stroll/t"][:2] == ("stroll", "test")


def test_clips_that_are_out_of_reach_stop_the_run() -> None:
    put(Path("disk/s0.mp4"), "sitting")
    VIDEOS.mkdir()
    (VIDEOS / "sit").symlink_to("../disk")
    before = first_run()
    Path("disk").rename("unmounted")
    with pytest.raises(DatasetError, match=r"videos/sit is a link to \.\./disk, which is missing"):
        run()
    VIDEOS.rename("elsewhere")
    VIDEOS.mkdir()
    with pytest.raises(DatasetError, match="17 of 17 clips are missing"):
        run()
    Path("elsewhere").replace(VIDEOS)
    Path("unmounted").rename("disk")
    assert run() == before


def test_a_clip_that_is_left_out_stays_so_after_a_move_and_without_its_row() -> None:
    first_run(f"{split}/{name}" for split in ("train", "test") for name in TWO_CLASSES)
    edit("train/run/r0.mp4,run,train", "train/run/r0.mp4,run,none")
    move("train/run/r0.mp4", "incoming/run/r0.mp4")
    run()
    move("incoming/run/r0.mp4", "train/run/r0.mp4")
    assert run()["train/run/r0"][1] == ""
    edit("train/run/r0.mp4,run,none,train/run/r0\n", "")
    assert run()["train/run/r0"][1] == ""


def test_a_copy_of_a_clip_that_is_left_out_is_left_out() -> None:
    first_run()
    edit("run/r0.mp4,run,train", "run/r0.mp4,run,none")
    film(VIDEOS / "run/r0.mp4", "what a copy is known by")
    shutil.copy(VIDEOS / "run/r0.mp4", VIDEOS / "run/copy.mp4")
    assert run()["run/copy"][1] == ""


def test_a_new_clip_of_a_person_who_is_left_out_is_left_out() -> None:
    persons = ("anna", "bob", "cem", "dora")
    before = first_run(
        f"{label}/{person}/{n}" for label in ("run", "walk") for person in persons for n in "12"
    )
    for name in (name for name in before if "/bob/" in name):
        label, split, _ = before[name]
        edit(f"{name}.mp4,{label},{split}", f"{name}.mp4,{label},none")
    add("run/bob/3")
    shutil.copy(VIDEOS / "walk/bob/1.mp4", VIDEOS / "walk/bob/copy.mp4")
    assert [row[1] for name, row in run().items() if "/bob/" in name] == [""] * 6


def test_empty_files_are_no_copies_of_an_empty_test_file() -> None:
    before = first_run()
    tested = next(name for name in before if before[name][1] == "test")
    (VIDEOS / f"{tested}.mp4").write_bytes(b"")
    for number in range(4):
        (VIDEOS / f"run/{number}empty.mp4").touch()
    assert Counter(row[1] for name, row in run().items() if "empty" in name) == {"train": 3, "test": 1}


def test_a_new_group_takes_at_most_half_of_a_rare_class_into_the_test() -> None:
    first_run([*(f"run/{person}/{n}" for person in "abcd" for n in "12"), "sit/a/1", "sit/b/1", "sit/d/1"])
    add(*(f"run/{person}/{n}" for person in "efgh" for n in "12"), "sit/h/1", "sit/h/2")
    after = run()
    assert (after["sit/d/1"][1], after["sit/h/1"][1], after["run/g/1"][1]) == ("test", "train", "test")


def test_no_class_stays_a_group_once_a_wrong_layout_is_undone() -> None:
    before = first_run()
    for label in ("run", "walk"):
        move(label, f"day1/{label}")
        add(f"day2/{label}/late")
    run()
    for label in ("run", "walk"):
        move(f"day1/{label}", label)
        move(f"day2/{label}/late.mp4", f"{label}/late.mp4")
    after = run()
    assert all(group not in ("run", "walk") for _, _, group in after.values())
    assert [after[name][0] for name in before] == [label for label, _, _ in before.values()]
    assert Counter(label for label, split, _ in after.values() if split == "test") == {"run": 2, "walk": 2}
