"""The folders of file servers and systems hold no clips."""

from pathlib import Path

import cv2
import pytest

from cocon.files.videos import videos_below
from cocon.own.tables.inputs import videos_from
from tests.datasets.cases import put
from tests.video_files import moving


@pytest.mark.parametrize(
    "name",
    [
        *("#recycle", "#snapshot", "@eaDir", "@Recycle", "@Recently-Snapshot", ".@__thumb", "~snapshot"),
        *("$RECYCLE.BIN", "$Recycle.Bin", "System Volume Information", "lost+found", "__MACOSX"),
    ],
)
def test_a_systems_folder_is_skipped_at_any_depth(tmp_path: Path, name: str) -> None:
    for file in ("walk/a.mp4", f"{name}/walk/b.mp4", f"walk/{name}/a.mp4/preview.mp4"):
        put(tmp_path / file, "")
    assert [video.path for video in videos_from([tmp_path])] == [tmp_path / "walk/a.mp4"]


@pytest.mark.parametrize("name", ["#dance", "@anna", "recycle", "snapshot", "$5", "lost"])
def test_a_class_may_have_a_similar_name(tmp_path: Path, name: str) -> None:
    put(tmp_path / name / "a.mp4", "")
    assert list(videos_below(tmp_path)) == [tmp_path / name / "a.mp4"]


def test_a_folder_of_frames_with_previews_is_a_video(tmp_path: Path) -> None:
    put(tmp_path / "clip/@eaDir/0.png/SYNOPHOTO_THUMB_M.jpg", "")
    for number, frame in enumerate(moving(10, 32, 32)):
        cv2.imwrite(str(tmp_path / f"clip/{number}.png"), frame)
    assert list(videos_below(tmp_path)) == [tmp_path / "clip"]


def test_a_table_finds_its_videos_beside_the_deleted_ones(tmp_path: Path) -> None:
    for file in ("videos/a.mp4", "#recycle/a.mp4"):
        put(tmp_path / file, "")
    put(tmp_path / "new.csv", "video\na.mp4\n")
    assert [video.path for video in videos_from([tmp_path / "new.csv"])] == [tmp_path / "videos/a.mp4"]
