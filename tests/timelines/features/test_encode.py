from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Clip
from cocon.data.framing import Box, cut_frames
from cocon.features.skeleton import describe
from cocon.shards import ShardSet
from cocon.shards.codecs import encode_as
from cocon.timelines.features import encode
from tests.shards.written import MASKS, write_shard


def test_a_pose_that_stays_is_described_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first, second = np.random.default_rng(0).uniform(0.3, 1, (2, 1, 17, 3)).astype(np.float32)
    poses = [first] * 20 + [second] * 20
    shards = ShardSet([write_shard(tmp_path / "0.h5", "pose", "keypoints", {"a": poses}, fps=10)])
    described = []
    monkeypatch.setattr(encode, "describe", lambda *given: described.append(given) or describe(*given))
    x_TD = encode.step_features("skeleton", shards, "a", Clip())
    stored = shards.keypoints("a")
    expected = [describe(stored[max(frame - 2, 0) : frame + 3], 16 / 12, True) for frame in range(0, 40, 2)]
    assert x_TD == pytest.approx(np.array(expected), abs=1e-5)
    assert len(described) == 6, "each pose, the two instants that see both, and both ends"


def test_a_time_step_is_cut_anew_only_if_its_frames_or_its_box_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    left = np.random.default_rng(0).uniform(0.1, 0.3, (1, 17, 3)).astype(np.float32)
    right = left + 0.6
    write_shard(tmp_path / "pose" / "0.h5", "pose", "keypoints", {"a": [left] * 50 + [right] * 50}, fps=10)
    masks = {"a": [MASKS[0]] * 20 + [MASKS[1]] * 80}
    shards = ShardSet([write_shard(tmp_path / "mask" / "0.h5", "mask", "delta", masks, fps=10)])
    clip, counts = Clip(frames_per_block=3, stride=1, crop={"mask": 8}, framing="persons"), []

    def crops() -> np.ndarray:
        return encode.step_features("mask", shards, "a", clip, network=lambda x: counts.append(len(x)) or x)

    once = crops()
    monkeypatch.setattr(encode, "_picture_ids", lambda *_: np.arange(100))
    np.testing.assert_array_equal(once, crops())
    assert counts[0] < 20 < counts[1] == 50


def test_blocks_of_the_whole_picture_have_their_own_frames(tmp_path: Path) -> None:
    masks_FHWC = np.random.default_rng(0).integers(256, size=(140, 12, 16, 1), dtype=np.uint8)
    masks = [encode_as("delta", mask_HWC, 0) for mask_HWC in masks_FHWC]
    shards = ShardSet([write_shard(tmp_path / "0.h5", "mask", "delta", {"a": masks}, fps=10)])
    clip = Clip(frames_per_block=3, stride=1, crop={"mask": 8}, framing="whole")
    found_TKHWC = encode.step_features("mask", shards, "a", clip, network=lambda x: x)
    frames_TK = (np.arange(0, 140, 2)[:, None] + [-1, 0, 1]).clip(0)
    np.testing.assert_array_equal(found_TKHWC, cut_frames(masks_FHWC, "mask", Box(), 8)[frames_TK])
