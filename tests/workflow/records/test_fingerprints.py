"""Videos are recognised by their content, whatever their times, and never written to."""

import json
import os
import shutil
from pathlib import Path

import pytest

from cocon.datasets.known.original_times import use_original_states
from cocon.datasets.manifest import Video
from cocon.shards.format import FileState
from cocon.workflow.project import Project
from cocon.workflow.records.copies import Contents
from tests.workflow.conftest import config_with

VIDEOS = [Path("videos", f"{name}.mp4") for name in "abc"]
LONG_AGO = 10**18
#: The file b is too large for a fingerprint to read it whole. This byte lies between two samples.
LARGE = 8 << 20
UNSAMPLED = 100_000


def unchanged(*, save: bool = True) -> str:
    """Plan as a new process does, and return the videos that count with their first time."""
    project = Project(config_with(mine={"videos": "videos", "table": "table.csv"}), look=False)
    states = project.lists.files("mine") or {}
    if save:
        project.lists.note_files("mine", project.times)
    return "".join(name for name, state in states.items() if state.modified == LONG_AGO)


def edit(video: Path, byte: bytes = b"!") -> None:
    with video.open("r+b") as file:
        file.seek(UNSAMPLED)
        file.write(byte)


def forget_whole_hashes() -> None:
    """Leave the notes that 0.15.0 has written."""
    ledger = Path("results/mine/known_files.json")
    notes = json.loads(ledger.read_text())["notes"]
    videos = {key: row[:5] for key, row in notes["videos"].items()}
    ledger.with_name("fingerprints.json").write_text(json.dumps({"place": notes["place"], "videos": videos}))
    ledger.unlink()


@pytest.fixture(autouse=True)
def _after_a_first_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "first/videos").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "first")
    Path("table.csv").write_text("video,label,split\na.mp4,x,train\nb.mp4,x,train\nc.mp4,x,test\n")
    for video, size in zip(VIDEOS, (300_001, LARGE, 300_002), strict=True):
        video.write_bytes(bytes(size))
        os.utime(video, ns=(LONG_AGO, LONG_AGO))
    assert unchanged() == "abc"


@pytest.mark.parametrize("save", [True, False], ids=["run", "dry run"])
def test_of_a_copy_only_an_edited_video_has_changed(monkeypatch: pytest.MonkeyPatch, save: bool) -> None:
    monkeypatch.chdir(shutil.copytree(".", "../second", copy_function=shutil.copyfile))
    edit(VIDEOS[1])
    times = [video.stat().st_mtime_ns for video in VIDEOS]
    assert unchanged(save=save) == "ac"
    assert [video.stat().st_mtime_ns for video in VIDEOS] == times
    use_original_states(Path("results/mine/manifest.csv"))
    of_job = "".join(video.stem for video in VIDEOS if FileState.of(video).modified == LONG_AGO)
    use_original_states(None)
    assert of_job == ("ac" if save else "")


def test_a_video_that_was_half_copied_during_a_run_is_the_same_once_it_is_whole() -> None:
    VIDEOS[0].write_bytes(bytes(1000))
    assert unchanged() == "bc"
    VIDEOS[0].write_bytes(bytes(300_001))
    assert unchanged() == "abc"


def test_new_content_never_gets_the_time_of_the_former() -> None:
    VIDEOS[0].touch()
    assert unchanged() == "abc"
    edit(VIDEOS[0])
    os.utime(VIDEOS[0], ns=(LONG_AGO + 5000, LONG_AGO + 5000))
    project = Project(config_with(mine={"videos": "videos", "table": "table.csv"}), look=False)
    assert (project.lists.files("mine") or {})["a"].modified // 10**9 != LONG_AGO // 10**9


def test_an_unchanged_video_is_not_read(monkeypatch: pytest.MonkeyPatch) -> None:
    for video in VIDEOS:
        video.touch()
    assert unchanged() == "abc"
    monkeypatch.delattr("cocon.workflow.records.fingerprints.digest_of_video")
    monkeypatch.delattr("cocon.workflow.records.fingerprints.fingerprint_of")
    assert unchanged() == "abc"


def test_the_samples_of_an_earlier_release_hide_no_edit() -> None:
    forget_whole_hashes()
    VIDEOS[0].touch()
    edit(VIDEOS[1])
    assert unchanged(save=False) == "ac"


def test_the_samples_of_an_earlier_release_do_for_a_copy_of_all_videos() -> None:
    forget_whole_hashes()
    for video in VIDEOS:
        video.touch()
    assert unchanged() == "abc"
    edit(VIDEOS[1])
    assert unchanged() == "ac", "that run has noted all of their content"


def test_an_edit_between_the_samples_gets_no_frames_of_the_former_content() -> None:
    video = Video("b", VIDEOS[1], "", "", {})
    stored = FileState(LARGE, LONG_AGO)
    VIDEOS[1].touch()
    assert not Contents(Path("results/mine")).differs_between_samples(video, "b", stored, "")
    edit(VIDEOS[1])
    os.utime(VIDEOS[1], (1, 1))
    contents = Contents(Path("results/mine"))
    assert contents.today(video) == contents.as_stored("b", stored)
    assert contents.differs_between_samples(video, "b", stored, "")


def test_precomputed_pictures_are_known_by_their_content() -> None:
    pictures = [Path("masks/a", f"{number}.png") for number in range(3)]
    pictures[0].parent.mkdir(parents=True)

    def state_after_writing(contents: str, time: int) -> FileState:
        for picture, content in zip(pictures, contents, strict=True):
            picture.write_text(content)
            os.utime(picture, (time, time))
        project = Project(config_with(mine={"precomputed": {"mask": "masks"}}), look=False)
        states = project.lists.states_of_pictures("mine", "mask", project.lists.videos("mine"))
        project.lists.note_files("mine", project.times)
        use_original_states(Path("results/mine/manifest.csv"))
        of_job = FileState.of_pictures("mask", pictures[0].parent)
        use_original_states(None)
        assert of_job == states["a"]
        return of_job

    first = state_after_writing("xyz", 1000)
    assert state_after_writing("xyz", 2000) == first
    assert state_after_writing("xYz", 3000) != first
