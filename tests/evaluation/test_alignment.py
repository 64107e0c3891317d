import numpy as np
import pytest
import torch

from cocon.config.schema import Clip, Network
from cocon.data.augmentation import to_network_input
from cocon.evaluation.alignment import BLOCKS, block_features, block_frames
from cocon.losses.instances import instance_features
from cocon.models.network import build_network
from cocon.shards import ShardSet

CLIP = Clip(blocks=4, frames_per_block=3, stride=2, predicted_blocks=1, crop={"mask": 16})


@pytest.mark.parametrize("length", [1, 2, 5, 40, 1000])
def test_blocks_go_from_the_first_to_the_last_frame(length: int) -> None:
    frames = block_frames(length, CLIP)
    assert frames.shape == (BLOCKS, 3)
    assert frames[0, 0] == 0
    assert frames[-1, -1] == length - 1
    assert (np.diff(frames[:, 0]) >= 0).all()
    steps = np.diff(frames, axis=1)
    assert steps.min() >= 0
    assert steps.max() <= CLIP.stride
    if length > 5:
        assert (steps == CLIP.stride).all()
        assert np.ptp(np.diff(frames[:, 0])) <= 1


def test_a_block_of_one_frame_has_no_stride() -> None:
    assert block_frames(52, Clip(frames_per_block=1)).tolist() == [[3 * block] for block in range(BLOCKS)]


def test_a_block_is_encoded_by_itself(shards: ShardSet) -> None:
    torch.manual_seed(0)
    network = build_network("mask", Network(layers=(1, 1, 1, 1), width=8, features=16))
    h = block_features(network, shards, "run/train1", CLIP)
    assert h.shape == (BLOCKS, 16)
    frames = shards.read("run/train1", block_frames(shards.videos["run/train1"].frames, CLIP)[3])
    alone = torch.from_numpy(frames[:, 4:20, 4:20].transpose(0, 3, 1, 2).copy())
    with torch.inference_mode():
        z = network.encode(to_network_input(alone[None], "mask", CLIP.model_copy(update={"blocks": 1})))
    np.testing.assert_allclose(h[3], instance_features(z)[0].numpy(), atol=1e-5)
    cosines = h @ h.T
    np.testing.assert_allclose(np.diag(cosines), 1, atol=1e-5)
    assert cosines[0, -1] < 0.9999
