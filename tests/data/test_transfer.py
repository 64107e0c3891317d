"""What a loader brings to a device is what the data set gives item by item."""

import numpy as np
import pytest
import torch
from torch import Tensor

from cocon.data.cropping import Crop
from cocon.data.cutouts import Cutout, Keypoints, best_crop
from cocon.data.loader import CutClips, Loader
from cocon.data.order import Key
from cocon.data.transfer import LARGEST_CROP, Packer
from cocon.shards.codecs import render_heatmaps

HEIGHT, WIDTH, SIZE = 30, 40, 16
ROWS = np.array([0, 2, 2, 3])
GPU = pytest.param(
    "cuda", marks=[pytest.mark.gpu, pytest.mark.skipif(not torch.cuda.is_available(), reason="no GPU")]
)


def persons(generator: np.random.Generator, most: int) -> list[np.ndarray]:
    """Return four frames with different numbers of persons, some of whose joints are outside or unknown."""
    frames = [generator.uniform(-0.2, 1.2, (generator.integers(most + 1), 17, 3)) for _ in range(4)]
    for points_PJ3 in frames:
        points_PJ3[generator.random(points_PJ3.shape) < 0.05] = np.nan
    return [points_PJ3.astype(np.float16).astype(np.float32) for points_PJ3 in frames]


def heatmaps(frames: list[np.ndarray]) -> np.ndarray:
    return render_heatmaps(np.concatenate(frames), list(map(len, frames)), HEIGHT, WIDTH, 1.5)


class Cutouts(CutClips[dict[str, Tensor]]):
    """Random clips of every kind that travels in its own way."""

    item_bytes = len(ROWS) * SIZE**2 * (3 + LARGEST_CROP * (3 + 17))

    def read(self, key: Key) -> dict:
        generator = np.random.default_rng(key)
        pictures_FHWC = generator.integers(0, 256, (4, HEIGHT, WIDTH, 3), np.uint8)
        keypoints = Keypoints.of_frames(persons(generator, most=key[1] % 3), HEIGHT, WIDTH, 1.5)
        square = Crop(3, int(generator.integers(20)), SIZE, SIZE)
        any_size = [square, Crop(1, 2, 12, 14), Crop(1, 2, 20, 24), Crop(0, 0, HEIGHT, WIDTH)][key[1] % 4]
        return {
            "pictures": Cutout(pictures_FHWC, ROWS, square, SIZE),
            "resized pictures": Cutout(pictures_FHWC, ROWS, any_size, SIZE),
            "pose": Cutout(keypoints, ROWS, square, SIZE),
            "resized pose": Cutout(keypoints, ROWS, any_size, SIZE),
        }


@pytest.mark.parametrize("workers", [0, 2])
@pytest.mark.parametrize("device", ["cpu", GPU])
def test_batches_are_the_items_also_after_their_buffers_were_used_again(device: str, workers: int) -> None:
    clips = Cutouts()
    keys = [[(epoch, number) for number in range(4)] for epoch in range(14)] + [[(0, 0)]]  # it shows nobody
    loader = Loader(
        clips, keys, 4 * clips.item_bytes, torch.device(device), workers=workers, pin=device == "cuda"
    )
    next(iter(loader))  # an epoch that is given up
    for batch, of_batch in zip(list(loader), keys, strict=True):
        for kind, found_BTCHW in batch.items():
            assert (found_BTCHW.device.type, found_BTCHW.dtype) == (device, torch.uint8)
            expected_BTCHW = torch.stack([clips[key][kind] for key in of_batch])
            torch.testing.assert_close(found_BTCHW.cpu(), expected_BTCHW, rtol=0, atol=int(device == "cuda"))


def test_pose_takes_no_room_in_a_buffer() -> None:
    packer = Packer(torch.empty(0, dtype=torch.uint8))
    assert packer.pack(Cutouts().read((0, 2))["pose"]).shape == (len(ROWS), SIZE, SIZE, 17)
    assert packer.used == 0


@pytest.mark.parametrize("seed", range(5))
def test_keypoints_give_the_crop_and_the_choice_of_their_whole_heatmaps(seed: int) -> None:
    generator = np.random.default_rng(seed)
    frames = persons(generator, most=3)
    keypoints = Keypoints.of_frames(frames, HEIGHT, WIDTH, 1.5)
    crops = [Crop(top, left, SIZE, SIZE) for top, left in generator.integers(14, size=(5, 2))]
    np.testing.assert_array_equal(keypoints.summed(), heatmaps(frames).sum((0, 3)))
    assert best_crop(keypoints, ROWS, "pose", crops) == best_crop(heatmaps(frames), ROWS, "pose", crops)
    np.testing.assert_array_equal(
        Cutout(keypoints, ROWS, crops[0], SIZE).pixels(), crops[0].of(heatmaps(frames))[ROWS]
    )
