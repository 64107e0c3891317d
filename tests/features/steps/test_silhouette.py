from pathlib import Path

import numpy as np
import pytest

from cocon.features.steps.silhouette import describe_masks
from cocon.shards import ShardSet
from cocon.shards.codecs import encode_as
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
