import pytest

from cocon.report.inputs import Inputs
from cocon.report.sections import nearest_videos
from tests.report.page import shown


def test_neighbours_are_marked_right_or_wrong(inputs: Inputs) -> None:
    page = shown(nearest_videos, inputs)
    assert page.all(".tabs")[0].texts("button") == ["ensemble", "rgb", "flow", "mask", "pose"]
    assert [query.texts("bdi")[0] for query in page.all(".query")] == ["box", "jump", "walk", "wave"] * 5
    for asked, *nearest in page.all(".query"):
        videos = [inputs.videos[near.all("small")[0].get("title")] for near in nearest]
        assert [video.splits["1"] for video in videos] == ["train"] * 5
        verdicts = ["✓" if video.label == asked.texts("bdi")[0] else "✕" for video in videos]
        assert [near.texts(".verdict")[0] for near in nearest] == verdicts
    assert not page.all(".none"), "a video without a picture"
    assert page.texts("style")[0].count("data:") <= 24, "each is stored once"
    inputs.shards = {}
    assert "named but not shown" in shown(nearest_videos, inputs).texts(".missing")[0]


def test_the_caption_says_how_many_classes_are_asked(inputs: Inputs, monkeypatch: pytest.MonkeyPatch) -> None:
    assert shown(nearest_videos, inputs).texts(".note")[0].endswith("of each tested class.")
    monkeypatch.setattr(nearest_videos, "_QUERIES", 3)
    assert shown(nearest_videos, inputs).texts(".note")[0].endswith("of 3 of the 4 tested classes.")
