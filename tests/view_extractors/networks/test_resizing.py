"""What a GPU scales with torch, here on the CPU, against OpenCV and Pillow."""

import cv2
import numpy as np
import pytest
import torch

from view_extractors.networks.devices import is_gpu, stacked_on
from view_extractors.networks.resizing import cut_out, resize_weights, scaled, scaled_by_pillow
from view_extractors.networks.rtmdet import GREY, letterbox
from view_extractors.networks.rtmpose import CROP_PX, crop_to_frame

CPU = torch.device("cpu")
#: of frames and results: growing, shrinking, by whole factors and by others, odd, and along one side only
SIZES = [
    ((48, 64), (96, 128)),
    ((48, 64), (97, 131)),
    ((120, 160), (60, 80)),
    ((101, 77), (33, 25)),
    ((90, 130), (64, 92)),
    ((61, 83), (60, 81)),
    ((99, 150), (99, 151)),
    ((64, 64), (64, 64)),
]


def noise(height: int, width: int) -> list[np.ndarray]:
    """Two frames in which every pixel counts."""
    return list(np.random.default_rng(0).integers(0, 256, (2, height, width, 3), np.uint8))


def held(frames):
    """As the networks of OpenMMLab hold them."""
    return stacked_on(frames, CPU) if is_gpu(CPU) else frames


@pytest.fixture
def compare(as_on_a_gpu):
    """Both ways give whole grey levels, at most one apart, and apart in at most this share of the values."""

    def compare(compute, share: float) -> torch.Tensor:
        expected = compute()
        as_on_a_gpu()
        found = compute()
        torch.testing.assert_close(found, expected, rtol=0, atol=1)
        assert found.dtype == torch.float32
        assert torch.equal(found, found.round().clamp(0, 255))
        assert (found != expected).float().mean() <= share
        return found

    return compare


@pytest.mark.parametrize(
    ("source", "target"),
    [(320, 200), (240, 150), (100, 33), (7, 7), (1000, 999), (9, 1), (50, 94), (40, 75), (3, 7), (1, 4)],
)
def test_weights_are_opencvs(source, target):
    each, by_area = np.eye(source, dtype=np.float32), target <= source
    wanted = cv2.resize(each, (target, source), interpolation=cv2.INTER_AREA if by_area else cv2.INTER_LINEAR)
    np.testing.assert_allclose(resize_weights(source, target, by_area, CPU), wanted.T, atol=2e-6)


@pytest.mark.parametrize(("frame", "size"), SIZES)
def test_scaled_as_by_opencv(frame, size, compare):
    # OpenCV's bilinear filter has weights of 11 bits, and cuts off where torch rounds.
    compare(lambda: scaled(noise(*frame), size, CPU), 0.15 if size[0] >= frame[0] else 0.001)


@pytest.mark.parametrize(("frame", "size"), SIZES)
def test_scaled_as_by_pillow(frame, size, compare):
    pytest.importorskip("PIL.Image")
    compare(lambda: scaled_by_pillow(noise(*frame), size, CPU), 0.01)


@pytest.mark.parametrize("frame", [(120, 200), (200, 120), (480, 1280), (77, 641), (640, 640), (7, 3)])
def test_letterboxed_as_by_opencv(frame, compare):
    compare(lambda: letterbox(held(noise(*frame)))[0], 0.15)


@pytest.mark.parametrize(("frame", "rows", "columns"), [((100, 50), 640, 320), ((2, 3000), 1, 640)])
def test_letterbox_keeps_the_aspect_ratio_and_a_row_of_a_thin_frame(frame, rows, columns):
    square, scale = letterbox([np.full((*frame, 3), 200, np.uint8)])
    expected = np.full((1, 3, 640, 640), GREY)
    expected[:, :, :rows, :columns] = 200
    np.testing.assert_array_equal(square, expected)
    np.testing.assert_allclose(scale, [columns / frame[1], rows / frame[0]])


@pytest.mark.parametrize("frame", [(120, 200), (77, 641), (480, 640)])
def test_crops_as_by_opencv(frame, compare):
    """Inside, across each border, far outside, much smaller and much larger than the crop."""
    height, width = frame
    boxes = [[30, 20, 90, 60], [-40, -10, 20, 300], [5.3, 7.7, 0.9 * width, 0.8 * height]]
    boxes += [[width - 9, height - 9, width + 30, height + 50], [50, 40, 54, 46], [-900, -900, -800, -800]]
    frames, maps = noise(*frame), np.stack([crop_to_frame(np.float32(box)) for box in boxes])
    found = compare(lambda: cut_out(held(frames), np.array([1, 0, 1, 0, 1, 0]), maps, CROP_PX[::-1]), 0.001)
    assert found[0].std() > 50
    assert found[5].max() == 0


def test_a_turned_crop_is_cut_out_too(compare):
    frames = noise(60, 80)
    turn = np.array([[0.0, -1.0, 70.0], [1.0, 0.0, 5.0]])
    found = compare(lambda: cut_out(held(frames), np.array([0]), turn[None], (40, 30)), 0)
    # Crop (x, y) is frame (70 - y, 5 + x).
    expected = frames[0][5:35, 31:71][:, ::-1].transpose(2, 1, 0)
    np.testing.assert_array_equal(found[0], expected)


def test_pictures_stay_on_their_device(monkeypatch):
    """On torch's meta device, which has no values: nothing waits for them, and no tensor is on the CPU."""
    monkeypatch.setattr("view_extractors.networks.devices._GPUS", ("meta",))
    pixels = stacked_on(noise(60, 80), torch.device("meta"))
    assert scaled(noise(60, 80), (30, 40), pixels.device).is_meta
    assert letterbox(pixels)[0].is_meta
    assert cut_out(pixels, np.array([0, 1, 1]), np.ones((3, 2, 3)), (256, 192)).is_meta
