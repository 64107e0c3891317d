from collections.abc import Callable
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest
import torch

from cocon.config.schema import Augmentation, Clip
from cocon.data.clips import ClipDataset
from cocon.data.cropping import Crop, centre_crop, crop_at, resized_crop_at, scaled
from cocon.data.cutouts import best_crop
from cocon.data.framing import stretched_vectors
from cocon.data.reader import FrameCache, read_windows
from cocon.data.windows import clip_frames, eval_windows, stride_of
from cocon.errors import ConfigError, ShardError
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from tests.data.conftest import STEP

MakeShards = Callable[..., ShardSet]
CROPS = {"rgb": 20, "flow": 20, "mask": 16, "pose": 16}
CLIP = Clip(blocks=4, frames_per_block=2, stride=3, predicted_blocks=1, crop=CROPS)
LENGTHS = {"long": 50, "short": 12, "one": 1}


@pytest.fixture
def shards(make_shards: MakeShards) -> dict[str, ShardSet]:
    return {view: make_shards(view, LENGTHS) for view in VIEWS}


def indices_seen(views: dict[str, torch.Tensor]) -> dict[str, list[int]]:
    """The frame numbers that the pixels of each view tell."""
    peaks = {view: x.to(torch.float32).amax((1, 2, 3)) for view, x in views.items()}
    return {view: (peak / STEP).round().int().tolist() for view, peak in peaks.items()}


@pytest.mark.parametrize("cache_bytes", [0, 100_000, 10**8])
@pytest.mark.parametrize("shared_crop", [False, True])
def test_views_show_the_same_frames(shards: dict[str, ShardSet], cache_bytes: int, shared_crop: bool) -> None:
    augmentation = Augmentation(shared_crop=shared_crop)
    dataset = ClipDataset(shards, list(LENGTHS), CLIP, augmentation, seed=3, cache_bytes=cache_bytes)
    starts = set()
    for epoch in range(8):
        for number in range(3):
            item = dataset[epoch, number]
            for view, x in item.views.items():
                assert x.shape == (8, VIEWS[view].channels, CROPS[view], CROPS[view])
            seen = indices_seen(item.views)
            assert all(frames == seen["rgb"] for frames in seen.values()), seen
            start = seen["rgb"][0]
            assert seen["rgb"] == (start + clip_frames(LENGTHS[item.video_id], CLIP, place=(0, 1))).tolist()
            starts.add((number, start))
    assert len(starts) > 8


def test_an_item_depends_on_its_key_alone(shards: dict[str, ShardSet]) -> None:
    first = ClipDataset(shards, list(LENGTHS), CLIP, Augmentation(), cache_bytes=10**8)
    second = ClipDataset(shards, list(LENGTHS), CLIP, Augmentation())
    _ = second[4, 0]
    for view, x in first[5, 0].views.items():
        assert torch.equal(x, second[5, 0].views[view])
    third = ClipDataset(shards, list(LENGTHS), CLIP, Augmentation(), seed=1)
    seen = [[indices_seen(d[epoch, 0].views)["rgb"] for epoch in range(10)] for d in (first, third)]
    assert seen[0] != seen[1]


def test_without_augmentation_the_middle(shards: dict[str, ShardSet]) -> None:
    dataset = ClipDataset(shards, list(LENGTHS), CLIP, None)
    assert indices_seen(dataset[0, 0].views)["flow"] == clip_frames(50, CLIP).tolist()
    assert all(torch.equal(x, dataset[7, 0].views[view]) for view, x in dataset[0, 0].views.items())


def test_clips_of_one_video_are_drawn_independently(shards: dict[str, ShardSet]) -> None:
    dataset = ClipDataset(shards, list(LENGTHS), CLIP, Augmentation(), per_video=2)
    assert len(dataset) == len(LENGTHS)
    assert [dataset[0, number].video_id for number in range(6)] == [n for n in LENGTHS for _ in range(2)]
    pairs = [[indices_seen(dataset[e, n].views)["rgb"][0] for n in (0, 1)] for e in range(10)]
    assert sum(first != second for first, second in pairs) > 5
    assert len({first for first, _ in pairs}) > 3 < len({second for _, second in pairs})


def test_without_augmentation_clips_of_one_video_are_evenly_spaced(shards: dict[str, ShardSet]) -> None:
    dataset = ClipDataset(shards, list(LENGTHS), CLIP, None, per_video=2)
    for number, start in enumerate((7, 21)):  # a clip can start at 0 to 28
        assert indices_seen(dataset[0, number].views)["rgb"] == list(range(start, start + 24, 3))


class Ramp(ShardSet):
    """Frames whose pixels tell where they are: 5 y in the first channel, 5 x in the second; all alike."""

    def read(self, video_id: str, indices: np.ndarray) -> np.ndarray:
        y, x = np.meshgrid(np.arange(24), np.arange(32), indexing="ij")
        frame = np.stack([5 * y, 5 * x], axis=-1).astype(np.uint8)
        return np.broadcast_to(frame, (len(indices), *frame.shape))


@pytest.fixture
def ramps(make_shards: MakeShards) -> dict[str, ShardSet]:
    shards = {view: make_shards(view, {"v": 9}) for view in ("rgb", "mask", "pose")}
    ramps = {view: Ramp([s.path for s in shard_set.shards]) for view, shard_set in shards.items()}
    ramps["pose"].shards[0].codec = "delta"  # so that it is read as pictures
    return ramps


def drawn(ramps: dict[str, ShardSet], epochs: int, **settings: Any) -> list[dict[str, torch.Tensor]]:
    dataset = ClipDataset(ramps, ["v"], CLIP, Augmentation(**settings))
    return [dataset[epoch, 0].views for epoch in range(epochs)]


@pytest.mark.parametrize("resized_crop", [(), ("mask", "pose")])
def test_crops_are_independent_unless_shared(
    ramps: dict[str, ShardSet], resized_crop: tuple[str, ...]
) -> None:
    def same(shared_crop: bool) -> list[bool]:
        settings = {"shared_crop": shared_crop, "resized_crop": resized_crop, "crop_candidates": 1}
        return [torch.equal(item["mask"], item["pose"]) for item in drawn(ramps, 20, **settings)]

    assert all(same(True))
    assert sum(same(False)) < 10


@pytest.mark.parametrize("settings", [{}, {"shared_crop": True}, {"resized_crop": ("rgb", "mask", "pose")}])
def test_a_crop_is_the_same_for_all_frames_and_new_in_every_epoch(
    ramps: dict[str, ShardSet], settings: dict[str, Any]
) -> None:
    items = drawn(ramps, 20, **settings)
    for view in ramps:
        assert all(torch.equal(item[view], item[view][:1].expand_as(item[view])) for item in items)
        assert len({item[view].numpy().tobytes() for item in items}) > 10


def test_resized_crops_differ_in_size_and_shape(ramps: dict[str, ShardSet]) -> None:
    """A ramp of step 5 spans 5 (crop - 1) in a plain crop, and in a resized one what the crop spans."""
    heights, widths = [], []
    for item in drawn(ramps, 200, resized_crop=("rgb",)):
        assert item["rgb"].shape == (8, 2, 20, 20)
        first = item["rgb"][0].float()
        heights.append((first[0, -2, 9] - first[0, 1, 9]).item() / 5 * 20 / 17)  # 17 steps of 20
        widths.append((first[1, 9, -2] - first[1, 9, 1]).item() / 5 * 20 / 17)
        mask = item["mask"][0].float()
        assert (mask[0, -1, 0] - mask[0, 0, 0]).item() == 5 * 15
    areas = np.array(heights) * np.array(widths) / (24 * 32)
    aspects = np.array(widths) / np.array(heights)
    assert 0.45 < areas.min() < 0.6
    assert 0.9 < areas.max() < 1.1
    assert 0.7 < aspects.min() < 0.9
    assert 1.2 < aspects.max() < 1.5


def test_crops_of_sparse_views_are_the_fullest_of_several_or_just_random(ramps: dict[str, ShardSet]) -> None:
    """The ramp is brightest at its lower right, so the more crops are tried, the nearer they lie to it."""
    means = {}
    for candidates in (1, 3, 12):
        items = drawn(ramps, 200, crop_candidates=candidates)
        means[candidates] = {view: np.mean([i[view].float().mean() for i in items]) for view in ramps}
    for view in ("mask", "pose"):
        assert means[1][view] + 3 < means[3][view] < means[12][view] - 3
    assert abs(means[1]["rgb"] - means[12]["rgb"]) < 3


def test_views_of_different_length(make_shards: MakeShards) -> None:
    shards = {"rgb": make_shards("rgb", {"v": 9}), "flow": make_shards("flow", {"v": 8})}
    with pytest.raises(ShardError, match="differ in their number of frames"):
        ClipDataset(shards, ["v"], CLIP, None)


@pytest.mark.parametrize("video_id", list(LENGTHS))
@pytest.mark.parametrize("view", VIEWS)
def test_windows_of_a_whole_video(shards: dict[str, ShardSet], video_id: str, view: str) -> None:
    x_WTCHW = read_windows(shards[view], video_id, CLIP, view)
    expected = eval_windows(LENGTHS[video_id], CLIP)
    assert x_WTCHW.dtype == np.uint8
    assert x_WTCHW.shape[0] == len(expected)
    for x, window in zip(x_WTCHW, expected, strict=True):
        assert indices_seen({view: torch.from_numpy(x)})[view] == window.tolist()


BYTES = 6 * 24 * 32 * 3  # of one video below


def reads(cache: FrameCache, video_id: str, indices: list[int]) -> tuple[np.ndarray, list[list[int]]]:
    """The frames that the cache hands out, and which it decoded for that."""
    with patch.object(ShardSet, "read", autospec=True, side_effect=ShardSet.read) as spy:
        frames, rows = cache.read("rgb", video_id, np.array(indices))
    return frames[rows], [list(call.args[2]) for call in spy.call_args_list]


def test_a_video_is_decoded_once(make_shards: MakeShards) -> None:
    cache = FrameCache({"rgb": make_shards("rgb", {"a": 6, "b": 6})}, BYTES)
    first, decoded = reads(cache, "a", [4, 1, 1])
    assert decoded == [[0, 1, 2, 3, 4, 5]]
    again, decoded = reads(cache, "a", [4, 1, 1])
    assert decoded == []
    np.testing.assert_array_equal(first, again)
    assert first[:, 0, 0, 0].tolist() == [20, 5, 5]


@pytest.mark.parametrize(("workers", "kept"), [(1, True), (2, True), (3, False)])
def test_workers_share_the_memory(
    make_shards: MakeShards, monkeypatch: pytest.MonkeyPatch, workers: int, kept: bool
) -> None:
    monkeypatch.setattr("torch.utils.data.get_worker_info", lambda: SimpleNamespace(num_workers=workers))
    cache = FrameCache({"rgb": make_shards("rgb", {"a": 6})}, 2 * BYTES)
    reads(cache, "a", [0])
    assert (reads(cache, "a", [1])[1] == []) == kept


def test_beyond_the_limit_only_needed_frames_are_decoded(make_shards: MakeShards) -> None:
    cache = FrameCache({"rgb": make_shards("rgb", {"a": 6, "b": 6})}, BYTES)
    reads(cache, "a", [0])
    for _ in range(2):
        frames, decoded = reads(cache, "b", [4, 1, 1])
        assert decoded == [[1, 4]]
        assert frames[:, 0, 0, 0].tolist() == [20, 5, 5]


PAPER = Clip()  # 8 x 5 frames, stride 3: 120 frames
FRAMES = (1, 2, 7, 39, 40, 41, 60, 117, 118, 119, 120, 121, 180, 300, 1000)


def test_long_video_every_third_frame() -> None:
    assert clip_frames(300, PAPER, place=(7, 182)).tolist() == list(range(7, 127, 3))


def test_short_video_by_the_rule_of_the_paper() -> None:
    expected = [int(0.9 * (100 - 1) / 40 * i) for i in range(40)]
    assert clip_frames(100, PAPER, place=(0, 1)).tolist() == expected


def test_one_frame() -> None:
    assert clip_frames(1, PAPER, generator=np.random.default_rng(0)).tolist() == [0] * 40
    assert [window.tolist() for window in eval_windows(1, PAPER)] == [[0] * 40]


@pytest.mark.parametrize("length", FRAMES)
def test_random_clips_reach_both_ends_and_others_lie_in_the_middle(length: int) -> None:
    generator = np.random.default_rng(1)
    clips = np.stack([clip_frames(length, PAPER, generator=generator) for _ in range(2000)])
    assert clips.shape == (2000, 40)
    assert clips.min() == 0
    assert clips.max() == length - 1
    assert (np.diff(clips, axis=1) >= 0).all()
    middle = clip_frames(length, PAPER)
    assert 0 <= (length - 1 - middle[-1]) - middle[0] <= 1


@pytest.mark.parametrize(
    "clip", [PAPER, Clip(stride=1), Clip(blocks=3, frames_per_block=4, predicted_blocks=1)]
)
@pytest.mark.parametrize("length", FRAMES)
def test_windows_cover_the_video_with_half_overlap(length: int, clip: Clip) -> None:
    windows = eval_windows(length, clip)
    stride = stride_of(length, clip)
    assert all(len(window) == clip.frames for window in windows)
    assert windows[0][0] == 0
    assert length - 1 - windows[-1][-1] < max(stride, 1) + 1
    starts = np.array([window[0] for window in windows])
    half = clip.blocks // 2 * clip.frames_per_block
    assert (np.diff(starts) <= np.ceil(half * stride)).all()
    assert (np.diff(starts)[:-1] == half * stride).all() or length < clip.frames * clip.stride
    assert len({window.tobytes() for window in windows}) == len(windows) or length < clip.frames


def test_number_of_windows() -> None:
    expected = {40: 1, 41: 2, 48: 2, 60: 2, 61: 3, 80: 3}
    assert {length: len(eval_windows(length, Clip(stride=1))) for length in expected} == expected


def test_positions_reach_both_corners_and_are_equally_likely() -> None:
    assert crop_at(24, 32, 20, (0.0, 0.0)) == Crop(0, 0, 20, 20)
    assert crop_at(24, 32, 20, (1.0, 1.0)) == Crop(4, 12, 20, 20)
    tops = [crop_at(24, 32, 20, (y, 0)).top for y in np.linspace(0, 1, 1000, endpoint=False)]
    assert np.bincount(tops).tolist() == [200] * 5


def test_the_centre_of_frames_that_are_large_enough() -> None:
    assert centre_crop(24, 32, 20) == Crop(2, 6, 20, 20)
    with pytest.raises(ConfigError, match="smaller than the crop"):
        centre_crop(24, 32, 25)


@pytest.mark.parametrize(
    ("view", "background", "object_"), [("flow", 128, 90), ("flow", 128, 166), ("mask", 0, 200)]
)
def test_best_crop_holds_the_object(view: str, background: int, object_: int) -> None:
    frames = np.full((2, 24, 32, 2), background, np.uint8)
    frames[:, 15:20, 25:30] = object_
    crops = [Crop(0, 0, 10, 10), Crop(14, 20, 10, 10), Crop(5, 5, 10, 10)]
    assert best_crop(frames, np.arange(2), view, crops) == crops[1]


def test_best_crop_judges_crops_of_different_size_per_pixel() -> None:
    frames = np.zeros((2, 24, 32, 1), np.uint8)
    frames[:, 15:20, 25:30] = 200
    tight, all_of_it = Crop(15, 25, 5, 5), Crop(0, 0, 24, 32)
    assert best_crop(frames, np.arange(2), "mask", [all_of_it, tight]) == tight


@pytest.mark.parametrize("area", [0.5, 0.75, 1.0])
@pytest.mark.parametrize("aspect", [3 / 4, 1.0, 4 / 3])
def test_resized_crop_has_the_area_and_aspect_that_fit(area: float, aspect: float) -> None:
    crop = resized_crop_at(300, 400, (1.0, 1.0), area, aspect)
    wanted = (area * 120_000 / aspect) ** 0.5, (area * 120_000 * aspect) ** 0.5
    assert crop.height == min(300, round(wanted[0]))
    assert crop.width == min(400, round(wanted[1]))
    assert (crop.top + crop.height, crop.left + crop.width) == (300, 400)
    assert resized_crop_at(300, 400, (0.0, 0.0), area, aspect).top == 0


def test_scaling_keeps_a_ramp_and_averages_when_it_shrinks() -> None:
    ramp = np.broadcast_to(np.arange(0, 240, 3, dtype=np.uint8)[None, None, :, None], (2, 40, 80, 1))
    half = scaled(np.ascontiguousarray(ramp), 40)
    assert half.shape == (2, 40, 40, 1)
    np.testing.assert_allclose(half[0, 0, 2:-2, 0], np.arange(1.5, 240, 6)[2:-2], atol=1)
    assert scaled(ramp, 80).shape == (2, 80, 80, 1)
    square = np.zeros((1, 16, 16, 17), np.uint8)
    assert scaled(square, 16) is square


def test_flow_stretches_with_its_picture() -> None:
    flow = np.array([128, 128, 138, 118, 250, 6], np.uint8).reshape(1, 1, 3, 2)
    expected = [128, 128, 128 + 20, 128 - 5, 255, 128 - 61]  # u doubles, v halves; bytes end at 255
    assert stretched_vectors(flow, "flow", np.float32([2, 0.5])).ravel().tolist() == expected
