from pathlib import Path
from typing import Any

import pytest

from cocon.datasets.check import check
from cocon.datasets.findings import against_official, check_videos
from cocon.datasets.registry import is_part, list_videos, source
from cocon.datasets.split_checks import check_labels
from cocon.errors import DatasetError
from cocon.planning.amount import roles_of
from tests.datasets.cases import KINETICS_HEADER, put, refusal, section

CLASSES = ("Run", "Walk", "Wave")


def copy_of(kind: str, folder: Path, *chosen: str) -> Any:
    """Write the lists of three classes, each with a training and a test video."""
    lists = folder / "lists"
    for split in "123":
        put(lists / f"trainlist0{split}.txt", "".join(f"{c}/v_{c}_g01_c01.avi 1\n" for c in CLASSES))
        put(lists / f"testlist0{split}.txt", "".join(f"{c}/v_{c}_g02_c01.avi\n" for c in CLASSES))
        for name in CLASSES:
            put(lists / f"{name}_test_split{split}.txt", f"a_{name}.avi 1\nb_{name}.avi 2\n")
    for role in ("train", "val"):
        put(lists / f"{role}.csv", KINETICS_HEADER + "".join(f"{c},{role}{c},1,11,{role}\n" for c in CLASSES))
    return section(kind, videos=folder / "videos", lists=lists, classes=chosen)


@pytest.mark.parametrize("kind", ["ucf101", "hmdb51", "kinetics400"])
def test_a_part_has_its_classes_and_no_published_size_but_a_whole_download(kind: str, tmp_path: Path) -> None:
    part = copy_of(kind, tmp_path, "Wave", "Run")
    whole = copy_of(kind, tmp_path)
    assert list_videos(part) == [video for video in list_videos(whole) if video.label != "Walk"]
    assert not list(against_official(part, list_videos(part)))
    assert "have 3 classes" in next(against_official(whole, list_videos(whole))).sentence
    assert len(source(kind).list_videos(part)) == 6, "these are unpacked"


@pytest.mark.parametrize("kind", ["ucf101", "hmdb51", "kinetics400"])
def test_a_class_that_the_lists_lack_is_refused_with_the_nearest(kind: str, tmp_path: Path) -> None:
    with refusal("no class 'WALK' in the lists of", "nearest are 'Walk', 'Wave'", hint="unknown: 'Sit'"):
        roles_of("part", copy_of(kind, tmp_path, "Run", "WALK", "Sit"))


def test_without_lists_the_published_names_and_a_share_of_the_published_size_stand_in(tmp_path: Path) -> None:
    def hmdb51(*chosen: str) -> Any:
        return section("hmdb51", videos=tmp_path, lists=tmp_path, classes=chosen)

    roles, _ = roles_of("part", hmdb51("run", "walk", "wave"))
    assert (roles.videos, roles.train, roles.test, roles.classes) == (398, 3 * 70, 3 * 30, 3)
    with refusal("no class 'pull_up' in HMDB51; the nearest are 'pullup'"):
        roles_of("part", hmdb51("run", "pull_up"))


@pytest.mark.parametrize("kind", ["ucf101", "hmdb51"])
def test_all_official_classes_are_no_part(shared_data: Path, kind: str) -> None:
    keys = {"videos": "videos", "lists": shared_data / "splits" / kind}
    names = sorted({video.label for video in list_videos(section(kind, **keys))})
    assert set(names) == source(kind).official.class_names
    assert not is_part(section(kind, classes=names, **keys))
    assert is_part(section(kind, classes=names[1:], **keys))


def test_a_single_class_can_be_pretrained_on_but_not_evaluated(tmp_path: Path) -> None:
    part = copy_of("ucf101", tmp_path, "Wave")
    check_videos("part", part, list_videos(part), 1.0)
    with pytest.raises(DatasetError, match="the key 'classes' names one class"):
        check_labels(part, list_videos(part))


def test_the_check_passes_over_the_files_of_other_classes(tmp_path: Path, capsys: Any) -> None:
    part = copy_of("ucf101", tmp_path, "Run", "Wave")
    for video in source("ucf101").list_videos(part):
        put(video.path, video.id)
    put(part.videos / "Run/stray.avi")
    check(part, tmp_path / "check.csv", min_frames=1, decode=False)
    said = capsys.readouterr().out
    assert "1 files are in no list" in said
    assert "Walk" not in said
    assert "published" not in said
