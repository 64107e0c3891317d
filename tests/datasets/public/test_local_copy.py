"""Copies of UCF101 in the layouts that people have."""

from pathlib import Path

import pytest

from cocon.config.schema import Ucf101Dataset
from cocon.datasets.findings import against_official
from cocon.datasets.public.local_copy import note_on_conversion
from cocon.datasets.registry import list_videos
from tests.datasets.cases import public, put, refusal

TRAINED = "v_HandStandPushups_g08_c01"
TESTED = "v_HandStandPushups_g01_c01"


@pytest.fixture
def ucf(tmp_path: Path) -> Ucf101Dataset:
    """Its lists lie among the videos."""
    settings = public("ucf101", tmp_path)
    put(settings.videos / "splits/ucfTrainTestlist/trainlist01.txt", f"HandstandPushups/{TRAINED}.avi 1\r\n")
    put(settings.videos / "splits/ucfTrainTestlist/testlist01.txt", f"HandstandPushups/{TESTED}.avi\r\n")
    return settings


def found(settings: Ucf101Dataset) -> str | None:
    """Return where the test video is found below the folder of videos."""
    video = list_videos(settings)[0]
    assert video.id == f"HandstandPushups/{TESTED}"
    assert (video.label, video.splits) == ("HandstandPushups", {"1": "test"})
    return video.path.relative_to(settings.videos).as_posix() if video.there else None


@pytest.mark.parametrize(
    "name", ["train/Biking/{}.avi", "{}.avi", "a/b/c/{}.MP4", "{}.avi.webm", f"{TESTED.lower()}.avi"]
)
def test_a_file_is_found_by_its_name(ucf: Ucf101Dataset, name: str) -> None:
    put(ucf.videos / name.format(TESTED))
    assert found(ucf) == name.format(TESTED)


@pytest.mark.parametrize(
    "name", ["{}.jpg", "{}.npy", "._{}.avi", ".trash/{}.avi", "{}/flow_x_00001.jpg", "{}/y_00001.jpg"]
)
def test_what_only_has_its_name_is_no_video(ucf: Ucf101Dataset, name: str) -> None:
    put(ucf.videos / name.format(TESTED))
    assert found(ucf) is None


def test_of_several_forms_the_nearest_to_the_published_file_is_taken(ucf: Ucf101Dataset) -> None:
    for picture in ("flow_x_00001.jpg", "img_00001.jpg"):
        put(ucf.videos / "rawframes" / TESTED / picture)
    assert found(ucf) == f"rawframes/{TESTED}"
    for name in (f"z/{TESTED}.mp4", f"train/{TESTED}.avi", f"HandstandPushups/{TESTED}.avi"):
        put(ucf.videos / name, name)
        assert found(ucf) == name


def test_a_video_that_lies_there_twice_must_be_the_same(ucf: Ucf101Dataset) -> None:
    for folder in ("train", "val"):
        put(ucf.videos / folder / f"{TESTED}.avi", b"clip")
    assert found(ucf) == f"train/{TESTED}.avi"
    put(ucf.videos / f"val/{TESTED}.avi", b"another")
    with refusal("same name differ", f"train/{TESTED}.avi", f"val/{TESTED}.avi"):
        list_videos(ucf)


def test_links_are_followed_unless_they_lead_nowhere_or_in_a_circle(ucf: Ucf101Dataset) -> None:
    disk = put(ucf.videos.parent / f"disk/{TESTED}.avi").parent
    for name, target in {"back": ucf.videos, "itself": "itself", f"{TESTED}.avi": "gone"}.items():
        (ucf.videos / name).symlink_to(target)
    assert found(ucf) is None
    (ucf.videos / "linked").symlink_to(disk)
    assert found(ucf) == f"linked/{TESTED}.avi"


def test_the_note_counts_what_is_not_the_published_file(ucf: Ucf101Dataset) -> None:
    put(ucf.videos / f"val/{TRAINED}.AVI")
    assert not note_on_conversion("ucf101", list_videos(ucf))
    for name, form in ((f"{TESTED}/img_1.png", "folders of frames"), (f"{TESTED}.mp4", ".mp4 files")):
        put(ucf.videos / name)
        note = note_on_conversion("ucf101", list_videos(ucf))
        assert note == f"1 of the 2 videos of UCF101 are not the published files, but {form}."


def test_splits_without_lists_are_not_called_wrong(ucf: Ucf101Dataset) -> None:
    sentences = " ".join(finding.sentence for finding in against_official(ucf, list_videos(ucf)))
    assert "split 1" in sentences
    assert "split 2" not in sentences
