"""What the student learns from, and that it learns."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError
from cocon.registry.views import COCO_KEYPOINTS
from cocon.shards import ShardSet, ShardWriter
from cocon.shards.codecs import encode_as
from cocon.student import pooling, teaching
from cocon.student.runtime import FILE, Network
from cocon.student.targets import PARTS, heatmaps_of
from tests.student.test_features import square_at


def shards_of(folder: Path, view: str, codec: Any, videos: dict[str, Any]) -> ShardSet:
    path = folder / view / "00000.h5"
    with ShardWriter(path, view=view, video_ids=list(videos), parameters={}, codec=codec) as writer:
        for video, frames in videos.items():
            height, width = (24, 24) if codec == "keypoints" else frames[0].shape[:2]
            with writer.video(video) as spool:
                for frame in frames:
                    spool.append(frame if codec == "keypoints" else encode_as(codec, frame, 90))
                spool.commit(height=height, width=width, source_height=height, source_width=width, fps=10)
        writer.finish()
    return ShardSet([path])


def test_each_part_has_a_spot_at_the_keypoints_of_clear_persons(tmp_path: Path) -> None:
    clear, faint = np.full((2, 17, 3), [[[0.5, 0.5, 0.9]], [[0.1, 0.9, 0.45]]], np.float32)
    clear[COCO_KEYPOINTS.index("left_wrist"), :2] = np.array([20.5, 2.5]) / 24
    clear[[name.endswith("ankle") for name in COCO_KEYPOINTS], 2] = 0.1
    poses = shards_of(tmp_path, "pose", "keypoints", {"a": [np.array([clear, faint]), np.zeros((0, 17, 3))]})
    found_KHW, nobody_KHW = heatmaps_of(poses, "a", [0, 1])
    has_wrist_K = found_KHW[:, 2, 20] > 0.99
    assert np.flatnonzero(has_wrist_K).tolist() == [PARTS.index(("wrist",)), len(PARTS) - 1]
    assert not found_KHW[PARTS.index(("ankle",))].any()
    assert found_KHW[:, 21, 2].max() < 0.01
    assert not nobody_KHW.any()


@pytest.mark.parametrize(("videos", "pictures"), [(10, 120), (1000, 4000), (50_000, 4000)])
def test_the_sample_does_not_grow_with_the_videos(videos: int, pictures: int) -> None:
    sample = teaching.sample_frames({str(number): 100 for number in range(videos)}, seed=0)
    assert sum(map(len, sample.values())) == pictures
    assert len(sample) == min(videos, teaching.MOST_FRAMES)


@pytest.mark.thorough
@pytest.mark.usefixtures("cached_mobilenet")
def test_masks_teach_where_the_subject_is_and_test_videos_are_not_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(teaching, "STEPS", 40)
    places = np.random.default_rng(0).integers(128, size=(6, 8, 2))
    frames = {str(number): square_at(video_places) for number, video_places in enumerate(places)}
    masks = {video: (pictures[..., :1] > 125).astype(np.uint8) * 255 for video, pictures in frames.items()}
    pictures = shards_of(tmp_path, "mobilenet", "jpeg", frames)
    teacher = shards_of(tmp_path, "mask", "delta", masks)
    videos = [Video(video, "", "", "", {"1": "test" if video == "0" else "train"}) for video in frames]
    read = ShardSet.read
    were_read = set()

    def noted_read(shards: ShardSet, video: str, indices: Any) -> np.ndarray:
        were_read.add(video)
        return read(shards, video, indices)

    monkeypatch.setattr(ShardSet, "read", noted_read)
    onnx, rows = teaching.teach(videos, "1", pictures, teacher, seed=0)
    assert were_read == set("12345")

    teaching.write_student(tmp_path, tmp_path / "log.jsonl", onnx, rows)
    found_N2 = pooling.parts_in(Network(tmp_path / FILE)(frames["0"]).heatmaps).centres_NK2[:, 0]
    true_N2 = (places[0] + 32) / 96 - 1
    assert np.abs(found_N2 - true_N2).mean() < 0.5 * np.abs(true_N2).mean()

    (tmp_path / FILE).write_bytes(onnx[:1000])
    with pytest.raises(CheckpointError, match="missing or damaged"):
        Network(tmp_path / FILE)
