"""Clips find the files of their other views."""

from pathlib import Path

import pytest

from cocon.datasets.pairing import Pairs, pair_files
from cocon.errors import DatasetError


def pairs_of(clips: str, files: str, view: str = "second", **options) -> Pairs:
    videos = [Path("clips", name) for name in clips.split()]
    return pair_files(videos, [Path("logs", name) for name in files.split()], Path("logs"), view, **options)


def paired(clips: str, files: str, view: str = "second", **options) -> str:
    """Return the file of each clip, or a dash."""
    found = pairs_of(clips, files, view, **options).files
    return " ".join(str(found.get(Path("clips", clip), "-")).removeprefix("logs/") for clip in clips.split())


@pytest.mark.parametrize(
    ("clips", "files"),
    [
        ("a1_color.avi a10_color.avi", "a1_depth.avi a10_depth.avi"),
        ("wave/a1_s1_color.avi", "a1_s1_inertial.csv"),
        ("cam0-take1.mp4 cam0-take2.mp4", "Cam_1_Take1.MOV Cam_1_Take2.MOV"),
        ("1_gopro.mp4 2_gopro.mp4 3_gopro.mp4", "1_wrist.csv 2_wrist.csv 3_wrist.csv"),
        ("S1C001A1_rgb.avi S1C001A2_rgb.avi S2C001A1_rgb.avi", "S1C002A1 S1C002A2 S2C002A1"),
        ("walk/1.mp4 run/1.mp4", "walk/1.csv run/1.csv"),
        ("take1/color.avi take2/color.avi", "take1/depth.avi take2/depth.avi"),
        ("a1_1.mp4 a11.mp4 a1-1.mp4", "a1_1.csv a11.csv a1-1.csv"),
        ("m1.mp4", "m1DLC_resnet50_miceshuffle1_5.csv"),
        ("mouse_1.mp4 mouse_2.mp4 mouse_3.mp4", "Mouse01.csv Mouse02.csv Mouse03.csv"),
        ("S1C001A1_rgb.avi S1C002A1_rgb.avi", "S1C001A1.skeleton S1C002A1.skeleton"),
        ("side_kick1.mp4 front_kick1.mp4", "side_kick1/imu.csv front_kick1/imu.csv"),
        ("wave/a.mp4 clap/b.mp4", "monday/a.csv tuesday/b.csv"),
        ("1/2/a.mp4 2/1/a.mp4 1/1/a.mp4", "1/2/a.csv 2/1/a.csv 1/1/a.csv"),
        ("ann/1.mp4 ann/2.mp4 ann/3.mp4", "ann_1.csv ann_2.csv ann_3.csv"),
    ],
)
def test_names_may_differ_by_their_medium(clips: str, files: str) -> None:
    assert paired(clips, files) == files


@pytest.mark.parametrize(
    ("clips", "files", "expected"),
    [
        ("a1_s1_color.avi", "a2_s1_depth.avi", "-"),
        ("s1_wave.mp4", "s1_clap.csv s2_clap.csv s3_clap.csv", "-"),
        ("walk/1.mp4 walk/2.mp4", "run/1.csv walk/2.csv", "- walk/2.csv"),
        ("/new/walk/1.mp4 /new/walk/2.mp4", "run/1.csv walk/2.csv", "- walk/2.csv"),
        ("a1.mp4 a2.mp4", "a1.avi calibration.avi", "a1.avi -"),
        ("ann/day1/1.mp4 ann/day1/2.mp4", "ann/day1/1.csv ben/day1/2.csv", "ann/day1/1.csv -"),
        ("ann/1.mp4 cleo/2.mp4", "ann/1.csv ben/2.csv", "ann/1.csv -"),
        ("ann/1.mp4 cleo/2.mp4", "export/ann/1.csv export/ben/2.csv", "export/ann/1.csv -"),
        ("cam1/a.mp4 cam1/b.mp4", "cam1/a.csv cam2/b.csv", "cam1/a.csv -"),
        ("a_cam1.mp4 b_cam3.mp4", "a_cam1.csv b_cam2.csv", "a_cam1.csv -"),
    ],
)
def test_no_clip_gets_the_file_of_another(clips: str, files: str, expected: str) -> None:
    assert paired(clips, files) == expected


@pytest.mark.parametrize("clips", ["s1/cam1/a.mp4 s1/cam2/a.mp4", "s1/a_front.mp4 s1/a_side.mp4"])
def test_cameras_share_a_sensor(clips: str) -> None:
    assert paired(clips, "s1/a.csv s2/a.csv") == "s1/a.csv s1/a.csv"


def test_a_prediction_follows_the_naming_of_its_training_however_many_files_it_has() -> None:
    _, naming = pairs_of("1_chest.mp4 2_chest.mp4 3_chest.mp4", "1_watch.csv 2_watch.csv 3_watch.csv")
    assert paired("9_chest.mp4", "9_watch.csv", naming=naming) == "9_watch.csv"
    assert paired("side_kick/9.mp4", "front_kick/9.csv", naming=naming) == "-"
    assert paired("ann/9_chest.mp4", "ben/9_watch.csv", naming=naming) == "-"
    assert paired("ann_1.mp4 ann_2.mp4 ann_3.mp4", "ben_1.csv ben_2.csv ben_3.csv", naming=naming) == "- - -"


@pytest.mark.parametrize(
    ("clips", "files", "guess"),
    [
        ("1_color.avi 2_color.avi 3_color.avi", "1_depth.avi 2_depth.avi 3_depth.avi", ""),
        ("ann_1.mp4 ann_2.mp4 ann_3.mp4", "ben_1.csv ben_2.csv ben_3.csv", "persons or days: 'ann', 'ben'"),
        ("ann/1.mp4", "ben/1.csv", "assumed not to name persons"),
    ],
)
def test_what_the_names_cannot_prove_is_said(clips: str, files: str, guess: str) -> None:
    said = " ".join(pairs_of(clips, files).naming.guesses())
    assert guess in said if guess else not said


def test_another_medium_does_not_replace_a_missing_file() -> None:
    assert paired("a/Color b/Color", "a/Depth a/IR b/IR", "depth") == "a/Depth -"
    assert paired("a.mp4 b.mp4", "acc_a.csv gyro_a.csv gyro_b.csv", "acc") == "acc_a.csv -"


def test_the_name_of_the_view_chooses_among_several_files() -> None:
    assert paired("a1_color.avi", "a1_depth.avi a1_ir.avi", "ir") == "a1_ir.avi"
    with pytest.raises(DatasetError, match=r"a1_ir\.avi both belong to clips/a1_color\.avi"):
        paired("a1_color.avi", "a1_depth.avi a1_ir.avi")


def test_a_file_that_fits_two_clips_is_refused() -> None:
    with pytest.raises(DatasetError, match="may belong to several videos"):
        paired("walk/1.mp4 run/1.mp4", "1.csv")


def test_a_file_whose_folder_has_another_number_does_not_go_to_another_class() -> None:
    videos = [Path("videos/run1/0.mp4"), Path("videos/walk2/0.mp4")]
    files = [Path("imu/run3/0.csv"), Path("imu/walk4/0.csv")]
    assert not pair_files(videos, files, Path("imu"), "imu", home=Path("videos")).files
