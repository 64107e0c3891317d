from pathlib import Path

import pytest

from cocon.errors import DatasetError
from cocon.signals.matching import match_files, recording_name, signal_files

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
    "files",
    [
        {"a1.mp4": f"a1{NET}.csv", "a10.mp4": f"csv/a10{NET}.csv"},
        {"day1/a.mp4": "day1/a.csv", "day2/a.mp4": "day2/a.csv", "a.mp4": "a.csv"},
        {"Mouse 1": "mouse_01.csv", "v1.5": "v1.5.csv"},
        {"a_1": "a_1.csv", "a_01": "a_01.csv"},
        {"acc_exp01.txt": "exp01_gyro.txt", "exp02": "wrist_exp02.txt", "exp03": "exp03/gyro.csv"},
        {"ankle_exp01": "wrist_exp01.txt", "ankle_exp02": "exp02_wrist.txt"},
    ],
)
def test_files_find_their_recordings(tmp_path: Path, files: dict[str, str]) -> None:
    folder = folder_with(tmp_path / "wrist", *files.values(), "events.csv")
    found = match_files(list(files), folder, ignore=[folder / "events.csv"])
    assert found == {recording: folder / name for recording, name in files.items()}


@pytest.mark.parametrize(
    ("recordings", "files", "sentence"),
    [
        (["a"], ["a_2.csv"], "a_2.csv belongs to no recording"),
        (["rat_1", "rat_2"], ["1.csv"], "belongs to no recording"),
        (["day1/a"], ["day2/a.csv"], "belongs to no recording"),
        (["day1/a", "day2/a"], ["a.csv"], "may belong to several recordings"),
        (["a"], [f"a{NET}.csv", f"a{NET}0.csv"], "both belong to the recording 'a'"),
    ],
)
def test_a_doubtful_file_gets_a_sentence(tmp_path: Path, recordings, files, sentence: str) -> None:
    with pytest.raises(DatasetError, match=sentence):
        match_files(recordings, folder_with(tmp_path, *files))


def test_a_prediction_takes_what_it_needs_or_the_file_that_it_is_given(tmp_path: Path) -> None:
    folder_with(tmp_path, "sham/a.csv", "drug/a.csv", "b.csv")
    assert match_files(["sham/a", "c"], tmp_path, strict=False) == {"sham/a": tmp_path / "sham/a.csv"}
    assert match_files(["a"], tmp_path / "b.csv") == {"a": tmp_path / "b.csv"}
