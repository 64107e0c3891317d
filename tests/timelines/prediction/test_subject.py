"""What is learned of a subject gives it the same features in a short file of a distant camera."""

from pathlib import Path

import numpy as np
import pytest

from benchmarks.arena import Arena, Event
from cocon.config.schema import Clip
from cocon.data.framing import zoom_of
from cocon.datasets.manifest import Video
from cocon.inference.views.extraction import Extractor, Machine
from cocon.timelines.features.encode import step_features
from cocon.timelines.prediction.doubts import about_subject
from cocon.timelines.prediction.subject import outlines_of, subject_of
from tests.video_files import write

CLIP = Clip(framing="mask", frames_per_block=1, crop={"flow": 24})
VIEWS = {
    "rgb": {"short_side": 120},
    "flow": {"backend": "dis", "short_side": 120, "compute_short_side": 120},
    "mask": {"backend": "motion", "short_side": 120},
}


def filmed(path: Path, event: Event, border: int = 0) -> Video:
    """With a border, the same pixels are a smaller part of the picture."""
    pictures = [picture for picture, _ in Arena(event.end, 3, 160, 120, 15, [event]).frames()]
    padded = [np.pad(each, ((0, 3 * border), (0, 4 * border), (0, 0)), "edge") for each in pictures]
    return Video(path.stem, write(path, padded), "", path.stem, {})


@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_a_distant_subject_is_stored_as_in_training(tmp_path: Path) -> None:
    def speed(shards: dict, video: str) -> float:
        return step_features("flow", shards["flow"], video, CLIP, lambda x: np.abs(x - 128.0)).mean()

    jump, groom, machine = Event(0, 2, "jump"), Event(0, 2, "groom"), Machine("cpu", 1)
    for _, shards in Extractor(machine).batches([filmed(tmp_path / "near.mp4", jump)], VIEWS, 1):
        subject, usual_speed = subject_of(shards, CLIP), speed(shards, "near")
    assert max(subject.contrast) < -40
    videos = [filmed(tmp_path / "far.mp4", jump, 20), filmed(tmp_path / "resting.mp4", groom)]
    for _, shards in Extractor(machine, subject).batches(videos, VIEWS, 2):
        assert [zoom_of(own, "far") for own in shards.values()] == pytest.approx([1.5] * 3, abs=0.1)
        assert speed(shards, "far") == pytest.approx(usual_speed, rel=0.2)
        for video in ("far", "resting"):
            measured = outlines_of(shards["mask"], video), zoom_of(shards["mask"], video)
            assert not list(about_subject(subject, *measured))
