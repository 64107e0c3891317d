"""Cross-validation of one's own videos."""

import random
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import product
from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.datasets.split_checks import check_labels
from cocon.datasets.splits import folds_of
from tests.datasets.cases import dataset, refusal

HEADER = "video,label,split,group\n"
LEAVE_ONE_OUT = "leave_one_group_out"


def listed(folder: Path, table: str, folds: int | str) -> list[Video]:
    """The videos of a table that can be evaluated."""
    settings = dataset(folder, table, folds=folds)
    videos = list_videos(settings)
    check_labels(settings, videos)
    return videos


def people(count: int, classes: str = "ab", takes: int = 1) -> str:
    """A table in which everybody does every action."""
    clips = product(range(count), classes, range(takes))
    return HEADER + "".join(f"p{n:02}_{label}{take}.mp4,{label},,p{n:02}\n" for n, label, take in clips)


def divide(classes_of: Mapping[str, Sequence[str]], count: int) -> list[set[str]]:
    """The groups of every fold, from the classes of their videos."""
    fold_of = folds_of([(group, label) for group, labels in classes_of.items() for label in labels], count)
    return [{group for group in fold_of if fold_of[group] == str(n + 1)} for n in range(count)]


def in_test(videos: Sequence[Video], split: str) -> list[Video]:
    return [video for video in videos if video.splits[split] == "test"]


def test_every_video_is_tested_once_and_no_group_is_divided(tmp_path: Path) -> None:
    videos = listed(tmp_path, people(20, "abcdef"), 10)
    names = [str(number) for number in range(1, 11)]
    assert {tuple(video.splits) for video in videos} == {tuple(names)}
    for video in videos:
        assert Counter(video.splits.values()) == {"train": 9, "test": 1}
    for split in names:
        assert Counter(video.label for video in in_test(videos, split)) == dict.fromkeys("abcdef", 2)
        groups = {video.group for video in in_test(videos, split)}
        assert not groups & {video.group for video in videos if video.splits[split] == "train"}


@pytest.mark.parametrize("folds", [3, LEAVE_ONE_OUT])
def test_the_order_of_the_rows_does_not_matter(tmp_path: Path, folds: int | str) -> None:
    rows = people(7, takes=2).splitlines()[1:-3]
    expected = listed(tmp_path, HEADER + "\n".join(rows), folds)
    for seed in range(5):
        shuffled = random.Random(seed).sample(rows, len(rows))
        assert listed(tmp_path, HEADER + "\n".join(shuffled), folds) == expected


def test_folds_are_numbered_by_their_first_groups(tmp_path: Path) -> None:
    videos = listed(tmp_path, people(4), LEAVE_ONE_OUT)
    tested = [{video.group for video in in_test(videos, split)} for split in "1234"]
    assert tested == [{"p00"}, {"p01"}, {"p02"}, {"p03"}]
    assert divide({"c": "xx", "b": "x", "a": "x"}, 2) == [{"a", "b"}, {"c"}]


@pytest.mark.parametrize("seed", range(20))
def test_folds_are_as_even_as_greedy_dealing_makes_them(seed: int) -> None:
    """Largest first: two folds differ by the size of one group at most, and nothing is lost."""
    chance = random.Random(seed)
    groups = {f"g{n:02}": chance.choices("abc", k=chance.randint(1, 9)) for n in range(25)}
    count = chance.randint(2, 8)
    folds = divide(groups, count)
    assert all(folds)
    assert sorted(name for fold in folds for name in fold) == sorted(groups)
    sizes = [sum(len(groups[name]) for name in fold) for fold in folds]
    assert max(sizes) - min(sizes) <= min(max(len(groups[name]) for name in fold) for fold in folds)


def test_without_groups_every_class_is_spread_evenly() -> None:
    """Videos that are groups of their own: sizes and class counts differ by one at most."""
    groups = {f"{label}{n}": [label] for label, size in (("a", 23), ("b", 7), ("c", 11)) for n in range(size)}
    folds = divide(groups, 4)
    for label in "abc":
        counts = [sum(name.startswith(label) for name in fold) for fold in folds]
        assert max(counts) - min(counts) <= 1, (label, counts)
    assert sorted(map(len, folds)) == [10, 10, 10, 11]


def test_a_table_without_the_columns_split_and_group(tmp_path: Path) -> None:
    videos = listed(
        tmp_path, "video,label\n" + "".join(f"{c}{n}.mp4,{c}\n" for c in "ab" for n in range(4)), 2
    )
    for split in "12":
        assert Counter(video.label for video in in_test(videos, split)) == {"a": 2, "b": 2}


def test_what_the_column_split_says_of_folds(tmp_path: Path) -> None:
    """train: never tested; none: in no fold; no label: never tested."""
    table = people(4) + "more.mp4,a,train,elsewhere\nout.mp4,b,none,p01\n"
    unlabelled = "free.mp4,,train,p00\nquiet.mp4,,,p02\nalone.mp4,,,\n"
    videos = listed(tmp_path, table + unlabelled, LEAVE_ONE_OUT)
    by_id = {video.id: list(video.splits.values()) for video in videos}
    assert by_id["more"] == by_id["alone"] == ["train"] * 4
    assert by_id["free"] == ["", "train", "train", "train"]
    assert by_id["out"] == [""] * 4
    assert by_id["quiet"] == ["train", "train", "", "train"], "out of the fold that tests its group"
    assert by_id["p02_a0"] == ["train", "train", "test", "train"]


@pytest.mark.parametrize(
    ("table", "folds", "sentence"),
    [
        (people(3), 4, "folds: 4, but the labelled videos have 3 groups"),
        (people(1), LEAVE_ONE_OUT, "the labelled videos have 1 group"),
        (people(1), 2, "the labelled videos have 1 group"),
        (
            people(1000),
            LEAVE_ONE_OUT,
            "folds: leave_one_group_out makes 1,000 folds, each with its own training runs",
        ),
        (people(1000), 1000, "folds: 1000 makes 1,000 folds, each with its own training runs"),
        (people(3) + "z.mp4,a,test,q", 2, "line 8: the column 'split' says 'test'"),
        (HEADER + "a.mp4,,train,\nb.mp4,,,", 2, "no video with a label to divide"),
        (people(3).replace(",,", ",train,"), 2, "no video with a label to divide"),
        ("video,label,split\na.mp4,a,\nb.mp4,a,", LEAVE_ONE_OUT, "has no column 'group'"),
        ("video,label,split_1\na.mp4,a,", 2, "has the column 'split_1', and the dataset has 'folds: 2'"),
        ("video,lable,group\na.mp4,a,", 2, "no column 'label'; rename the column 'lable'"),
    ],
    ids=lambda value: "table" if "\n" in str(value) else None,
)
def test_folds_that_cannot_be_made(tmp_path: Path, table: str, folds: int | str, sentence: str) -> None:
    with refusal(sentence):
        list_videos(dataset(tmp_path, table, folds=folds))


def test_as_many_folds_as_allowed(tmp_path: Path) -> None:
    assert len(listed(tmp_path, people(300), LEAVE_ONE_OUT)[0].splits) == 300
