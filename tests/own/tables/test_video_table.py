import math
from pathlib import Path

import cv2
import numpy as np
import pytest

from cocon.config.schema import Columns
from cocon.datasets.manifest import Video
from cocon.datasets.preview import preview
from cocon.errors import DatasetError
from cocon.own.tables.inputs import videos_from
from cocon.video import Footage
from tests.video_files import write


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """a.mp4, b.mp4 and c.mp4 have 4 s of 64 x 32 px."""
    monkeypatch.chdir(tmp_path)
    first = write(tmp_path / "a.mp4", [np.full((32, 64, 3), 128, np.uint8)] * 100)
    for name in "bc":
        Path(f"{name}.mp4").write_bytes(first.read_bytes())


def read(text: str, **columns: str) -> list[Video]:
    Path("t.csv").write_text(text)
    return videos_from(["t.csv"], columns=Columns.model_validate(columns))


@pytest.mark.parametrize(
    ("columns", "cells", "span"),
    [
        *((name, "3", (3, math.inf)) for name in ("start", "Onset", "Start time (s)", "trial_start", "from")),
        ("start_frame", "25", (1, math.inf)),
        ("begin_ms", "500", (0.5, math.inf)),
        *((name, "2", (0, 2)) for name in ("end", "Stop", "duration", "End of test")),
        ("trial start,duration", "1,2", (1, 3)),
        ("start", "", None),
        ("duration", "4.4", None),
        ("length", "2", None),
    ],
)
def test_one_side_of_a_range_is_obeyed(columns: str, cells: str, span: tuple[float, float] | None) -> None:
    assert read(f"video,{columns}\na.mp4,{cells}\n")[0].span == span


def test_columns_can_be_named() -> None:
    (video,) = read("film,offset,sex\na.mp4,50,f\n", video="film", start="offset", unit="frames")
    assert (video.span, video.cells) == ((2, math.inf), {"sex": "f"})


@pytest.mark.parametrize(
    ("columns", "cells"),
    [
        *((names, "30,2,20,10") for names in ("x,y,width,height", "X (px),Y (px),W,H", "BX,BY,Width,Height")),
        *((names, "30,2,50,12") for names in ("x1,y1,x2,y2", "x0,y0,x1,y1", "left,top,right,bottom")),
        ("x_min,x_max,y_min,y_max", "30.2,50,2,12"),
        ("width,height,roi_x,roi_y,roi_w,roi_h", "64,32,30,2,20,10"),
    ],
)
def test_a_region_under_its_usual_names(columns: str, cells: str) -> None:
    assert read(f"video,{columns}\na.mp4,{cells}\n")[0].path == Path("a.mp4#xywh=30,2,20,10")


@pytest.mark.parametrize("columns", ["width,height", "x,y", "left,right"])
def test_a_size_or_a_place_alone_is_the_users_own(columns: str) -> None:
    (video,) = read(f"video,{columns}\na.mp4,20,30\n")
    assert (video.path, ",".join(video.cells)) == (Path("a.mp4"), columns)


def test_rows_with_one_id_are_one_recording() -> None:
    one, other = read("video,id,part,start,animal\na.mp4,t,10,,m1\nc.mp4,,,,m2\nb.mp4,t,9,5,\n")
    assert Footage.of(one.path).files == (Path("b.mp4"), Path("a.mp4"))
    assert (one.id, one.span, one.cells["animal"], other.id) == ("t", (5, math.inf), "m1", "c.mp4")


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        ("start\na.mp4,14:30:00", "line 2: 52200 s is beyond the end"),
        ("offset\na.mp4,1", "not clear what 'offset' says"),
        ("x,y,width\na.mp4,0,0,20", "not one rectangle"),
        ("x,y,radius\na.mp4,9,9,9", "not one rectangle"),
        ("x_center,y_center,w,h\na.mp4,9,9,9,9", "not one rectangle"),
        ("crop\na.mp4,20:20:0:0", "order of the numbers in 'crop'"),
        ("x,y,w,h\na.mp4,0,0,0.5,1", "line 2: the region of 0x1 px at 0,0 is too small"),
        ("x,y,w,h\na.mp4,0,,20,20", "'' in the column 'y' is not a number of pixels"),
        ("x,y,w,h\na.mp4,50,0,20,20", "line 2: the region .* beyond the frame of 64x32 px"),
        ("id\na.mp4,t\na.mp4,t", "line 3: the video 't' is given twice"),
        ("id,day\na.mp4,m1,1\nb.mp4,m1,2", "line 3: .* have '1' and '2' in the column 'day'"),
        ("id,end\na.mp4,t,\nb.mp4,t,2", "only the first may have 'end'"),
    ],
)
def test_what_is_in_doubt_is_refused(table: str, sentence: str) -> None:
    with pytest.raises(DatasetError, match=sentence):
        read(f"video,{table}\n")


def test_a_folder_obeys_its_layout_and_shows_it() -> None:
    Path("layout.csv").write_text("well,genotype\nA1,wt\n")
    assert [video.id for video in videos_from(["."])] == ["a.mp4", "b.mp4", "c.mp4"]
    Path("layout.csv").write_text("video,id,x,y,w,h\na.mp4,right,32,0,32,32\nb.mp4,right,,,,\n")
    videos = videos_from(["."])
    assert [video.id for video in videos] == ["right", "c.mp4"]
    assert list(preview(videos, Path("r.jpg"))) == [
        "right: 2 files with one clock: a.mp4, b.mp4",
        "r.jpg shows the regions in 1 video: check them",
    ]
    coloured = np.flatnonzero(np.ptp(np.asarray(cv2.imread("r.jpg"))[200], axis=1) > 60)
    assert coloured[[0, -1]] == pytest.approx([324, 644], abs=3)
    assert "cannot be written" in list(preview(videos, Path("a.mp4/r.jpg")))[-1]


def test_a_table_without_any_of_its_files_says_where_paths_start(tmp_path: Path) -> None:
    table = tmp_path / "clips.csv"
    table.write_text("video\nx.mp4\ny.mp4\n")
    with pytest.raises(DatasetError, match="its paths start from its own folder or the working folder"):
        videos_from([table])
    (tmp_path / "x.mp4").touch()
    assert len(videos_from([table])) == 2
