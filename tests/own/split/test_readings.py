"""Whatever way of naming a person or a take: every entrance keeps them whole, and every class has a test."""

import csv
import os
import shutil
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import pytest

from cocon.datasets.manifest import Facts, Video, write_manifest
from cocon.datasets.registry import list_videos
from cocon.files.read_once import read_once
from cocon.own.folder.followed_table import TableUpdate, start_following
from cocon.own.setup.new_table import write_table_of_folder, write_table_of_given
from cocon.own.split import memory
from cocon.own.split.account import groups_in_words, readings_to_keep, refuse_without_test
from tests.datasets.cases import film, put, refusal
from tests.own.split.runs import dataset, run

CLASSES = ("sit", "walk", "hand shaking", "GolfSwing")
PERSONS = ("anna", "ben", "cem", "dora", "eli", "fay", "gus", "hal", "ida")
#: Each has the class, the person's number ``p`` and name, and the number ``t`` of the take.
NAMINGS = (
    "{label}/{label}_subject{p:02}_take{t}",
    "{label}/{label}_s{p:02}_t{t}",
    "{label}/S001C001P{p:03}R{t:03}A{c:03}",
    "{label}/a{c}_s{p}_t{t}_color",
    "{label}/{name}_{label}_{t}",
    "{label}/{label}-{name}-{t}",
    "{label}/trial {t} Participant {p}",
    "{label}/{label}_{p}_{t}",
    "{label}/person{p:02}_{label}_d{t}_uncomp",
    "{label}/v_{label}_g{p:02}_c{t:02}",
    "{label}/{name}/{t}",
    "{label}/cam{t}/{p}",
    "{label}/{label}-{p:02}-cam{t}",
    "{label}/2024-03-{p:02}_10-{c}{t}-00",
    "{label}/{label}_{name}{t}",
    "{label}/day{t}/mouse{p}",
    "{label}/rec{p}_{c}{t:02}",
)
KNOWN = {"known_files": Path("results/known_files.json")}
OF_TABLE = KNOWN | {"table": Path("labels.csv"), "auto_split": True, "use_unlabelled": True}
FOLLOWED = KNOWN | {"table": Path("videos.csv"), "use_unlabelled": True, "follow_folders": True}

Rows = dict[str, tuple[str, str, str]]
"""The label, the role and the group of each clip."""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(memory, "cache_folder", lambda: tmp_path / "cache")


def write(labels: Mapping[str, str]) -> None:
    """Write files that show nothing, so that only their names speak, and a table of their labels."""
    for name in labels:
        put(Path(f"videos/{name}.mp4"))
    put(Path("labels.csv"), "\n".join(["video,label", *(f"{name}.mp4,{labels[name]}" for name in labels)]))


def planted(naming: str, classes: Iterable[str], persons: int, takes: int) -> dict[str, tuple[str, int]]:
    """Write the clips of some persons, and return the class and the person of each."""
    clips = {
        naming.format(label=label, c=c, p=p, name=PERSONS[p - 1], t=t): (label, p)
        for (c, label), p, t in product(enumerate(classes, 1), range(1, persons + 1), range(1, takes + 1))
    }
    write({name: label for name, (label, _) in clips.items()})
    return clips


def rows_of(videos: Iterable[Video]) -> Rows:
    return {video.id: (video.label, video.splits["1"], video.group) for video in videos}


def by_folder(**keys: Any) -> Rows:
    settings = dataset(**FOLLOWED | keys)
    if Path("videos.csv").exists():
        TableUpdate(settings).write()
    else:
        start_following(settings, new=write_table_of_folder(settings))
    return rows_of(run(settings).videos)


def by_fit() -> Rows:
    with Path("labels.csv").open() as file:
        given = [
            Video(video, Path("videos", video), label, "", {}) for video, label in list(csv.reader(file))[1:]
        ]
    Random(0).shuffle(given)
    settings = dataset(table="fit.csv")
    write_table_of_given(settings, given)
    return rows_of(list_videos(settings))


def by_settings(**keys: Any) -> Rows:
    settings = dataset(**keys)
    rows = rows_of(run(settings).videos)
    assert rows_of(list_videos(settings)) == rows, "the jobs of a run list what it has planned"
    return rows


ENTRANCES: dict[str, Callable[[], Rows]] = {
    "folder": by_folder,
    "described": lambda: by_settings(**KNOWN),
    "table": lambda: by_settings(**OF_TABLE),
    "untracked": lambda: by_settings(**OF_TABLE, track_videos=False),
    "several labels": lambda: by_settings(**OF_TABLE, multi_label=True),
    "fit": by_fit,
}


def through_every_entrance() -> Rows:
    found = {}
    for entrance, enter in ENTRANCES.items():
        shutil.rmtree("results", ignore_errors=True)
        found[entrance] = enter()
    of_fit = found.pop("fit")  # it names a group from the folder that its clips share
    assert found == dict.fromkeys(found, found["folder"])
    assert {name: row[:2] for name, row in of_fit.items()} == {
        name: row[:2] for name, row in found["folder"].items()
    }
    groups = {(of_fit[name][2], row[2]) for name, row in found["folder"].items()}
    assert len(groups) == len(dict(groups)) == len({group for _, group in groups})
    return found["folder"]


def assert_quarters(rows: Rows) -> None:
    sizes = Counter(label for label, _, _ in rows.values())
    tested = Counter(label for label, role, _ in rows.values() if role == "test")
    assert all(size / 10 <= tested[label] <= 0.4 * size for label, size in sizes.items()), tested


def divided(rows: Rows, clips: Mapping[str, tuple[str, int]]) -> set[int]:
    sides = {(clips[name][1], role) for name, (_, role, _) in rows.items()}
    return {person for person, role in sides if role == "test" and (person, "train") in sides}


@pytest.mark.parametrize("naming", NAMINGS)
@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.thorough) for seed in range(1, 9))]
)
def test_every_entrance_gives_the_same_rows_without_a_leak(naming: str, seed: int) -> None:
    random = Random(f"{naming}{seed}")
    classes = random.sample(CLASSES, random.randint(2, 4))
    layout = random.choice(["{}", "{}", "all/{}", "train/{}"])
    clips = planted(layout.format(naming), classes, random.randint(4, 9), random.randint(2, 5))
    for name in random.sample(sorted(clips), len(clips) // 12):  # nobody's data are complete
        Path(f"videos/{name}.mp4").unlink()
        del clips[name]
    write({name: label for name, (label, _) in clips.items()})
    rows = through_every_entrance()
    assert {name: label for name, (label, _, _) in rows.items()} == {name: clips[name][0] for name in clips}
    assert not divided(rows, clips)
    assert_quarters(rows)


@pytest.mark.parametrize(
    "layout", ["{role}/{label}/{n}", "{label}/{role}/{n}", "all/{role}_clips/{label}/{n}"]
)
def test_folders_give_the_split_at_every_entrance(layout: str) -> None:
    clips = product(("train", "test"), ("sit", "walk"), range(4))
    roles = {layout.format(role=role, label=label, n=n): (label, role) for role, label, n in clips}
    write({name: label for name, (label, _) in roles.items()})
    assert {name: row[:2] for name, row in through_every_entrance().items()} == roles


def test_a_test_folder_fills_in_the_rows_that_a_table_lacks() -> None:
    write({f"test/{label}/{n}": label for label in ("sit", "walk") for n in "12"})
    write({f"train/{label}/{n}": label for label in ("sit", "walk") for n in "1234"})
    rows = by_settings(**OF_TABLE)
    assert [rows[f"test/{label}/1"][:2] for label in ("sit", "walk")] == [("sit", "test"), ("walk", "test")]


def test_a_split_of_the_table_wins_but_an_unlisted_test_clip_is_not_trained_on() -> None:
    write(dict.fromkeys(["train/a", "train/b", "train/unlisted", "test/c", "test/unlisted"], ""))
    put(
        Path("labels.csv"),
        "video,label,split\ntrain/a.mp4,sit,train\ntrain/b.mp4,sit,test\ntest/c.mp4,sit,train",
    )
    roles = [role for _, role, _ in by_settings(**OF_TABLE).values()]
    assert roles == ["train", "", "train", "test", "train"]


def test_a_test_folder_without_labels_is_neither_tested_nor_trained_on() -> None:
    write({f"test/{n}": "" for n in range(8)})
    write({f"train/{n}": CLASSES[n % 2] for n in range(8)})
    rows = by_settings(**OF_TABLE)
    assert Counter((name[:5], role) for name, (_, role, _) in rows.items()) == {
        ("test/", ""): 8,
        ("train", "train"): 6,
        ("train", "test"): 2,
    }


@pytest.mark.parametrize(
    "naming",
    ["{label}/VID_2024030{t}_1{c}{p}000", "{label}/{label}_subject{t}_{c}{p}", "{label}/{label}_{c}{t}{p}"],
)
def test_a_join_that_leaves_no_quarter_is_not_taken(naming: str) -> None:
    planted(naming, CLASSES[:3], 8, 2)
    assert_quarters(through_every_entrance())


@pytest.mark.parametrize("word", ["{label}", "x{label}x"])
def test_a_corrected_label_does_not_make_its_class_a_group(word: str) -> None:
    labels = {
        f"{word.format(label=label)}_{c}{n:02}": label for c, label in enumerate(CLASSES) for n in range(20)
    }
    labels[min(labels)] = "walk"
    write(labels)
    rows = by_settings(**OF_TABLE)
    assert_quarters(rows)
    labels[max(labels)] = "sit"
    write(labels)
    assert {name: row[1:] for name, row in by_settings(**OF_TABLE).items()} == {
        name: row[1:] for name, row in rows.items()
    }


def test_running_numbers_do_not_chain_the_scenes() -> None:
    for (room, label), number in product(enumerate(CLASSES[:2]), range(24)):
        film(Path(f"videos/{label}/{number}.mp4"), f"{label}{number}", room=1 + 4 * room + number // 6)
    assert len({group for _, _, group in by_settings().values()}) == 8


def test_two_readings_that_exclude_each_other_are_a_question() -> None:
    clips = planted("{label}/{name}_room{t}", CLASSES[:2], 4, 4)
    with refusal("room# (room1, room2, room3 and 1 more) or word1 (anna, ", hint="--group-by 'word1'"):
        by_settings(**OF_TABLE)
    assert not divided(by_settings(**OF_TABLE, group_by=["word1"]), clips)


@pytest.mark.parametrize("enter", [by_folder, lambda **keys: by_settings(**OF_TABLE | keys)])
def test_one_key_changes_the_groups(enter: Callable[..., Rows]) -> None:
    planted("{label}/subject{p}_day{t}", CLASSES[:2], 8, 4)
    for key, groups in [(None, 8), (["subject#"], 8), (["day#"], 4), ([], 64), (["subject#"], 8)]:
        rows = enter(group_by=key)
        assert len({row[1:] for row in rows.values()}) == groups
        assert_quarters(rows)
        assert enter(group_by=key) == rows


def test_the_run_says_what_the_group_is_and_keeps_it() -> None:
    planted(NAMINGS[0], CLASSES[:2], 4, 2)
    videos = list_videos(dataset())
    assert readings_to_keep(videos) == ["subject#"]
    assert groups_in_words(videos).startswith(
        "Files that share the number after 'subject' (subject#) are one group: sit/sit_subject01_take1 is in "
        "'subject01', one of 4."
    )


def test_the_run_names_the_persons_that_are_too_few_to_be_groups() -> None:
    planted(NAMINGS[0], CLASSES[:2], 2, 4)
    assert "One subject may be both trained on and tested; --group-by" in groups_in_words(
        list_videos(dataset())
    )


def test_few_and_uneven_persons_are_kept_whole_if_any_choice_leaves_the_quarters() -> None:
    counts = {"walk": (4, 1, 2, 1), "run": (6, 2, 3, 1), "jump": (5, 6, 4, 6)}
    clips = {
        f"{label}/mouse{p}_{t}": (label, p)
        for label in counts
        for p in range(4)
        for t in range(counts[label][p])
    }
    write({name: label for name, (label, _) in clips.items()})
    rows = by_settings()
    assert not divided(rows, clips)
    assert_quarters(rows)


@pytest.mark.parametrize("naming", ["{label}/{name}_session{t}/video", "{label}/2024-03-0{t}/{name}"])
def test_a_person_beside_a_day_in_the_folders_is_a_question(naming: str) -> None:
    clips = planted(naming, CLASSES[:2], 4, 4)
    with refusal(" (anna, ben, "):
        by_settings()
    assert not divided(by_settings(group_by=["word1"]), clips)


def test_a_folder_within_one_class_changes_no_known_row() -> None:
    labels = {f"{label}/{n}{label[0]}x": label for label in CLASSES[:2] for n in range(8)}
    write(labels)
    before = by_settings(**OF_TABLE)
    Path("videos/sit").rename("videos/first")
    write(
        {name.replace("sit/", "first/"): label for name, label in labels.items()}
        | {f"second/{n}y": "sit" for n in "123"}
    )
    after = by_settings(**OF_TABLE)
    assert {name: after[name.replace("sit/", "first/")] for name in before} == before


def test_names_that_the_key_does_not_read_are_guessed() -> None:
    clips = planted(NAMINGS[0], CLASSES[:2], 4, 2)
    by_settings(**KNOWN, group_by=["subject#"])
    clips |= {
        name: (label, 10 + p)
        for name, (label, p) in planted("{label}/Mouse{p}Take{t}", CLASSES[:2], 4, 3).items()
    }
    rows = by_settings(**KNOWN, group_by=["subject#"])
    assert not divided(rows, clips)
    assert len({group for _, _, group in rows.values()}) == 8


@pytest.mark.parametrize("enter", [by_folder, ENTRANCES["described"], ENTRANCES["several labels"]])
def test_new_clips_join_their_persons_and_change_no_row(enter: Callable[[], Rows]) -> None:
    planted(NAMINGS[1], CLASSES[:2], 4, 2)
    before = enter()
    clips = planted(NAMINGS[1], CLASSES[:3], 8, 3)
    after = enter()
    assert after.items() > before.items()
    assert not divided(after, clips)
    assert_quarters(after)


@pytest.mark.parametrize(
    ("naming", "group_of", "tested"),
    [
        (NAMINGS[0], lambda name: name, "take2"),
        ("{label}/cam{t}/{p}", lambda name: name.split("/")[1], "cam2"),
        ("{label}/{label}_{t}{p}", lambda name: min(name, "sit/sit_11") if "sit" in name else name, "walk_2"),
    ],
    ids=["persons", "cameras", "a class as one group"],
)
@pytest.mark.parametrize("entrance", ["folder", "described"])
def test_a_split_from_before_the_table_is_corrected_once(
    entrance: str, naming: str, group_of: Callable[[str], str], tested: str
) -> None:
    clips = planted(naming, CLASSES[:2], 8, 2)
    former = [
        Video(name, f"videos/{name}.mp4", label, group_of(name), {"1": "test" if tested in name else "train"})
        for name, (label, _) in clips.items()
    ]
    write_manifest(Path("results/manifest.csv"), former)
    if entrance == "folder":
        lines = [f"{video.id}.mp4,{video.label},{video.splits['1']},{video.group}" for video in former]
        put(Path("videos.csv"), "\n".join(["video,label,split,group", *lines]))
        start_following(dataset(**FOLLOWED))
    rows = ENTRANCES[entrance]()
    assert_quarters(rows)
    assert "walk_2" in tested or not divided(rows, clips)
    assert ENTRANCES[entrance]() == rows


def test_a_sound_split_from_before_the_table_stays() -> None:
    clips = planted("{label}/{label}_{p}", CLASSES[:2], 8, 1)
    former = [
        Video(
            name, f"videos/{name}.mp4", label, name, {"1": "test" if (p + len(label)) % 4 == 0 else "train"}
        )
        for name, (label, p) in clips.items()
    ]
    missing = next(video for video in former if video.splits["1"] == "test")
    missing.path.unlink()
    write_manifest(Path("results/manifest.csv"), former, {missing.id: Facts(status="missing")})
    assert by_settings(**OF_TABLE) == by_settings(**OF_TABLE) == rows_of(former)


@pytest.mark.parametrize(("key", "groups"), [(["rec#"], 4), ([], 16)])
def test_sound_groups_from_before_the_table_outlast_the_key_that_names_them(
    key: list[str], groups: int
) -> None:
    clips = planted(NAMINGS[-1], CLASSES[:2], 4, 2)
    former = [
        Video(name, f"videos/{name}.mp4", label, f"sit/rec{p}_101", {"1": "test" if p == 2 else "train"})
        for name, (label, p) in clips.items()
    ]
    write_manifest(Path("results/manifest.csv"), former)
    rows = by_settings(**KNOWN, group_by=key)
    assert len({group for _, _, group in rows.values()}) == groups
    assert not key or rows == rows_of(former)


def test_the_table_says_what_every_file_is_and_needs_no_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in planted("{label}/{label}_s{p}", CLASSES[:2], 4, 1):
        film(Path(f"videos/{name}.mp4"), name)
    film(Path("videos/sit/again.avi"), "sit/sit_s1", "MJPG")
    rows = by_settings(**KNOWN)
    with Path("results/known_files.csv").open() as file:
        table = {row["video"]: row for row in csv.DictReader(file)}
    assert {name[:-4]: (row["label"], row["split"], row["group"]) for name, row in table.items()} == rows
    assert {name for name, row in table.items() if row["family"]} == {"sit/again.avi", "sit/sit_s1.mp4"}
    assert len({row["hash"] for row in table.values()}) == 9

    shutil.rmtree("cache")
    memory._opened.cache_clear()
    monkeypatch.delattr("cocon.own.split.comparing.look_of")
    assert by_settings(**KNOWN) == rows


def test_a_run_reads_each_folder_once(monkeypatch: pytest.MonkeyPatch) -> None:
    planted(NAMINGS[0], CLASSES[:2], 4, 2)
    read: list[Path] = []
    scandir = os.scandir
    monkeypatch.setattr(os, "scandir", lambda folder: read.append(folder) or scandir(folder))
    with read_once():
        assert list_videos(dataset()) is list_videos(dataset(shards=2))
        list_videos(dataset(**OF_TABLE))
    assert read.count(Path("videos")) == 1


def test_groups_that_leave_nothing_to_test_stop_the_run() -> None:
    write(
        {f"{label}/{person}/{n}": label for label, person in [("sit", "ann"), ("walk", "bo")] for n in "123"}
    )
    with refusal("sit: 3 clips in 'ann'\n    walk: 3 clips in 'bo'", hint="a column 'group'"):
        refuse_without_test(dataset(), list_videos(dataset()))
    lines = [f"{video.id}.mp4,{video.label},{video.group}" for video in list_videos(dataset())]
    put(Path("labels.csv"), "\n".join(["video,label,subject", *lines]))
    with refusal("no clip can be tested"):
        refuse_without_test(dataset(**OF_TABLE), list_videos(dataset(**OF_TABLE)))
    lines = [f"{video.id}.mp4,{video.label},train,{video.group}" for video in list_videos(dataset())]
    put(Path("labels.csv"), "\n".join(["video,label,split,note", *lines]))
    refuse_without_test(dataset(**OF_TABLE), list_videos(dataset(**OF_TABLE)))


@pytest.mark.parametrize(
    "naming", ["mouse{p}/mouse{p}_day{t}", "day{t}/rat-{p}", "{name}_{t}", "cage{p}_cam{t}"]
)
def test_the_animals_of_recordings_are_kept_whole(naming: str) -> None:
    animals = {naming.format(p=p, t=t, name=PERSONS[p]): p for p, t in product(range(6), range(3))}
    for name in animals:
        film(Path(f"videos/{name}.mp4"), name)
    put(
        Path("labels.csv"),
        "\n".join(["video,label,start,end", *(f"{name}.mp4,run,0.2,0.8" for name in animals)]),
    )
    settings = dataset(**OF_TABLE | {"untrimmed": True, "use_unlabelled": False})
    listing = run(settings)
    tested = {animals[name] for name in listing.set_aside}
    assert 0 < len(tested) <= 2
    assert tested.isdisjoint(animals[name] for name in listing.pretrained_on("1"))
    assert run(settings).set_aside == listing.set_aside


def test_folders_give_the_split_of_recordings() -> None:
    names = [f"{role}/{n}" for role in ("train", "test") for n in "ab"]
    for name in names:
        film(Path(f"videos/{name}.mp4"), name)
    put(
        Path("labels.csv"),
        "\n".join(["video,label,start,end", *(f"{name}.mp4,run,0.2,0.8" for name in names)]),
    )
    rows = run(dataset(**OF_TABLE | {"untrimmed": True, "use_unlabelled": False})).rows
    assert {row.id: row.splits["1"] for row in rows} == {name: name[:-2] for name in names}
