from pathlib import Path

import numpy as np
import pytest

from cocon.report.inputs import Inputs
from cocon.report.sections import sheets
from cocon.shards import ShardSet, ShardWriter, VideoRecord
from tests.report.page import shown


def test_one_test_video_per_class_in_all_views(inputs: Inputs) -> None:
    page = shown(sheets, inputs)
    assert page.texts("h3")[:3] == [
        f"{name} {name}/{name}_s04 · 10 frames" for name in ("box", "jump", "walk")
    ]
    for sheet in page.all(".sheet"):
        frames = [f"{view}, frame {frame}" for view in inputs.views for frame in (0, 1, 3, 4, 5, 6, 8, 9)]
        assert [picture.get("alt") for picture in sheet.all("img")] == frames
        assert 1 < float(sheet.texts("small")[1].split()[1]) < 10, "the rim of the wheel, px"
    assert "several persons" not in page.texts(".prose")[0]
    inputs.videos = {}
    assert len(shown(sheets, inputs).all(".sheet")) == 6, "without labels"


def test_persons_are_told_apart_where_there_are_several(inputs: Inputs, tmp_path: Path) -> None:
    video, path, persons = "box/box_s04", tmp_path / "pose.h5", np.full((2, 17, 3), 0.5, np.float32)
    with ShardWriter(
        path, view="pose", video_ids=[video], parameters={"sigma": 1.5}, codec="keypoints"
    ) as writer:
        writer.add(VideoRecord(video, 64, 64, 160, 160, 16.0, keypoints=[persons] * 10))
        writer.finish()
    inputs.shards["pose"] = ShardSet([path])
    assert "several persons" in shown(sheets, inputs).texts(".prose")[0]


def test_the_caption_says_how_many_classes_are_shown(inputs: Inputs, monkeypatch: pytest.MonkeyPatch) -> None:
    assert shown(sheets, inputs).texts(".prose")[0].startswith("One video per class,")
    monkeypatch.setattr(sheets, "_SHEETS", 3)
    assert shown(sheets, inputs).texts(".prose")[0].startswith("One video each of 3 of the 4 classes,")
    inputs.videos = {}
    assert shown(sheets, inputs).texts(".prose")[0].startswith("3 videos,")
