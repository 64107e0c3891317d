import colorsys
import sys
from typing import Any

import pytest
import torch

from cocon.config.schema import Augmentation, Clip
from cocon.data.augmentation import (
    Augmenter,
    adjust_brightness,
    adjust_contrast,
    adjust_hue,
    adjust_saturation,
    by_operations,
    check,
    mirror,
    normalise,
    to_network_input,
    way_on,
)
from cocon.registry.views import COCO_KEYPOINTS, VIEWS

CLIP = Clip(blocks=4, frames_per_block=2, predicted_blocks=1)
OFF = Augmentation(rgb_flip=0, grey=0, brightness=0, contrast=0, saturation=0, hue=0)


def clips(view: str, count: int = 12) -> torch.Tensor:
    shape = (count, 8, VIEWS[view].channels, 6, 6)
    return torch.randint(1, 256, shape, dtype=torch.uint8, generator=torch.Generator().manual_seed(5))


def still_clips(count: int = 12) -> torch.Tensor:
    """All frames of a clip are the same."""
    return clips("rgb", count)[:, :1].repeat(1, 8, 1, 1, 1)


def augmented(x: torch.Tensor, view: str, settings: Augmentation, seed: int = 0) -> torch.Tensor:
    return Augmenter(settings, CLIP).batch({view: x}, x.device, torch.Generator().manual_seed(seed))[view]


def only(x: torch.Tensor, view: str, **settings: float) -> torch.Tensor:
    """Augmented in these ways and no others."""
    return augmented(x, view, OFF.model_copy(update=settings))


def frames_of(x_BNCKHW: torch.Tensor) -> torch.Tensor:
    """Back to (B, T, C, H, W)."""
    return x_BNCKHW.transpose(2, 3).flatten(1, 2)


def unnormalised(x_BNCKHW: torch.Tensor) -> torch.Tensor:
    std, mean = (torch.tensor(v).view(-1, 1, 1) for v in (VIEWS["rgb"].std, VIEWS["rgb"].mean))
    return frames_of(x_BNCKHW) * std + mean


@pytest.mark.parametrize("view", list(VIEWS))
def test_flip_is_of_the_whole_clip_and_of_some_clips(view: str) -> None:
    x = clips(view)
    plain, some, every = (only(x, view, **{f"{view}_flip": share}) for share in (0.0, 0.5, 1.0))
    assert torch.equal(plain, to_network_input(x, view, CLIP))
    assert torch.equal(every, normalise(mirror(x / 255, view), view, CLIP))
    flipped = [torch.equal(some[b], every[b]) for b in range(len(x))]
    assert [torch.equal(some[b], plain[b]) for b in range(len(x))] == [not f for f in flipped]
    assert 0 < sum(flipped) < len(x)


def test_mirror_of_rgb() -> None:
    x = clips("rgb")
    result = only(x, "rgb", rgb_flip=1.0)
    assert torch.equal(result, to_network_input(x.flip(-1), "rgb", CLIP))


def test_mirror_of_flow_negates_u_only() -> None:
    x = clips("flow")
    result = only(x, "flow", flow_flip=1.0)
    plain = to_network_input(x.flip(-1), "flow", CLIP)
    torch.testing.assert_close(result[:, :, 0], -plain[:, :, 0])
    assert torch.equal(result[:, :, 1], plain[:, :, 1])


def test_mirror_of_pose_swaps_left_and_right() -> None:
    x = torch.rand(1, 1, 17, 3, 4)
    result = mirror(x, "pose").flip(-1)
    for channel, name in enumerate(COCO_KEYPOINTS):
        if name == "nose":
            other = "nose"
        else:
            side, part = name.split("_")
            other = {"left": "right", "right": "left"}[side] + "_" + part
        assert torch.equal(result[0, 0, channel], x[0, 0, COCO_KEYPOINTS.index(other)])


@pytest.mark.parametrize("name", ["grey", "brightness", "contrast", "saturation", "hue"])
def test_jitter_differs_between_frames_and_clips(name: str) -> None:
    strength = 0.25 if name == "hue" else 0.5
    result = frames_of(only(still_clips(), "rgb", **{name: strength}))
    assert not torch.allclose(result[:, 0], result[:, 1])
    distinct = {frame.numpy().tobytes() for frame in result.flatten(0, 1)}
    assert len(distinct) > (len(result) if name == "grey" else 80)


@pytest.mark.parametrize("name", ["grey", "brightness", "contrast", "saturation", "hue"])
def test_steady_colours_differ_only_between_clips(name: str) -> None:
    x = still_clips(1).repeat(12, 1, 1, 1, 1)
    result = frames_of(only(x, "rgb", steady_colours=True, **{name: 0.5}))
    torch.testing.assert_close(result, result[:, :1].expand_as(result))
    assert not torch.allclose(result, result[:1].expand_as(result))


def test_grey_takes_one_channel_of_some_frames() -> None:
    x = clips("rgb")
    result = unnormalised(only(x, "rgb", grey=0.5))
    channels = set()
    grey = 0
    for frame, original in zip(result.flatten(0, 1), (x / 255).flatten(0, 1), strict=True):
        if torch.allclose(frame, original, atol=1e-6):
            continue
        grey += 1
        same = [c for c in range(3) if torch.allclose(frame, original[c].expand(3, -1, -1), atol=1e-6)]
        assert len(same) == 1
        channels.add(same[0])
    assert 30 < grey < 66
    assert channels == {0, 1, 2}


def test_grey_frames_stay_grey() -> None:
    settings = Augmentation(grey=1.0)
    result = unnormalised(augmented(clips("rgb"), "rgb", settings))
    torch.testing.assert_close(result[:, :, 0], result[:, :, 1])
    torch.testing.assert_close(result[:, :, 0], result[:, :, 2])


def test_without_triton_a_gpu_augments_by_operations_and_says_so_once(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setitem(sys.modules, "cocon.data.augmentation_kernels", None)
    way_on.cache_clear()
    assert [way_on(torch.device("cuda")) for _ in range(2)] == [by_operations] * 2
    way_on.cache_clear()
    (record,) = caplog.records
    assert record.levelname == "WARNING"
    assert record.getMessage().startswith("clips are augmented without fused kernels, which takes longer: ")


@pytest.mark.parametrize("fault", [2e-3, float("nan")])
def test_kernels_that_compute_something_else_are_found_out(fault: float) -> None:
    def slightly_off(*arguments: Any) -> torch.Tensor:
        x = by_operations(*arguments)
        x[1, 1, -1, 0, 2, 3] += fault
        return x

    check(by_operations, torch.device("cpu"))
    with pytest.raises(ArithmeticError, match="away from the correct values"):
        check(slightly_off, torch.device("cpu"))


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no CUDA device")
@pytest.mark.parametrize("view", list(VIEWS))
def test_a_gpu_computes_the_same(view: str) -> None:
    settings = Augmentation(**{f"{name}_flip": 0.5 for name in VIEWS})
    x = clips(view)
    torch.testing.assert_close(augmented(x.cuda(), view, settings).cpu(), augmented(x, view, settings))


def test_a_clip_depends_on_the_generator_and_not_on_its_neighbours() -> None:
    x, other = clips("rgb"), clips("rgb").flip(0)
    other[4] = x[4]
    first, second = (augmented(batch, "rgb", Augmentation(), 7) for batch in (x, other))
    assert torch.equal(first[4], second[4])
    assert not torch.equal(first[3], second[3])
    assert not torch.equal(first, augmented(x, "rgb", Augmentation(), 8))
    assert torch.equal(x, clips("rgb")), "the input is as it was"


@pytest.mark.parametrize("view", list(VIEWS))
@pytest.mark.parametrize("channels_last", [False, True])
def test_values_and_order_of_network_input(view: str, channels_last: bool) -> None:
    channels = VIEWS[view].channels
    x = torch.randint(0, 256, (2, 8, channels, 5, 4), dtype=torch.uint8)
    if channels_last:
        x = x.permute(0, 1, 3, 4, 2).contiguous().permute(0, 1, 4, 2, 3)
    y = to_network_input(x, view, CLIP)
    assert y.shape == (2, 4, channels, 2, 5, 4)
    assert y.permute(0, 1, 3, 4, 5, 2).is_contiguous(), "channels are last in memory"
    for block in range(4):
        for frame in range(2):
            for c in range(channels):
                expected = (x[:, 2 * block + frame, c] / 255 - VIEWS[view].mean[c]) / VIEWS[view].std[c]
                torch.testing.assert_close(y[:, block, c, frame], expected)


def test_no_motion_is_zero_and_the_bound_is_one() -> None:
    x = torch.tensor([128, 1, 255], dtype=torch.uint8).repeat(8, 2, 1, 1)[None]
    y = to_network_input(x, "flow", CLIP)
    torch.testing.assert_close(y[0, 0, 0, 0, 0], torch.tensor([0.0, -1.0, 1.0]))


@pytest.fixture
def frames() -> torch.Tensor:
    x_FCHW = torch.rand(6, 3, 5, 4, generator=torch.Generator().manual_seed(0))
    x_FCHW[0, :, 0] = 0.5  # grey
    x_FCHW[1, :2, 0] = 0.75  # two equal largest channels
    x_FCHW[2, :, 1] = 0.0  # black
    return x_FCHW


def test_hue_against_colorsys(frames: torch.Tensor) -> None:
    shifts = torch.tensor([0.0, 0.1, -0.25, 0.5, 0.33, -0.5])
    turned = adjust_hue(frames.clone(), shifts)
    for frame, shift, result in zip(frames, shifts, turned, strict=True):
        for before, after in zip(frame.flatten(1).T, result.flatten(1).T, strict=True):
            hue, saturation, value = colorsys.rgb_to_hsv(*before.tolist())
            expected = colorsys.hsv_to_rgb((hue + shift.item()) % 1, saturation, value)
            assert after.tolist() == pytest.approx(expected, abs=2e-6)


def test_brightness(frames: torch.Tensor) -> None:
    factors = torch.tensor([0.0, 0.5, 1.0, 1.5, 2.0, 9.0])
    expected = torch.stack([(x * f).clamp(0, 1) for x, f in zip(frames, factors, strict=True)])
    torch.testing.assert_close(adjust_brightness(frames.clone(), factors), expected)


def test_contrast_and_saturation_pull_towards_grey(frames: torch.Tensor) -> None:
    none, full = torch.zeros(6), torch.ones(6)
    for adjust in (adjust_contrast, adjust_saturation):
        torch.testing.assert_close(adjust(frames.clone(), full), frames)
        assert [bound.item() for bound in adjust(frames.clone(), 3 * full).aminmax()] == [0, 1]
    luma_F1HW = 0.299 * frames[:, :1] + 0.587 * frames[:, 1:2] + 0.114 * frames[:, 2:]
    grey = adjust_saturation(frames.clone(), none)
    torch.testing.assert_close(grey, luma_F1HW.expand(-1, 3, -1, -1))
    flat = adjust_contrast(frames.clone(), none)
    torch.testing.assert_close(flat, luma_F1HW.mean((2, 3), keepdim=True).expand_as(frames))
