"""How videos are divided among jobs."""

from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.inference.archive.parts import Workload, count_of_parts, divide, seconds_of
from cocon.inference.saved_model.load import Model
from cocon.video import Span
from tests.inference.project import write_video


def video_named(name: str, span: Span | None = None) -> Video:
    return Video(name, name, "", "", {}, span=span)


def test_parts_are_equal_in_duration_and_not_in_number() -> None:
    seconds = [100.0] * 3 + [3600.0] + [1100.0] * 3
    parts = divide([video_named(f"{number}.mp4") for number in range(7)], seconds, 2)
    assert [part.seconds for part in parts] == [3600, 3600]
    assert ["".join(video.id[0] for video in part.videos) for part in parts] == ["3", "012456"]


def test_the_regions_of_a_file_stay_together_and_no_part_is_empty() -> None:
    names = ["a.mp4#xywh=0,0,9,9", "b.mp4", "a.mp4#xywh=9,0,9,9"]
    parts = divide(list(map(video_named, names)), [5.0] * 3, 10)
    assert [[video.id for video in part.videos] for part in parts] == [names[::2], ["b.mp4"]]


@pytest.mark.parametrize(
    ("cpu_seconds", "at_once", "is_cluster", "count"),
    [
        (0, 100, True, 1),
        (1000, 100, True, 10),
        (500_000, 100, True, 100),
        (7200 * 500, 100, True, 500),
        (10, 4, False, 4),
        (7200 * 5, 4, False, 8),
    ],
)
def test_the_number_of_parts(cpu_seconds: float, at_once: int, is_cluster: bool, count: int) -> None:
    assert count_of_parts(cpu_seconds, at_once, is_cluster=is_cluster) == count


def test_the_duration_of_a_file_a_range_and_of_no_video(tmp_path: Path) -> None:
    path = str(write_video(tmp_path / "a.mp4", [0] * 30))
    assert seconds_of(video_named(path)) == pytest.approx(3)
    assert seconds_of(video_named(path, Span(1, 60))) == pytest.approx(2)
    assert seconds_of(video_named(str(tmp_path / "missing.mp4"))) == 0


def test_a_workload_has_the_view_that_crops_follow(model: Model) -> None:
    workload = Workload(model.features, ["rgb"])
    assert list(workload.extraction) == ["rgb", "pose"]
    assert workload.per_second == pytest.approx(0.04 + 0.2, abs=0.01)
