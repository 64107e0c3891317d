"""Before any job, the plan says how the files of observed views were paired with the clips."""

import shutil
from pathlib import Path

import pytest

from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.config.schema import FolderDataset
from cocon.datasets.check import check
from cocon.datasets.registry import listing_of
from cocon.errors import DatasetError
from cocon.own.partners.review import describe_pairing, doubts_about_pairing
from cocon.timelines.workflow.recipe_choice import are_brief_signals
from cocon.workflow.project import Project
from cocon.workflow.stages.observed import identity
from tests.observed_clips import record


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("recorded")
    record(folder)
    return folder


@pytest.fixture
def folder(recorded: Path, tmp_path: Path) -> Path:
    return shutil.copytree(recorded, tmp_path / "copy")


def dataset(folder: Path, **observed: dict) -> FolderDataset:
    keys = {"videos": folder / "videos", "table": folder / "table.csv", "observed": observed}
    return FolderDataset(kind="folder", recipe="observed", shards=1, **keys)


def test_files_without_a_partner_are_named(folder: Path) -> None:
    shutil.copy(folder / "camera2/left_s2_depth.mp4", folder / "camera2/left_s9_depth.mp4")
    settings = dataset(folder, side={"files": folder / "camera2"})
    count, lacking, paired, unused = describe_pairing("side", settings, listing_of(settings))
    assert count == "View side: videos, for 10 of 12 clips"
    assert "'left_s1_color', 'right_s5_color'" in lacking
    assert paired.endswith("left_s2_color.mp4 with left_s2_depth.mp4")
    assert unused.endswith("'left_s9_depth.mp4'")


def test_the_plan_names_a_word_that_may_be_a_person(folder: Path) -> None:
    for file in list((folder / "camera2").iterdir()):
        file.rename(file.with_name(file.name.replace("depth", "ben")))
    settings = dataset(folder, side={"files": folder / "camera2"})
    plan = describe_pairing("side", settings, listing_of(settings))
    assert "  read as devices, and not as persons or days: 'ben'" in plan


@pytest.mark.parametrize(("rate", "is_doubted"), [(50, False), (500, True), (5, True)])
def test_a_wrong_rate_gets_a_warning(folder: Path, rate: float, is_doubted: bool) -> None:
    settings = dataset(folder, imu={"files": folder / "imu", "rate": rate})
    doubts = doubts_about_pairing("imu", settings, listing_of(settings))
    assert any("times as long as their clips" in doubt for doubt in doubts) == is_doubted


def test_the_check_reads_second_videos(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    side = (folder / "camera2").rename(folder / "videos/side")
    (side / "left_s2_depth.mp4").write_bytes(b"")
    settings = dataset(folder, side={"files": side}, imu={"files": folder / "imu"})
    with pytest.raises(DatasetError, match="1 fault"):
        check(settings, folder / "checked.csv", min_frames=1, decode=False)
    said = capsys.readouterr().out
    assert "left_s2_depth.mp4 (is empty)" in said
    assert "2 videos have no view imu" in said
    assert "left_s3_depth" not in said


@pytest.mark.parametrize(("rate", "are_clips"), [(50, True), (5, False)])
def test_brief_files_without_labels_are_clips(recorded: Path, rate: float, are_clips: bool) -> None:
    keys = {"videos": recorded / "imu", "observed": {"imu": {"rate": rate}}}
    assert are_brief_signals(FolderDataset(kind="folder", recipe="", shards=1, **keys)) == are_clips


def test_a_second_camera_among_the_videos_adds_no_clips(folder: Path) -> None:
    shutil.copytree(folder / "camera2", folder / "videos", dirs_exist_ok=True)
    settings = dataset(folder, depth={"files": folder / "videos"}).model_copy(update={"use_unlabelled": True})
    listing = listing_of(settings)
    assert len(listing.videos) == 12
    assert listing.second_videos["depth"][folder / "videos/left_s2_color.mp4"].name == "left_s2_depth.mp4"


def test_a_view_of_only_test_clips_is_refused(folder: Path) -> None:
    for path in folder.glob("camera2/*_s[1-4]_*"):
        path.unlink()
    with pytest.raises(DatasetError, match="belongs to a training clip"):
        listing_of(dataset(folder, side={"files": folder / "camera2"}))


def test_a_sensor_s_training_files_are_those_that_a_round_of_labelling_keeps(folder: Path) -> None:
    def project() -> Project:
        section = dataset(folder, imu={"files": folder / "imu", "rate": 50})
        keys = {"datasets": {"arm": section}, "results": folder / "results"}
        return Project(load_config(PROGRAM / "config.yaml").model_copy(update=keys))

    first = project()
    before = identity(first, "arm", "imu.signal", "1")
    table = folder / "table.csv"
    table.write_text(table.read_text().replace("train,s4", "test,s4"))
    later = project()
    assert identity(later, "arm", "imu.signal", "1") != before
    later.lists.pretrained = first.lists.pretrained
    assert identity(later, "arm", "imu.signal", "1") == before
