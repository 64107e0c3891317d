"""Several splits of one's own videos, and what their encoders are pretrained on."""

from pathlib import Path

import pytest

from cocon.config.load import parse_settings
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import Video, in_order, read_manifest, write_manifest
from cocon.datasets.registry import list_videos
from cocon.datasets.split_checks import check_labels, seen_in_pretraining
from cocon.datasets.splits import (
    evaluated_splits,
    limited_to,
    pretraining_splits,
    pretraining_videos,
    with_labels_to_choose_by,
)
from cocon.errors import ConfigError, DatasetError
from tests.datasets.cases import dataset, refusal, section

TABLE = """\
video,label,split_2,group,split_1
walk/a.mp4,walk,test,g1,train
walk/b.mp4,walk,train,g2,test
run/c.mp4,run,train,g2,test
run/d.mp4,run,test,g1,train
run/e.mp4,run,none,g1,
more/f.mp4,,train,,train
"""


@pytest.fixture
def videos(tmp_path: Path) -> list[Video]:
    return list_videos(dataset(tmp_path, TABLE))


def pretrained(videos: list[Video], split: str) -> list[str]:
    return [video.id for video in pretraining_videos(videos, split)]


def test_columns_are_splits_wherever_they_stand(tmp_path: Path, videos: list[Video]) -> None:
    settings = dataset(tmp_path, TABLE)
    by_id = {video.id: video for video in videos}
    assert by_id["walk/a"].splits == {"1": "train", "2": "test"}
    assert by_id["run/e"].splits == {"1": "", "2": ""}, "it takes part in none"
    assert evaluated_splits(settings, videos) == ("1", "2")
    check_labels(settings, videos)


def test_a_single_split_is_what_it_always_was(tmp_path: Path) -> None:
    one = dataset(tmp_path, "video,label,split\na.mp4,x,train\nb.mp4,x,none\n")
    assert [video.splits for video in list_videos(one)] == [{"1": "train"}, {"1": ""}]
    assert evaluated_splits(one, list_videos(one)) == pretraining_splits(one, list_videos(one)) == ("1",)


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        (TABLE + "e.mp4,jump,test,g1,", "class 'jump' has 1 test video and no train video"),
        (TABLE.replace(",test,g1", ",none,g1"), "split '2' has no labelled test video"),
        (TABLE.replace(",train,g2", ",none,g2"), "split '2' has no labelled train video"),
        (TABLE.replace("walk,train", "walk,none"), "class 'walk' has 1 test video and no train video in"),
        (TABLE.replace("d.mp4,run,test", "d.mp4,run,none"), "'run' is tested in split '1' and not in"),
        (
            TABLE + "sit/g.mp4,sit,none,g1,train\nsit/h.mp4,sit,none,g2,test\n",
            "class 'sit' is tested in split '1' and not in split '2'",
        ),
    ],
)
def test_every_split_trains_and_tests_every_class(tmp_path: Path, table: str, sentence: str) -> None:
    settings = dataset(tmp_path, table)
    videos = list_videos(settings)
    with refusal(sentence):
        check_labels(settings, videos)
    check_labels(dataset(tmp_path, table, splits=("1",)), videos)


def test_only_a_class_of_ones_own_may_lack_test_videos(tmp_path: Path) -> None:
    settings = dataset(tmp_path, TABLE + "e.mp4,jump,train,g1,\nf.mp4,jump,train,g1,")
    videos = list_videos(settings)
    check_labels(settings, videos)
    with refusal("2 train videos and no test video"):
        check_labels(section("hmdb51", videos=tmp_path, lists=tmp_path, splits=("2",)), videos)


@pytest.mark.parametrize(
    ("folds", "sentence"),
    [
        ("1", "at least 2 folds"),
        ("0", "at least 2 folds"),
        ("true", "a number of folds"),
        ("2.5", "a number of folds"),
        ("groups", "leave_one_group_out"),
    ],
)
def test_folds_are_a_number_or_leave_one_group_out(tmp_path: Path, folds: str, sentence: str) -> None:
    text = f"{{kind: folder, recipe: r, shards: 1, videos: v, table: t.csv, folds: {folds}}}"
    with pytest.raises(ConfigError, match=sentence) as error:
        parse_settings(text, FolderDataset)
    assert "1 problem:" in error.value.message


def test_what_encoders_are_pretrained_on(tmp_path: Path, videos: list[Video]) -> None:
    assert pretrained(videos, "1") == ["more/f", "run/d", "walk/a"]
    assert pretrained(videos, "2") == ["more/f", "run/c", "walk/b"]
    assert pretrained(videos, "common") == ["more/f"]
    with refusal("no video is a training video in every split", hint="each"):
        pretraining_videos(videos[1:], "common")
    assert pretrained(videos, "all") == [video.id for video in videos]
    expected = {"each": ("1", "2"), "common": ("common",), "all": ("all",), "2": ("2",)}
    for name, splits in expected.items():
        assert pretraining_splits(dataset(tmp_path, TABLE, pretrain_split=name), videos) == splits
    several = section("ucf101", videos=tmp_path, lists=tmp_path, splits=("1", "2"))
    assert pretraining_splits(several, []) == ("1",), "as in the paper"


def test_test_videos_that_the_encoders_have_seen(videos: list[Video]) -> None:
    by_split = {name: pretraining_videos(videos, name) for name in ("1", "2", "common", "all")}
    splits = ("1", "2")
    assert seen_in_pretraining(videos, splits, [by_split["1"], by_split["2"]]) == {}
    assert seen_in_pretraining(videos, splits, [by_split["1"]] * 2) == {"2": (2, 2)}
    assert seen_in_pretraining(videos, splits, [by_split["common"]] * 2) == {}
    assert seen_in_pretraining(videos, splits, [by_split["all"]] * 2) == {"1": (2, 2), "2": (2, 2)}


@pytest.mark.parametrize("split", ["1", "common", "all"])
def test_a_table_of_one_split_pretrains_the_same(tmp_path: Path, videos: list[Video], split: str) -> None:
    write_manifest(tmp_path / "part.csv", limited_to(videos, split))
    part = read_manifest(tmp_path / "part.csv")
    assert {tuple(video.splits) for video in part} == {(split,)}
    assert pretrained(part, split) == pretrained(videos, split)


def test_a_split_that_is_not_there_is_named(tmp_path: Path, videos: list[Video]) -> None:
    for use in (pretraining_videos, limited_to):
        with pytest.raises(DatasetError, match="no split '3'; there are: 1, 2"):
            use(videos, "3")
    with pytest.raises(DatasetError, match="no split '3'"):
        check_labels(dataset(tmp_path, TABLE, splits=("1", "3")), videos)


def test_ten_comes_after_nine(tmp_path: Path) -> None:
    names = [str(number) for number in range(1, 13)]
    assert in_order(reversed(names)) == names
    write_manifest(tmp_path / "m.csv", [Video("a", "a.mp4", "x", "", dict.fromkeys(names, "train"))])
    header = (tmp_path / "m.csv").read_text().splitlines()[0].split(",")
    assert header[3:15] == [f"split_{name}" for name in names]


def test_validation_videos_are_tested_in_place_of_the_test_videos(tmp_path: Path) -> None:
    table = (
        "video,label,split_1,split_2\na.mp4,x,train,validation\nb.mp4,x,validation,train\nc.mp4,x,test,test\n"
    )
    usual = dataset(tmp_path, table)
    chosen = dataset(tmp_path, table, evaluate_on="validation")
    assert [video.splits for video in list_videos(chosen)] == [
        {"1": "train", "2": "test"},
        {"1": "test", "2": "train"},
        {"1": "", "2": ""},
    ]
    trained = [pretrained(list_videos(s), "1") for s in (usual, chosen)]
    assert trained == [["a"], ["a"]], "what is trained on stays the same"
    with refusal("split '2' has no labelled validation video", hint="leave evaluate_on out"):
        list_videos(
            dataset(tmp_path, table.replace("train,validation", "train,train"), evaluate_on="validation")
        )


@pytest.mark.parametrize("pretrain_split", ["each", "all", "common", "1"])
def test_pretraining_has_no_labels_of_its_test_videos(tmp_path: Path, pretrain_split: str) -> None:
    labelled = {"walk/a", "walk/b", "run/c", "run/d", "run/e"} if pretrain_split == "each" else {"run/e"}
    settings = dataset(tmp_path, TABLE, pretrain_split=pretrain_split)
    videos = list_videos(settings)
    known = with_labels_to_choose_by(settings, videos)
    assert {video.id for video in known if video.label} == labelled
    assert [(v.id, v.group, v.splits) for v in known] == [(v.id, v.group, v.splits) for v in videos]
