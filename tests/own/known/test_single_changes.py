"""What projects say to single changes of their files, and at which they stop; test_weeks.py mixes them."""

import shutil
from pathlib import Path

import pytest

from cocon.datasets.manifest import Video, read_manifest, write_manifest
from cocon.datasets.registry import listing_of
from cocon.errors import CoConError
from cocon.own.known.comparison import Comparison
from cocon.own.known.refusals import refuse_likely_mistakes
from cocon.own.workflow.changes import changes_since_last_run
from cocon.workflow.records.copies import Contents
from tests.own.known.projects import FOLDERS, OWN_TABLE, RECORDINGS, WITHOUT_SPLIT, SmallProject


def compared(user: SmallProject) -> Comparison:
    return Comparison.of(user.section, listing_of(user.section))


@pytest.mark.parametrize(
    ("multi_label", "change"), [(False, "the class 'run' is now 'jog'"), (True, "with a different label")]
)
def test_only_single_classes_are_renamed(tmp_path: Path, multi_label: bool, change: str) -> None:
    user = SmallProject(tmp_path, OWN_TABLE, multi_label=multi_label)
    for take in user.takes:
        take.label = take.label.replace("run", "jog")
    user.write_table()
    (phrase,) = changes_since_last_run(compared(user))
    assert change in phrase


def test_the_changes_of_recordings_count_files(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, RECORDINGS)
    assert changes_since_last_run(compared(user)) == []
    user.rename(user.takes[0], "run/anna")
    user.rename(user.takes[1], "run/wrist", "imu")
    user.path(user.takes[2], "side").unlink()
    user.takes[3].split = "test"
    user.takes[4].label = "walk"
    user.add("run/late", "train")
    user.write_table()
    assert changes_since_last_run(compared(user)) == [
        "1 new recording (1 to train): run/late",
        "1 recording moved or renamed: run/0 to run/anna",
        "1 recording with a different split: run/3 (test)",
        "1 recording with different events: run/4",
    ]


@pytest.mark.parametrize(("kind", "number"), [(OWN_TABLE, 3), (RECORDINGS, 4)])
def test_a_copy_of_a_held_out_file_needs_a_row(tmp_path: Path, kind: str, number: int) -> None:
    user = SmallProject(tmp_path, kind)
    shutil.copy(user.path(user.takes[number]), tmp_path / "videos/copy.mp4")
    with pytest.raises(CoConError, match=rf"copy\.mp4 has no row .* held out as run/{number}\.mp4"):
        user.run()


def test_files_that_swap_their_names_need_their_rows_and_partners_swapped(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, OWN_TABLE)
    for number, name in ((0, "run/aside"), (4, "run/0"), (0, "run/4")):
        user.rename(user.takes[number], name)
    with pytest.raises(CoConError, match=r"run/4\.mp4 is now run/0\.mp4"):
        refuse_likely_mistakes(compared(user))
    user.write_table()
    for view in ("imu", "side"):
        with pytest.raises(CoConError, match=f"view {view}, which has belonged to another video"):
            refuse_likely_mistakes(compared(user))
        for number, name in ((0, "run/aside"), (4, "run/0"), (0, "run/4")):
            user.rename(user.takes[number], name, view)
    refuse_likely_mistakes(compared(user))


def test_the_table_of_a_sensor_without_videos_must_not_keep_a_former_name(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, RECORDINGS, videos=str(tmp_path / "imu"), observed={"imu": {"rate": 10}})
    user.takes[0].names["videos"] = "run/first"
    user.rename(user.takes[0], "run/first", "imu")
    user.write_table()
    user.run()
    user.rename(user.takes[0], "run/checked", "imu")
    with pytest.raises(CoConError, match=r"names 1 recording without a file in .*'run/first"):
        user.run()


def test_a_class_must_not_lose_a_view_and_gets_it_back_under_the_names_of_its_videos(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, FOLDERS)
    (tmp_path / "videos/run").rename(tmp_path / "videos/jog")
    (tmp_path / "imu/run").rename(tmp_path / "away")
    with pytest.raises(CoConError, match="the class 'jog' would lose the view imu"):
        refuse_likely_mistakes(compared(user))
    user.run()
    refuse_likely_mistakes(compared(user))
    (tmp_path / "away").rename(tmp_path / "imu/run")
    assert "jog/2" not in user.run().observed["imu"].files
    (tmp_path / "imu/run").rename(tmp_path / "imu/jog")
    assert user.run().observed["imu"].files["jog/2"].path == tmp_path / "imu/jog/2.csv"


def test_a_wrong_pair_is_corrected_by_renaming(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, FOLDERS)
    (tmp_path / "imu/run/0.csv").replace(tmp_path / "imu/run/1.csv")
    files = user.run().observed["imu"].files
    assert ("run/0" in files, files["run/1"].path.name) == (False, "1.csv")


def test_a_dealt_test_clip_without_its_row_is_not_trained_on(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, WITHOUT_SPLIT)
    roles = [video.splits["1"] for video in user.run().videos]
    tested = roles.index("test")
    del user.takes[tested]
    user.write_table()
    roles[tested] = ""
    assert [video.splits["1"] for video in user.run().videos] == roles


def test_new_names_draw_no_other_sample_of_the_hours(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, RECORDINGS, max_hours=6 / 3600, observed={})
    before = {video.path.read_bytes() for video in user.run().stored}
    assert len(before) < len(user.takes)
    for take in user.takes:
        user.rename(take, f"{take.row}_checked")
    user.write_table()
    assert {video.path.read_bytes() for video in user.run().stored} == before


def test_the_manifest_follows_a_moved_folder_and_keeps_its_time(tmp_path: Path) -> None:
    user = SmallProject(tmp_path, OWN_TABLE)
    manifest = tmp_path / "results/mine/manifest.csv"
    write_manifest(manifest, user.run().videos)
    written_at = manifest.stat().st_mtime_ns
    user.keys["videos"] = str((tmp_path / "videos").rename(tmp_path / "disk"))
    user.configure()
    assert changes_since_last_run(compared(user)) == []
    assert user.run().videos == read_manifest(manifest)
    assert manifest.stat().st_mtime_ns == written_at


def test_the_content_of_an_arena_has_its_region_but_not_its_name(tmp_path: Path) -> None:
    for name in ("a.mp4", "b.mp4"):
        (tmp_path / name).write_bytes(b"one video")
    first, renamed, shifted = (
        Contents(tmp_path).today(Video("cage", tmp_path / name, "", "", {}))
        for name in ("a.mp4#xywh=0,0,8,8", "b.mp4#xywh=0,0,8,8", "a.mp4#xywh=8,0,8,8")
    )
    assert first == renamed != shifted
