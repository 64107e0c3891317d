"""Clips find the files of their other views."""

from pathlib import Path

import pytest

from cocon.errors import DatasetError
from cocon.signals.pairing import pair_files


def paired(folder: Path, clips: str, files: str, view: str = "second") -> str:
    """Return the file of each clip, or a dash."""
    paths = [folder / name for name in files.split()]
    for path in paths:
        path.parent.mkdir(parents=True, exist_ok=True)
    pairs = pair_files(clips.split(), paths, folder, view)
    return " ".join(str(pairs[clip].relative_to(folder)) if clip in pairs else "-" for clip in clips.split())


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
    ],
)
def test_names_may_differ_by_their_medium(tmp_path: Path, clips: str, files: str) -> None:
    assert paired(tmp_path, clips, files) == files


@pytest.mark.parametrize(
    ("clips", "files", "expected"),
    [
        ("a1_s1_color.avi", "a2_s1_depth.avi", "-"),
        ("s1_wave.mp4", "s1_clap.csv s2_clap.csv s3_clap.csv", "-"),
        ("walk/1.mp4 walk/2.mp4", "run/1.csv walk/2.csv", "- walk/2.csv"),
        ("/new/walk/1.mp4 /new/walk/2.mp4", "run/1.csv walk/2.csv", "- walk/2.csv"),
        ("a1.mp4 a2.mp4", "a1.avi calibration.avi", "a1.avi -"),
    ],
)
def test_no_clip_gets_the_file_of_another(tmp_path: Path, clips: str, files: str, expected: str) -> None:
    assert paired(tmp_path, clips, files) == expected


def test_the_name_of_the_view_chooses_among_several_files(tmp_path: Path) -> None:
    assert paired(tmp_path, "a1_color.avi", "a1_depth.avi a1_ir.avi", "ir") == "a1_ir.avi"
    with pytest.raises(DatasetError, match=r"a1_ir\.avi both belong to 'a1_color\.avi'"):
        paired(tmp_path, "a1_color.avi", "a1_depth.avi a1_ir.avi")


def test_a_file_that_fits_two_clips_is_refused(tmp_path: Path) -> None:
    with pytest.raises(DatasetError, match="may belong to several videos"):
        paired(tmp_path, "walk/1.mp4 run/1.mp4", "1.csv")
