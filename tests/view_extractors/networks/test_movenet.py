from unittest.mock import Mock

import numpy as np
import pytest
import torch

from cocon.config.schema import MaskExtraction, MovenetParameters, PoseExtraction
from cocon.shards import Shard
from cocon.shards.codecs import decode
from cocon.video import decode as frames_of
from view_extractors.base import Output, Resources, network_key
from view_extractors.mask.selfie import SelfieMask
from view_extractors.networks.movenet import MoveNet
from view_extractors.pipeline.run import extract
from view_extractors.pose.movenet import MoveNetPose

pytestmark = pytest.mark.usefixtures("movenet_weights")


def made(threads=1, **options) -> MoveNet:
    network = MoveNet(MovenetParameters(**options), Resources(threads))
    network.start()
    return network


def clip(shared_data, name: str) -> list[np.ndarray]:
    """Every twelfth frame of a clip of UT-Interaction."""
    return list(frames_of(shared_data / "sets" / "ut_interaction" / f"{name}.avi"))[::12]


@pytest.mark.parametrize(
    ("frame", "picture", "inside"),
    [
        ((240, 320), (192, 256), (192, 256)),
        ((320, 240), (256, 192), (256, 192)),
        ((100, 100), (256, 256), (256, 256)),
        ((271, 480), (160, 256), (145, 256)),
        ((2, 3000), (32, 256), (1, 256)),
    ],
)
def test_the_input_has_multiples_of_32_and_the_output_becomes_pixels_of_the_frame(frame, picture, inside):
    row = np.zeros((1, 56), np.float32)
    row[0, 15:18] = [0.5, 0.25, 0.9]  # y, x and certainty of the left shoulder
    row[0, 51:] = [0.1, 0.2, 0.3, 0.4, 0.7]
    network = made()
    network._rows = Mock(return_value=[row])
    (persons,) = network.infer([np.full((*frame, 3), 255, np.uint8)])
    expected = np.zeros((1, *picture, 3))
    expected[0, : inside[0], : inside[1]] = 255
    np.testing.assert_array_equal(network._rows.call_args.args[0], expected)
    height, width = np.multiply(frame, picture) / inside
    np.testing.assert_allclose(persons.keypoints_PJ3[0, 5], [0.25 * width, 0.5 * height, 0.9], rtol=1e-6)
    np.testing.assert_allclose(persons.boxes_P4 / ([width, height] * 2), [[0.2, 0.1, 0.4, 0.3]], rtol=1e-6)
    assert persons.scores_P.tolist() == [1]


def test_nobody_in_an_empty_scene(moving, write_video, tmp_path):
    frames = [np.zeros((48, 64, 3), np.uint8), *moving(1)]
    video = write_video(tmp_path / "empty.mkv", frames, "ffv1", "bgr0")
    outputs = [
        Output(MoveNetPose(PoseExtraction()), tmp_path / "pose.h5"),
        Output(SelfieMask(MaskExtraction()), tmp_path / "mask.h5"),
    ]
    extract({"empty": video}, outputs)
    pose, mask = Shard(tmp_path / "pose.h5"), Shard(tmp_path / "mask.h5")
    assert [len(persons) for persons in pose.keypoints("empty")] == [0, 0]
    assert mask.read("empty", range(2)).max() == 0
    assert (pose.videos["empty"].status, mask.videos["empty"].status) == ("ok", "ok")


def test_mask_and_pose_share_the_network_when_it_looks_the_same_way():
    pose = MoveNetPose(PoseExtraction())
    assert network_key(SelfieMask(MaskExtraction())) == network_key(pose)
    other = MaskExtraction.model_validate({"selfie": {"movenet": {"frame_long_side": 128}}})
    assert network_key(SelfieMask(other)) != network_key(pose)


@pytest.fixture(scope="module")
def two(shared_data):
    return clip(shared_data, "hand_shaking/set1_seq01_clip04_hand_shaking")


def test_both_persons_are_found_and_keep_their_places(two):
    found = made().infer(two)
    assert [len(persons.boxes_P4) for persons in found] == [2] * len(two)
    left = np.array([persons.boxes_P4[:, 0].argmin() for persons in found])
    assert (left == left[0]).all(), "they walk towards each other and do not pass"
    for persons in found:
        x, y = persons.keypoints_PJ3[:, :, 0], persons.keypoints_PJ3[:, :, 1]
        assert (y[:, 0] < y[:, 11]).all(), "noses above hips"
        assert (y[:, 11] < y[:, 15]).all(), "hips above ankles"
        assert x[:, 11].max() - x[:, 11].min() > 20, "two different persons"


@pytest.mark.thorough
def test_in_real_clips_everybody_is_found_and_nobody_else(shared_data):
    def counts(*names):
        return np.array([len(p.boxes_P4) for name in names for p in made(2).infer(clip(shared_data, name))])

    apart = counts(
        "hand_shaking/set1_seq04_clip21_hand_shaking",
        "kicking/set2_seq12_clip11_kicking",
        "punching/set1_seq05_clip25_punching",
        "pushing/set2_seq20_clip56_pushing",
    )
    assert len(apart) > 30
    assert (apart == 2).mean() >= 0.95
    assert min(*apart, *counts("hugging/set1_seq05_clip27_hugging")) >= 1
    assert set(counts("pointing/set2_seq13_clip15_pointing")) == {1}


def test_neither_threads_nor_batches_matter(two):
    def keypoints(threads, *cuts):
        network = made(threads, frame_long_side=128)
        parts = map(network.infer, np.split(np.stack(two), cuts))
        return [persons.keypoints_PJ3 for part in parts for persons in part]

    alone = keypoints(1)
    for other in (keypoints(2), keypoints(1, 1, 4), keypoints(3, 5)):
        np.testing.assert_equal(other, alone)


def test_the_best_persons_are_kept(two):
    def boxes(**options):
        return made(**options).infer(two[:1])[0].boxes_P4

    both = boxes()
    assert len(boxes(persons=1)) == 1
    assert boxes(persons=1)[0].tolist() in both.tolist()
    assert len(boxes(score=0.99)) == 0
    assert len(boxes(score=0)) == 6, "the network always has six rows"


def test_torch_finds_the_same_persons(two, monkeypatch, as_on_a_gpu):
    """What runs on a GPU, run on the CPU: through both networks of the two views."""
    as_on_a_gpu()
    monkeypatch.setattr("view_extractors.networks.tflite.torch_device", lambda *_: torch.device("cpu"))
    results = []
    for device in ("cpu", "cuda"):
        resources = Resources(device=device)
        mask = SelfieMask(MaskExtraction())
        mask.prepare(resources)
        mask.start(*two[0].shape[:2])
        persons = MoveNet(mask.options, resources).infer(two[:3])
        pictures = [decode(mask.store(found), 1).astype(int) for found in mask.process(persons)]
        results.append(([found.keypoints_PJ3 for found in persons], pictures))
    (points, masks), (torch_points, torch_masks) = results
    for a, b in zip(points, torch_points, strict=True):
        np.testing.assert_allclose(a[..., :2], b[..., :2], atol=0.1)
        np.testing.assert_allclose(a[..., 2], b[..., 2], atol=1e-3)
    for a, b in zip(masks, torch_masks, strict=True):
        assert a.max() == 255
        assert np.abs(a - b).max() <= 2
