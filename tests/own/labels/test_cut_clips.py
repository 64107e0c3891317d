"""Tables in the format of Kinetics."""

from pathlib import Path

import pytest

from cocon.config.schema import Columns, FolderDataset
from cocon.own.folder.listing import list_videos
from cocon.own.labels.table import only_seems_to_have_times, open_videos
from cocon.own.tables.inputs import videos_from
from cocon.timelines.recordings.rows import has_times
from tests.video_files import moving, write

TABLE = Path("list.csv")
FILES = ["videos/fall/-a_1_000010_000020.mp4", "videos/b_0_10.avi", "videos/b_000030_000040.mp4"]


@pytest.fixture(autouse=True)
def cut_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The file of the last row is missing, as some of Kinetics always are."""
    monkeypatch.chdir(tmp_path)
    Path("videos/fall").mkdir(parents=True)
    for file in FILES[:2]:
        Path(file).write_bytes(b"video")
    TABLE.write_text("label,youtube_id,time_start,time_end\nfall,-a_1,10,20\nrun,b,0.0,10.0\nrun,b,30,40\n")


@pytest.mark.parametrize("columns", [{}, {"video": "youtube_id"}])
def test_a_row_is_a_whole_file_in_the_group_of_its_source(columns: dict[str, str]) -> None:
    keys = {"kind": "folder", "recipe": "small", "shards": 1, "auto_split": True}
    settings = FolderDataset(videos="videos", table=TABLE, columns=columns, **keys)
    assert not has_times(settings)
    videos = list_videos(settings)
    assert [video.path for video in videos] == list(map(Path, FILES))
    assert [(video.label, video.group) for video in videos] == [("fall", "-a_1"), ("run", "b"), ("run", "b")]
    assert not any(video.span for video in videos)
    assert videos[2].origin == "list.csv, line 4"


def test_a_prediction_finds_the_files_below_the_table() -> None:
    first = videos_from([TABLE])[0]
    assert (first.path, first.label, first.span) == (Path(FILES[0]), "fall", None)


def test_the_times_stay_times_if_an_uncut_video_is_there() -> None:
    Path("videos/b.mp4").write_bytes(b"video")
    assert not only_seems_to_have_times(TABLE, Path("videos"), Columns())


@pytest.mark.parametrize(("frames", "is_cut"), [(10, True), (150, False)])
def test_a_file_that_is_named_by_the_id_alone_is_cut_if_it_is_no_longer_than_its_row(
    frames: int, is_cut: bool
) -> None:
    Path("by_id").mkdir()
    for name in "ab":
        write(Path(f"by_id/{name}.mp4"), moving(frames, 32, 32))
    TABLE.write_text("label,youtube_id,time_start,time_end\nfall,a,0,1\nrun,b,3,4\n")
    with open_videos(TABLE, [Path("by_id")], Columns()) as table:
        videos = [row["video"] for row in table.peek().values() if "video" in row]
    assert videos == (["a.mp4", "b.mp4"] if is_cut else [])
