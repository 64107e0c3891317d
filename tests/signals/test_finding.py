from pathlib import Path

import pytest

from cocon.signals.finding import holds_videos, recording_name, signal_files

NET = "DLC_resnet50_DLC_miceMay1shuffle1_500"


def folder_with(folder: Path, *names: str) -> Path:
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
    return folder


@pytest.mark.parametrize("name", ["a", "day 1.5", "my_DLC_test"])
@pytest.mark.parametrize(
    "file",
    [
        "{}.csv",
        "acc_{}.txt",
        "{}.mp4.csv",
        f"{{}}{NET}_el_filtered.h5",
        "{}DLC_HrnetW32_miceMay1shuffle2_detector_200_snapshot_best-10.h5",
        "{}DeepCut_resnet50_reachJan30shuffle1_500.h5",
        "{}_DLC_3D.csv",
        "{}_superanimal_topviewmouse_hrnet_w32.h5",
        "labels.v001.012_{}.analysis.h5",
        "{}.mp4.predictions.analysis.csv",
        "{}.mp4.240531_140320.predictions.slp",
        "session_{}/trajectories/trajectories_csv/trajectories.csv",
    ],
)
def test_a_name_loses_what_trackers_add(name: str, file: str) -> None:
    assert recording_name(Path(file.format(name))) == name


def test_one_form_of_each_file_is_listed_and_no_by_product(tmp_path: Path) -> None:
    kept = [f"a{NET}_filtered.csv", "c.mp4.predictions.slp", "mice.000_b.analysis.h5"]
    twins = [f"a{NET}{end}" for end in (".h5", ".csv", "_filtered.h5", "_meta.pickle", "_skeleton.csv")]
    others = ["a.mp4", "._a.csv", "README.txt", "b.mp4.predictions.slp", "mice.slp", "a_temporal_norm.csv"]
    assert [path.name for path in signal_files(folder_with(tmp_path, *kept, *twins, *others))] == kept


@pytest.mark.parametrize(
    ("name", "text", "are_videos"),
    [
        ("a/timestamps.txt", "", True),
        ("a/camera.txt", "525 0 320\n0 525 240\n0 0 1", True),
        ("a/about.txt", "Recorded in the lab", True),
        ("a.csv", "frame,time" + "".join(f"\n{row},{row / 30}" for row in range(9)), True),
        ("a_frames.csv", "ExposureTime,gain_dB" + "\n8.1,2\n7.9,3\n8.0,1" * 3, True),
        ("a/imu.csv", "acc_x" + "\n0.1\n0.7\n0.2" * 3, False),
        ("a.slp", "", False),
    ],
)
def test_logs_beside_pictures_are_not_the_view(
    tmp_path: Path, name: str, text: str, are_videos: bool
) -> None:
    folder_with(tmp_path, "a/1.png", "a/2.png").joinpath(name).write_text(text)
    assert holds_videos(tmp_path) == are_videos
