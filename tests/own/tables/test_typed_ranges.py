"""A range after the name of a video."""

import math
from pathlib import Path

import pytest

from cocon.errors import ConfigError
from cocon.own.tables.inputs import videos_from


@pytest.mark.parametrize(
    ("given", "file", "span"),
    [
        ("a.mp4@0.5-2", "a.mp4", (0.5, 2)),
        ("a.mp4@1:02-1:05", "a.mp4", (62, 65)),
        ("a.mp4@12.000-end", "a.mp4", (12, math.inf)),
        ("a.mp4#xywh=0,0,8,8@3-", "a.mp4#xywh=0,0,8,8", (3, math.inf)),
        ("a.mp4@3-4", "a.mp4@3-4", None),
        ("a.mp4@1-2.mp4", "a.mp4@1-2.mp4", None),
    ],
)
def test_a_range_is_read_from_an_argument_and_from_a_table(
    given: str, file: str, span: tuple[float, float] | None, tmp_path: Path
) -> None:
    (tmp_path / "a.mp4").touch()
    (tmp_path / "a.mp4@3-4").touch()
    (tmp_path / "a.mp4@1-2.mp4").touch()
    (video,) = videos_from([tmp_path / given])
    assert (video.id, video.path, video.span) == (str(tmp_path / given), tmp_path / file, span)
    if "#" not in given:  # a table has columns for a region
        (tmp_path / "t.csv").write_text(f"video,label\n{given},x\n")
        (row,) = videos_from([tmp_path / "t.csv"])
        assert (row.id, row.path, row.span) == (given, tmp_path / file, span)


@pytest.mark.parametrize("times", ["5-3", "soon", ""])
def test_a_wrong_range_is_refused(times: str) -> None:
    with pytest.raises(ConfigError, match="is not a range of a"):
        videos_from([f"a.mp4@{times}"])
