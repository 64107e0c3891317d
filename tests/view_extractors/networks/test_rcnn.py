"""torchvision's R-CNNs with random weights, and with planted outputs that must land where they belong."""

import functools
from unittest.mock import Mock

import numpy as np
import pytest

pytest.importorskip("torchvision", reason="needs torchvision: make test-backends")
import torch
from torchvision.models import detection
from torchvision.models.detection import roi_heads

from cocon.config.schema import FlowExtraction, MaskExtraction, PoseExtraction, RcnnParameters
from cocon.shards import Shard
from tests.view_extractors.networks.helpers import CPU, needs_gpu, stored
from view_extractors.base import Output, Resources, resize
from view_extractors.flow import raft
from view_extractors.flow.raft import Raft
from view_extractors.mask.torchvision import MaskRcnnMask
from view_extractors.networks import rcnn
from view_extractors.networks.persons import _certainty_in_torch
from view_extractors.networks.rcnn import KeypointRcnn, MaskRcnn
from view_extractors.pipeline.run import extract
from view_extractors.pose.torchvision import KeypointRcnnPose

pytestmark = pytest.mark.backends
NETWORKS = (MaskRcnn, KeypointRcnn)


@pytest.fixture(params=NETWORKS)
def network(request):
    return request.param


@pytest.fixture(scope="module")
def frames(moving):
    return moving(3, 90, 130, step=5)


def second_heads(persons) -> np.ndarray:
    """The masks, or the keypoints."""
    return persons.keypoints_PJ3 if persons.masks_P is None else np.array(persons.masks_P)


@pytest.fixture(scope="module")
def make():
    """Networks with random weights that take most things for persons; they find 5 boxes per frame."""
    few = {"box_detections_per_img": 5, "rpn_post_nms_top_n_test": 100}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(rcnn, "load_weights", lambda network, name: None)
        for name in {network.name for network in NETWORKS}:
            patch.setattr(detection, name, functools.partial(getattr(detection, name), **few))

        @functools.cache
        def make(network, side=64, score=0.0, persons=10):
            torch.manual_seed(0)
            options = RcnnParameters(frame_short_side=side, score=score, persons=persons)
            made = network(options, CPU)
            classes = made._network.roi_heads.box_predictor.cls_score
            classes.weight.data *= 0.05
            classes.bias.data[1] += 3
            made.start()
            return made

        yield make


def test_agrees_with_torchvisions_own_inference(make, frames, network):
    """Boxes, scores, masks and points as its forward() gives them, where nobody but persons is found."""
    made = make(network)
    (found,) = made.infer(frames[:1])
    picture = torch.from_numpy(resize(frames[0], (64, 92))).permute(2, 0, 1) / 255
    with torch.inference_mode():
        (theirs,) = made._network([picture])
    persons = (theirs["labels"] == 1).numpy()
    assert persons.any()
    scale = np.float32([130 / 92, 90 / 64])
    shift = 0.5 if network is MaskRcnn else 0
    np.testing.assert_allclose(found.scores_P, theirs["scores"].numpy()[persons], atol=1e-5)
    boxes = (theirs["boxes"].numpy()[persons] + shift) * np.tile(scale, 2)
    np.testing.assert_allclose(found.boxes_P4, boxes, atol=1e-2)
    if network is KeypointRcnn:
        points = theirs["keypoints"].numpy()[persons][:, :, :2] * scale
        np.testing.assert_allclose(found.keypoints_PJ3[:, :, :2], points, atol=1e-2)
    values = second_heads(found) if network is MaskRcnn else found.keypoints_PJ3[:, :, 2]
    assert 0 <= values.min() < values.max() <= 1


def test_batch_norm_is_that_of_torchvision_with_the_published_weights(make, network, monkeypatch):
    """Those of Keypoint R-CNN were trained with an epsilon of zero."""
    monkeypatch.setattr("view_extractors.networks.folding.fold_batch_norms", lambda network: None)
    made = make.__wrapped__(network)
    state = made._network.state_dict()
    monkeypatch.setattr("torchvision.models._api.load_state_dict_from_url", lambda *_, **__: state)
    theirs = getattr(detection, network.name)(weights="DEFAULT", weights_backbone=None)
    ours, published = (
        {name: m.eps for name, m in each.named_modules() if hasattr(m, "running_var")}
        for each in (made._network, theirs)
    )
    assert ours == pytest.approx(published, rel=0, abs=1e-20)
    assert min(ours.values()) > 0, "torch 2.10 refuses 0"


def test_score_and_number_of_persons_are_limits(make, frames, network):
    (everyone,) = make(network).infer(frames[:1])
    (best,) = make(network, persons=2).infer(frames[:1])
    np.testing.assert_allclose(best.scores_P, everyone.scores_P[:2], atol=1e-5)
    (nobody,) = make(network, score=1.0).infer(frames[:1])
    assert nobody.boxes_P4.shape == (0, 4)
    assert second_heads(nobody).shape == ((0,) if network is MaskRcnn else (0, 17, 3))


def plant(monkeypatch, made, boxes, labels=None, scores=None):
    """Let the first head find these boxes (px of the network's input) in every frame."""
    ones = [1] * len(boxes)
    found = [np.float32(boxes), np.float32(scores or ones), np.int64(labels or ones)]

    def in_every_frame(logits, offsets, proposals, sizes):
        return [[torch.tensor(field, device=logits.device)] * len(sizes) for field in found]

    monkeypatch.setattr(made._network.roi_heads, "postprocess_detections", in_every_frame)


# Sizes of a frame, of the network's input and of the stored picture.
FRAME, INPUT, STORED = (120, 180), (240, 360), (40, 60)


@pytest.mark.parametrize("box", [[97.3, 51.8, 241.6, 203.4], [0.0, 10.0, 60.0, 240.0]])
def test_perfect_mask_head_gives_the_true_mask(make, moving, monkeypatch, box):
    """A head that says exactly what torchvision trains it to say: the stored mask is the person's."""
    y, x = np.mgrid[: INPUT[0], : INPUT[1]] + 0.5
    centre, radii = np.add(box[:2], box[2:]) / 2, np.subtract(box[2:], box[:2]) / 2
    true = (((x - centre[0]) / radii[0]) ** 2 + ((y - centre[1]) / radii[1]) ** 2 < 1).astype(np.float32)
    target = roi_heads.project_masks_on_boxes(
        torch.from_numpy(true)[None], torch.tensor([box]), torch.tensor([0]), 28
    ).clamp(1e-4, 1 - 1e-4)
    made = make(MaskRcnn, side=240)
    plant(monkeypatch, made, [box])
    logits = torch.full((1, 91, 28, 28), -9.0)
    logits[0, 1] = target.logit()
    monkeypatch.setattr(made._network.roi_heads.mask_predictor, "forward", lambda features: logits)
    found = stored(MaskRcnnMask, made.infer(moving(1, *FRAME)), FRAME, short_side=40)[0] / 255
    expected = true.reshape(STORED[0], 6, STORED[1], 6).mean(axis=(1, 3))
    assert np.abs(found - expected).mean() < 0.012
    for axis in (0, 1):
        place = np.arange(found.shape[1 - axis]) + 0.5
        centres = [(picture.sum(axis=axis) * place).sum() / picture.sum() for picture in (found, expected)]
        # Half a pixel of the network's input would be .083 of these.
        assert centres[0] == pytest.approx(centres[1], abs=0.03)


def test_perfect_keypoint_head_gives_the_true_points(make, moving, monkeypatch):
    boxes = [[40.0, 30.0, 152.0, 198.0], [200.3, 11.8, 297.1, 233.9]]
    rng = np.random.default_rng(0)
    box_P14 = np.array(boxes, np.float32)[:, None]
    true = rng.uniform(box_P14[..., :2], box_P14[..., 2:], (2, 17, 2)).astype(np.float32)
    cell = (box_P14[..., 2:] - box_P14[..., :2]) / 56
    in_cells = (true - box_P14[..., :2]) / cell
    x, y = (-((in_cells[..., axis, None] - np.arange(56) - 0.5) ** 2) for axis in (0, 1))
    logits = torch.from_numpy(y[..., :, None] + x[..., None, :])
    labelled = torch.from_numpy(np.append(true, np.ones((2, 17, 1), np.float32), axis=2))
    target, valid = roi_heads.keypoints_to_heatmap(labelled, torch.tensor(boxes), 56)
    assert valid.all()
    assert (logits.flatten(2).argmax(2) == target).all(), "what the head is trained to say"

    made = make(KeypointRcnn, side=240)
    plant(monkeypatch, made, boxes, scores=[1.0, 0.5])
    monkeypatch.setattr(made._network.roi_heads.keypoint_predictor, "forward", lambda features: logits)
    (pose,) = stored(KeypointRcnnPose, made.infer(moving(1, *FRAME)), FRAME)
    found = pose[:, :, :2] * np.float32([INPUT[1], INPUT[0]])
    assert np.abs(found - true).max() < 1.2, "px of the network's input"
    assert np.abs((found - true).mean(axis=1)).max() < 0.25, "no shift"
    ratio = pose[0, :, 2] / pose[1, :, 2]
    np.testing.assert_allclose(ratio, 2, atol=0.2)
    assert pose[0, 11, 2] > 0.9


@pytest.mark.parametrize(("labels", "scores"), [([3, 1, 90], [0.75]), ([0, 0, 0], [])])
def test_other_classes_are_no_persons(make, frames, monkeypatch, as_on_a_gpu, network, labels, scores):
    as_on_a_gpu()
    made = remade(make, network)
    plant(monkeypatch, made, [[0, 0, 9, 9], [1, 2, 30, 40], [2, 2, 9, 9]], labels, [0.9, 0.75, 0.7])
    assert [persons.scores_P.tolist() for persons in made.infer(frames)] == [scores] * 3


def test_wide_frames_are_scaled_further_down(make, moving):
    (found,) = make(KeypointRcnn).infer(moving(1, 30, 300))
    assert found.boxes_P4[:, 0::2].max() < 301
    assert found.boxes_P4[:, 1::2].max() < 31
    assert found.boxes_P4[:, 0::2].max() > 200


def test_video_to_shards(make, moving, write_video, tmp_path, monkeypatch):
    """Flow, mask and pose of one video in one pass; every frame has its entry."""
    monkeypatch.setattr(raft, "load_weights", lambda network, name: None)
    video = write_video(tmp_path / "video.mp4", moving(4, 48, 64), codec="libx264")
    options = {"frame_short_side": 64, "score": 0.0, "persons": 2}
    settings = {
        Raft: FlowExtraction(backend="raft", raft={"model": "small", "updates": 1}, short_side=24),
        MaskRcnnMask: MaskExtraction(backend="torchvision", torchvision=options, short_side=24),
        KeypointRcnnPose: PoseExtraction(backend="torchvision", torchvision=options, short_side=24),
    }
    outputs = [Output(kind(section), tmp_path / f"{kind.view}.h5") for kind, section in settings.items()]
    extract({"video": video}, outputs, resources=CPU, batch_size=3)
    flow, mask, pose = (Shard(output.path) for output in outputs)
    assert [shard.videos["video"].frames for shard in (flow, mask, pose)] == [4, 4, 4]
    assert "weights" in flow.parameters
    assert mask.parameters["weights"].startswith("maskrcnn_resnet50_fpn_v2")
    assert pose.parameters["weights"].startswith("keypointrcnn_resnet50_fpn")
    assert mask.parameters["torchvision"]["persons"] == 2
    assert "detectron2" not in mask.parameters
    assert flow.read("video", np.arange(4)).shape == (4, 24, 32, 2)
    assert mask.read("video", np.arange(4)).shape == (4, 24, 32, 1)
    assert all(len(persons) <= 2 for persons in pose.keypoints("video"))


def agree(ours, theirs, limits) -> None:
    """The same boxes are no further apart: keypoints in the median, scores at most, masks on average."""
    rows = []
    for a, b in zip(ours, theirs, strict=True):
        distances_PP = np.abs(a.boxes_P4[:, None] - b.boxes_P4).max(axis=2)
        nearest_P = distances_PP.argmin(axis=1)  # equal scores may change places
        is_same_P = distances_PP.min(axis=1) <= limits["px"]
        assert (np.abs(a.scores_P - b.scores_P[nearest_P])[is_same_P] <= limits["scores"]).all()
        rows.append((is_same_P, np.abs(second_heads(a) - second_heads(b)[nearest_P])[is_same_P]))
    is_same, heads = map(np.concatenate, zip(*rows, strict=True))
    assert is_same.mean() >= limits["same_boxes"]
    if ours[0].masks_P is None:
        assert np.median(heads[..., :2]) <= limits["px"]
        assert np.median(heads[..., 2]) <= limits["heads"]
    else:
        assert heads.mean() <= limits["heads"]


def remade(make, network):
    """Another one with the same weights, made now."""
    here = make(network)
    there = network(here._options, Resources(threads=1, device="auto"))
    there._network.load_state_dict(here._network.state_dict())
    return there


#: Measured: up to 3e-4 px, 2e-7 in scores and 9e-7 in masks; in half precision .11 px, 1.5e-4 and 5e-4.
#: There, rounding may also let another of a random network's many equal proposals win.
WITHOUT_HALF = {"px": 0.01, "scores": 1e-5, "heads": 1e-4, "same_boxes": 1}
WITH_HALF = {"px": 0.5, "scores": 2e-3, "heads": 5e-3, "same_boxes": 0.5}


@pytest.mark.filterwarnings("ignore:In CPU autocast")
@pytest.mark.parametrize(("half", "limits"), [("float32", WITHOUT_HALF), ("float16", WITH_HALF)])
def test_a_gpus_path_agrees_with_the_cpus(make, frames, as_on_a_gpu, network, half, limits):
    """On the CPU: frames scaled by torch, batches, channels last, casts, scores read in torch."""
    expected = make(network).infer(frames)
    as_on_a_gpu(half)
    agree(remade(make, network).infer(frames), expected, limits)


def test_nothing_leaves_a_gpu_in_half_precision(make, frames, monkeypatch, as_on_a_gpu, network):
    """bfloat16 would stop numpy. Proposals, boxes and logits have never been in it."""
    as_on_a_gpu("bfloat16")
    made = remade(make, network)
    decode_boxes = Mock(wraps=made._network.roi_heads.postprocess_detections)
    monkeypatch.setattr(made._network.roi_heads, "postprocess_detections", decode_boxes)
    features = []
    made._network.backbone.register_forward_hook(lambda module, x, y: features.extend(y.values()))
    for persons in made.infer(frames):
        for result in (persons.boxes_P4, persons.scores_P, second_heads(persons)):
            assert result.dtype == np.float32
            assert np.isfinite(result).all()
    calls = [call.args for call in decode_boxes.call_args_list]
    seen = {x.dtype for logits, offsets, proposals, _ in calls for x in (logits, offsets, *proposals)}
    assert seen == {torch.float32}
    assert {x.dtype for x in features} == {torch.bfloat16}


def test_heatmaps_are_read_without_waiting_for_the_device():
    """Heatmaps on torch's meta device, which has no values, and the boxes on the CPU, as in the pose view."""
    boxes = torch.tensor([[10.0, 20, 40, 100], [0, 0, 6, 8]])
    logits = torch.zeros(2, 17, 56, 56, device="meta")
    points, _ = roi_heads.heatmaps_to_keypoints(logits, boxes)
    assert _certainty_in_torch(logits, boxes.to("meta"), points[:, :, :2]).is_meta


@needs_gpu
def test_gpu_agrees_with_the_cpu(make, frames, network):
    agree(remade(make, network).infer(frames), make(network).infer(frames), WITH_HALF)
