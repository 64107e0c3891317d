from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest

from cocon.shards import ShardSet
from cocon.shards.codecs import encode_as
from cocon.timelines.features.silhouette import describe_masks, describe_sparsely
from tests.shards.written import write_shard


def test_size_shape_and_speed_of_a_rectangle(tmp_path: Path) -> None:
    masks_FHW1 = np.zeros((6, 12, 16, 1), np.uint8)
    for frame in range(5):  # the last is empty
        masks_FHW1[frame, 3:5, frame : frame + 8] = 255
    videos = {"right": masks_FHW1, "left": masks_FHW1[:, :, ::-1].copy(), "one": masks_FHW1[:1]}
    coded = {name: [encode_as("delta", mask, 0) for mask in masks] for name, masks in videos.items()}
    shards = ShardSet([write_shard(tmp_path / "0.h5", "mask", "delta", coded)])
    x_FD = describe_masks(shards, "right")
    assert x_FD[2, :3] == pytest.approx(np.log1p([16, (8**2 - 1) / 12, (2**2 - 1) / 12]))
    assert x_FD[2, 7] == pytest.approx(1 / 17**0.5), "a pixel per frame"
    assert x_FD[:, 12].tolist() == [0, 0, 0, 0, 0, 1]
    assert x_FD[1, 13:21] == pytest.approx(x_FD[2, 13:21]), "the trunk does not depend on the place"
    assert x_FD[5, 13] == 0 < x_FD[1, 13] < x_FD[1, 0]
    assert describe_masks(shards, "left") == pytest.approx(x_FD, abs=1e-3)
    assert np.isfinite(describe_masks(shards, "one")).all()


def filmed(masks_FHW: np.ndarray, rate: float) -> SimpleNamespace:
    """In place of shards, with the video ``v``."""
    return SimpleNamespace(
        videos={"v": SimpleNamespace(frames=len(masks_FHW))},
        times=lambda _: np.arange(len(masks_FHW) + 1) / rate,
        read=lambda _, frames: masks_FHW[frames, ..., None],
    )


def test_a_tail_lengthens_the_whole_and_not_the_trunk() -> None:
    masks_FHW = np.zeros((2, 30, 64), np.uint8)
    masks_FHW[:, 5:25, 2:32] = masks_FHW[1, 14:16, 32:62] = 255
    without_D, with_D = describe_masks(filmed(masks_FHW, 5), "v")
    assert with_D[1] > without_D[1] + 0.5
    assert with_D[13:16] == pytest.approx(without_D[13:16], abs=0.2)


def test_the_sparse_silhouette_does_not_depend_on_the_frame_rate() -> None:
    masks_FHW = np.zeros((60, 20, 90), np.uint8)
    for frame, mask_HW in enumerate(masks_FHW):
        mask_HW[4:12, frame : frame + 12 + frame % 7] = 255
    x_FD = describe_sparsely(filmed(masks_FHW, 30), "v")
    assert describe_sparsely(filmed(masks_FHW[::10], 3), "v") == pytest.approx(x_FD[::10])
