"""Recordings find their tracks and sensors."""

from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.own.partners.search import PartnerSearch, ViewSource
from tests.signals.test_finding import NET, folder_with


def files_of(recordings: list[str], folder: Path, strict: bool = True, table: Path | None = None) -> dict:
    videos = [Video(name, Path("rec", name), "", "", {}) for name in recordings]
    search = PartnerSearch(videos, lambda *_: None, Path("rec"), table, strict)
    files = search.find([ViewSource("second", folder, False, None)]).signals["second"]
    return {recording: file.path for recording, file in files.items()}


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
    found = files_of(list(files), folder, table=folder / "events.csv")
    assert found == {recording: folder / name for recording, name in files.items()}


@pytest.mark.parametrize(
    ("recordings", "files", "sentence"),
    [
        (["a"], ["a_2.csv"], "a_2.csv belongs to no recording"),
        (["rat_1", "rat_2"], ["1.csv"], "belongs to no recording"),
        (["day1/a"], ["day2/a.csv"], "belongs to no recording"),
        (["day1/a", "day2/a"], ["a.csv"], "may belong to several videos"),
        (["a"], [f"a{NET}.csv", f"a{NET}0.csv"], "both belong to rec/a"),
    ],
)
def test_a_doubtful_file_gets_a_sentence(tmp_path: Path, recordings, files, sentence: str) -> None:
    with pytest.raises(DatasetError, match=sentence):
        files_of(recordings, folder_with(tmp_path, *files))


def test_a_prediction_takes_what_it_needs_or_the_file_that_it_is_given(tmp_path: Path) -> None:
    folder_with(tmp_path, "sham/a.csv", "drug/a.csv", "b.csv")
    assert files_of(["sham/a", "c"], tmp_path, strict=False) == {"sham/a": tmp_path / "sham/a.csv"}
    assert files_of(["a"], tmp_path / "b.csv") == {"a": tmp_path / "b.csv"}
