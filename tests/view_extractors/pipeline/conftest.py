"""A network without weights and its two views; videos that cannot be decoded; a clock that tests set."""

import threading
from types import SimpleNamespace

import numpy as np
import pytest

from cocon.config.schema import FlowExtraction, MaskExtraction, PoseExtraction, RgbExtraction
from view_extractors.base import Extractor, Output, SharedNetwork
from view_extractors.flow.tvl1_opencv import Tvl1OpenCv
from view_extractors.rgb.decode import Rgb


class Mean(SharedNetwork):
    """Counts what it does; its result is the mean of a frame and the one before it."""

    weights = "none"
    created = started = seen = 0

    def __init__(self, options, resources):
        Mean.created += 1

    def start(self):
        Mean.started += 1
        self.before = []

    def infer(self, frames):
        Mean.seen += len(frames)
        means = [float(frame.mean()) for frame in frames]
        pairs = zip((self.before or means[:1]) + means, means, strict=False)
        self.before = means[-1:]
        return [sum(pair) / 2 for pair in pairs]


class MeanMask(Extractor):
    view, backend, section, network = "mask", "mean", MaskExtraction, Mean

    def process(self, batch):
        return list(batch)

    def store(self, result):
        return self.encode(np.full((*self.stored_size, 1), result, np.uint8))


class MeanPose(Extractor):
    view, backend, section, network, codec = "pose", "mean", PoseExtraction, Mean, "keypoints"

    def process(self, batch):
        return [np.full((2, 17, 3), mean / 255, np.float32) for mean in batch]


def all_views(folder, side=24, mask_side=None):
    """Outputs of rgb, flow, mask and pose, ``<view>.h5``, whose shorter side has so many px."""
    rough = {"warps": 1, "outer_iterations": 1, "inner_iterations": 3}
    flow = FlowExtraction(backend="tvl1_opencv", short_side=side, compute_short_side=20, tvl1_opencv=rough)
    rgb, mask = Rgb(RgbExtraction(short_side=side)), MeanMask(MaskExtraction(short_side=mask_side or side))
    extractors = [rgb, Tvl1OpenCv(flow), mask, MeanPose(PoseExtraction(short_side=side))]
    return [Output(extractor, folder / f"{extractor.view}.h5") for extractor in extractors]


@pytest.fixture
def takes(monkeypatch):
    """``takes(seconds, owner, name)`` lets each call of a method take so long. No other time passes."""
    spent = []
    clock = SimpleNamespace(perf_counter=lambda: sum(spent), monotonic=lambda: sum(spent))
    for module in ("estimate", "progress", "stages"):
        monkeypatch.setattr(f"view_extractors.pipeline.{module}.time", clock)

    def slow_down(seconds, owner, name):
        method = getattr(owner, name)

        def slow(*given, **named):
            spent.append(seconds)
            return method(*given, **named)

        monkeypatch.setattr(owner, name, slow)

    return slow_down


@pytest.fixture
def no_thread_is_left():
    before = threading.active_count()
    yield
    assert threading.active_count() <= before  # one of another test may have been ending


@pytest.fixture
def bad_videos(tmp_path, moving, write_video):
    cut = write_video(tmp_path / "cut.mkv", moving(40, 96, 128))
    cut.write_bytes(cut.read_bytes()[: cut.stat().st_size * 7 // 10])
    (tmp_path / "text.mp4").write_text("no video")
    return {"cut": cut, "text": tmp_path / "text.mp4", "gone": tmp_path / "gone.mp4"}
