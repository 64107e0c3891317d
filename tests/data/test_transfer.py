"""What a loader brings to a device is what the data set gives item by item."""

import pickle
from unittest.mock import Mock

import numpy as np
import pytest
import torch
from torch import Tensor

from cocon import system
from cocon.data.cropping import Crop
from cocon.data.cutouts import Cutout, Keypoints, best_crop
from cocon.data.loader import CutClips, Loader, as_a_worker
from cocon.data.order import Key
from cocon.data.transfer import LARGEST_CROP, Packed
from cocon.machine.host_to_device import Pinning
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

    item_bytes = len(ROWS) * SIZE**2 * 3 * (1 + LARGEST_CROP)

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
def test_batches_are_the_items_also_after_their_buffers_were_used_again(
    monkeypatch: pytest.MonkeyPatch, device: str, workers: int
) -> None:
    monkeypatch.setattr(Pinning, "is_on", True)
    clips = Cutouts()
    keys = [[(epoch, number) for number in range(4)] for epoch in range(14)] + [[(0, 0)]]  # it shows nobody
    loader = Loader(clips, keys, 4 * clips.item_bytes, torch.device(device), workers=workers)
    next(iter(loader))  # an epoch that is given up
    for batch, of_batch in zip(list(loader), keys, strict=True):
        for kind, found_BTCHW in batch.items():
            assert (found_BTCHW.device.type, found_BTCHW.dtype) == (device, torch.uint8)
            expected_BTCHW = torch.stack([clips[key][kind] for key in of_batch])
            torch.testing.assert_close(found_BTCHW.cpu(), expected_BTCHW, rtol=0, atol=int(device == "cuda"))


@pytest.mark.skipif(not system.CAN_FORK, reason="other workers get their buffers by a name")
def test_forked_workers_need_no_file_of_shared_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    for method in ("_share_fd_cpu_", "_share_filename_cpu_"):
        monkeypatch.setattr(torch.UntypedStorage, method, Mock(side_effect=RuntimeError("No space left")))
    clips = Cutouts()
    (batch,) = Loader(clips, [[(0, 1)]], clips.item_bytes, workers=1)
    assert torch.equal(batch["pictures"][0], clips[0, 1]["pictures"])


@pytest.mark.parametrize("number", range(4))
def test_a_worker_packs_pictures_and_draws_no_pose(monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    monkeypatch.setattr(Keypoints, "drawn", Mock(side_effect=AssertionError))
    batch = pickle.loads(as_a_worker(Cutouts())((0, number)))
    (item,) = batch.items
    assert [kind for kind, clip in item.items() if isinstance(clip, Packed)] == [
        "pictures",
        "resized pictures",
    ]
    assert batch.used == item["resized pictures"].place.stop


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
