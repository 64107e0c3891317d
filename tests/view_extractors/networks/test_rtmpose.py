"""RTMPose and RTMDet with random weights, and with planted outputs that must land where they belong."""

from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import numpy as np
import pytest

pytest.importorskip("mmpose", reason="needs mmpose: make test-backends")
import torch

from cocon.config.schema import MmposeParameters
from tests.view_extractors.networks.helpers import CPU, needs_gpu, stored
from view_extractors.base import Resources
from view_extractors.networks import devices, folding, openmmlab, rtmdet, rtmpose
from view_extractors.networks.persons import Persons
from view_extractors.networks.resizing import cut_out
from view_extractors.networks.rtmdet import Rtmdet, letterbox
from view_extractors.networks.rtmpose import RtmPose, crop_to_frame, in_frame, read_bins
from view_extractors.pose.mmpose import MmposePose

pytestmark = pytest.mark.backends
BOXES = np.array([[30, 20, 90, 110], [100, 5, 190, 60]], np.float32)


@pytest.fixture(scope="module", autouse=True)
def _no_weights():
    """Networks stay as they are initialised, with a seed."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(openmmlab, "load_published", lambda network, name: None)
        yield


def crops(frames, box) -> torch.Tensor:
    """The same one of every frame."""
    maps = np.stack([crop_to_frame(np.float32(box))] * len(frames))
    return cut_out(frames, np.arange(len(frames)), maps, (256, 192))


def make(model="rtmpose-t", detector="frame", **options) -> RtmPose:
    torch.manual_seed(0)
    return RtmPose(MmposeParameters(model=model, detector=detector, score=0, **options), CPU)


@pytest.fixture(scope="module")
def network() -> RtmPose:
    return make()


@pytest.fixture
def infer(network, monkeypatch, moving):
    """What the network finds in frames in which its detector finds so many of the two boxes."""

    def infer(*counts: int) -> list[Persons]:
        found = [Persons(BOXES[:count], np.float32([0.9, 0.6])[:count]) for count in counts]
        monkeypatch.setattr(network, "_detector", lambda frames: found)
        return network.infer(moving(3, 120, 200)[: len(counts)])

    return infer


@pytest.mark.parametrize(
    ("model", "millions"),
    [
        ("rtmpose-t", 3.3),
        ("rtmpose-s", 5.5),
        ("rtmpose-m", 13.6),
        ("rtmpose-m-aic-coco", 13.6),
        ("rtmpose-l", 27.7),
    ],
)
def test_every_size_is_built(model, millions, moving):
    made = make(model)
    assert sum(p.numel() for p in made._network.module.parameters()) / 1e6 == pytest.approx(millions, abs=0.1)
    (persons,) = made.infer(moving(1, 90, 130))
    np.testing.assert_array_equal(persons.boxes_P4, [[0, 0, 130, 90]])
    assert persons.keypoints_PJ3.shape == (1, 17, 3)
    assert np.isfinite(persons.keypoints_PJ3).all()


def test_persons_keep_their_frames(infer):
    found = infer(2, 0, 1)
    assert [persons.boxes_P4.tolist() for persons in found] == [BOXES.tolist(), [], BOXES[:1].tolist()]
    assert found[1].keypoints_PJ3.shape == infer(0)[0].keypoints_PJ3.shape == (0, 17, 3)
    np.testing.assert_array_equal(found[2].keypoints_PJ3, infer(0, 0, 1)[2].keypoints_PJ3)
    assert not np.array_equal(found[2].keypoints_PJ3[0], found[0].keypoints_PJ3[0])


def test_agrees_with_mmposes_own_inference(network, infer, moving, monkeypatch):
    """The same crop, normalisation, decoding and way back as its pipeline and test_step, without flipping."""
    import mmpose
    from mmengine.dataset import Compose, pseudo_collate
    from mmengine.registry import DefaultScope
    from mmpose.datasets.datasets.utils import parse_pose_metainfo

    module, settings = network._network.module, network._network.settings
    monkeypatch.setitem(module.test_cfg, "flip_test", False)
    folder = Path(mmpose.__file__).parent / ".mim" / "configs"
    coco = parse_pose_metainfo({"from_file": str(folder / "_base_" / "datasets" / "coco.py")})
    frame = moving(3, 120, 200)[0]
    with DefaultScope.overwrite_default_scope("mmpose"), torch.inference_mode():
        pipeline = Compose(settings.test_dataloader.dataset.pipeline)
        bgr = np.ascontiguousarray(frame[:, :, ::-1])
        boxes = [{"img": bgr, "bbox": box[None], "bbox_score": np.ones(1, np.float32)} for box in BOXES]
        theirs = module.test_step(pseudo_collate([pipeline(box | coco) for box in boxes]))
    (persons,) = infer(2)
    for ours, sample in zip(persons.keypoints_PJ3, theirs, strict=True):
        # Theirs are pixel indices.
        np.testing.assert_allclose(ours[:, :2], sample.pred_instances.keypoints[0] + 0.5, atol=1e-2)
        scores = sample.pred_instances.keypoint_scores[0].clip(0, 1)
        np.testing.assert_allclose(ours[:, 2], scores, atol=1e-4)


@pytest.mark.parametrize("box", [[30, 20, 90, 110], [100, 5, 190, 60], [-40, -10, 20, 300]])
def test_a_planted_peak_comes_back_to_its_pixel(box):
    """A known point of the frame, its place in the crop, the bins there, and the way back."""
    to_frame = crop_to_frame(np.float32(box))
    point = np.array([0.7 * box[0] + 0.3 * box[2], 0.4 * box[1] + 0.6 * box[3]])
    index = point - 0.5
    in_crop = np.linalg.solve(to_frame[:, :2], index - to_frame[:, 2])
    assert (in_crop > 0).all(), "the crop holds the box"
    assert (in_crop < rtmpose.CROP_PX).all()
    x, y = torch.zeros(1, 17, 384), torch.zeros(1, 17, 512)
    column, row = (2 * in_crop).round().astype(int)
    x[0, 4, column], y[0, 4, row] = 0.8, 0.7
    keypoints = in_frame(read_bins(x, y)[0].numpy(), to_frame)
    half_a_bin = 0.25 * to_frame[0, 0]
    np.testing.assert_allclose(keypoints[4, :2], point, atol=half_a_bin + 1e-3)
    assert keypoints[4, 2] == pytest.approx(0.7)


def test_the_crop_shows_the_box_with_a_margin():
    frame = np.zeros((120, 200, 3), np.uint8)
    frame[20:110, 30:90] = 255
    crop = crops([frame], BOXES[0])[0, 0].numpy()
    # 60 x 90 px in a crop of 84.4 x 112.5: the box takes .8 of the height, .711 of the width.
    assert (crop[128] > 127).sum() == pytest.approx(0.711 * 192, abs=2)
    assert (crop[:, 96] > 127).sum() == pytest.approx(0.8 * 256, abs=2)


def test_persons_whose_keypoints_are_unsure_are_left_out(network, infer, monkeypatch):
    def keypoints(frames, crops):
        return [np.full((17, 3), score) for score in np.linspace(0.1, 0.9, len(crops))]

    monkeypatch.setattr(network, "_keypoints", keypoints)
    monkeypatch.setattr(network, "_options", MmposeParameters(score=0.5))
    first, second, third = infer(2, 1, 2)
    assert [len(p.scores_P) for p in (first, second, third)] == [0, 1, 2]
    assert second.keypoints_PJ3[0, 0, 2] == pytest.approx(0.5)


def test_the_view_is_in_fractions_of_the_frame(infer):
    (persons,) = infer(2)
    (pose,) = stored(MmposePose, [persons], (120, 200))
    np.testing.assert_allclose(pose[1] * [200, 120, 1 / 0.6], persons.keypoints_PJ3[1], rtol=1e-5)


# ------------------------------------------------------------------------------------------ the detector


@pytest.fixture(scope="module")
def detector() -> Rtmdet:
    torch.manual_seed(0)
    return Rtmdet("tiny", 0.3, 10, torch.device("cpu"))


def planted(found):
    """A head that is certain of persons, (x1, y1, x2, y2, logit) in px of the square, and of a bicycle."""
    logits = [torch.full((1, 80, 640 // s, 640 // s), -9.0) for s in rtmdet.STRIDES]
    distances = [torch.ones(1, 4, 640 // s, 640 // s) for s in rtmdet.STRIDES]
    logits[2][0, 1, 5, 5] = 9
    for level, (x1, y1, x2, y2, logit) in found:
        stride = rtmdet.STRIDES[level]
        row, column = int((y1 + y2) / 2 / stride), int((x1 + x2) / 2 / stride)
        x, y = column * stride, row * stride
        logits[level][0, 0, row, column] = logit
        distances[level][0, :, row, column] = torch.tensor([x - x1, y - y1, x2 - x, y2 - y])
    return logits, distances


@pytest.mark.parametrize("most", [10, 1])
def test_the_best_planted_boxes_come_back_as_pixels_of_the_frame(detector, monkeypatch, most):
    """A frame of 400 x 200 px fills the upper half of the square at a scale of 1.6."""
    boxes = [
        (0, (160, 80, 320, 240, 2.0)),
        (1, (164, 84, 320, 240, 1.0)),  # the same person: left out
        (2, (480, 0, 700, 400, 3.0)),  # reaches out of the frame: cut off
        (1, (20, 20, 40, 60, -1.5)),  # unsure
    ]
    monkeypatch.setattr(detector._network.module.bbox_head, "forward", lambda features: planted(boxes))
    monkeypatch.setattr(detector, "_persons", most)
    (found,) = detector([np.zeros((200, 400, 3), np.uint8)])
    np.testing.assert_allclose(found.boxes_P4, [[300, 0, 400, 200], [100, 50, 200, 150]][:most], atol=1e-3)
    np.testing.assert_allclose(found.scores_P, 1 / (1 + np.exp([-3.0, -2.0][:most])), rtol=1e-5)


@pytest.mark.parametrize(
    ("frame", "rectangle"), [((240, 320), (480, 640)), ((90, 160), (384, 640)), ((160, 90), (640, 384))]
)
def test_the_rectangle_is_the_square_without_most_of_its_grey(moving, frame, rectangle):
    square, scale = letterbox(moving(1, *frame))
    smaller, same_scale = letterbox(moving(1, *frame), "rectangle")
    rows, columns = rectangle
    assert square.shape[2:] == (640, 640)
    assert torch.equal(smaller, square[..., :rows, :columns])
    assert (square[..., rows:, :] == rtmdet.GREY).all()
    assert (square[..., columns:] == rtmdet.GREY).all()
    np.testing.assert_array_equal(scale, same_scale)


@pytest.mark.parametrize("padding", ["square", "rectangle"])
def test_decoding_agrees_with_mmdets_own(detector, moving, padding):
    pictures, scale = letterbox(moving(1, 90, 130), padding)
    module = detector._network.module
    with torch.inference_mode():
        outputs = module.bbox_head(module.extract_feat(detector._network.normalise(pictures)))
        ours, scores = rtmdet.decode(*outputs)
        meta = {"scale_factor": tuple(scale), "img_shape": (10**4, 10**4)}
        (theirs,) = module.bbox_head.predict_by_feat(
            *outputs,
            batch_img_metas=[meta],
            cfg=SimpleNamespace(get={"nms_pre": -1, "score_thr": -1}.get),
            rescale=True,
            with_nms=False,
        )
    persons = theirs.labels == 0
    expected = theirs.bboxes[persons].numpy()
    boxes = (ours[0].numpy() / np.tile(scale, 2)).clip(0)
    order, their_order = np.lexsort(boxes.T.round(2)), np.lexsort(expected.T.round(2))
    np.testing.assert_allclose(boxes[order], expected[their_order], atol=0.05)
    np.testing.assert_allclose(np.sort(scores[0].numpy()), np.sort(theirs.scores[persons].numpy()), atol=1e-6)


def test_pictures_are_bgr_for_the_detector_and_rgb_for_the_pose(detector, network):
    red = torch.tensor([255.0, 0, 0]).view(1, 3, 1, 1)
    for made, channel in ((detector._network, 2), (network._network, 0)):
        x_BCHW = made.normalise(red)
        assert x_BCHW[0, :, 0, 0].argmax() == channel
        assert x_BCHW[0, channel, 0, 0] == pytest.approx((255 - 123.675) / 58.395, abs=1e-4)


# ---------------------------------------------------------------------------------------- a GPU's path


def enlivened(module, run):
    """Random weights whose output depends on the input: those of the packages give nearly a constant."""
    torch.manual_seed(0)
    for part in module.modules():
        if isinstance(part, torch.nn.Conv2d | torch.nn.Linear):
            torch.nn.init.kaiming_normal_(part.weight)
        if isinstance(part, torch.nn.modules.batchnorm._BatchNorm):
            part.momentum = 1.0
    module.train()
    with torch.no_grad():
        run()
    module.eval()


@pytest.fixture(scope="module")
def frames(moving) -> list[np.ndarray]:
    """Twice as large as the square, which OpenCV and torch scale alike to the last grey level."""
    return [frame.repeat(4, axis=0).repeat(4, axis=1) for frame in moving(3, 80, 320, step=3)]


@pytest.fixture(scope="module")
def whole(frames) -> RtmPose:
    """Detector and pose network that find some persons."""
    with patch.object(folding, "fold_batch_norms"):  # they get their statistics first
        made = make(detector="rtmdet-tiny", detection_score=0.3)
    detector, pose = made._detector._network, made._network
    square, head = detector.normalise(letterbox(frames)[0]), detector.module.bbox_head
    enlivened(detector.module, lambda: head(detector.module.extract_feat(square)))
    for logits, distances in zip(head.rtm_cls, head.rtm_reg, strict=True):
        logits.weight.data *= 0.2
        logits.bias.data[0] -= 1
        distances.weight.data *= 0.3
        distances.bias.data += 4
    persons = pose.normalise(crops(frames, [300, 20, 600, 280]))
    enlivened(pose.module.backbone, lambda: pose.module.backbone(persons))
    for network in (detector, pose):
        folding.fold_batch_norms(network.module)
    return made


def remade(whole) -> RtmPose:
    """Another one with the same weights, made now."""
    there = RtmPose(whole._options, Resources(threads=1, device="auto"))
    there._network.module.load_state_dict(whole._network.module.state_dict())
    there._detector._network.module.load_state_dict(whole._detector._network.module.state_dict())
    return there


@pytest.mark.filterwarnings("ignore:In CPU autocast")
def test_a_gpus_path_agrees_with_the_cpus(whole, frames, as_on_a_gpu):
    """On the CPU, without half precision: frames scaled and crops cut out by torch, batches, one copy."""
    expected = whole.infer(frames)
    as_on_a_gpu("float32")
    for there, here in zip(remade(whole).infer(frames), expected, strict=True):
        assert len(here.scores_P) == len(there.scores_P) == 10
        np.testing.assert_allclose(there.scores_P, here.scores_P, atol=1e-4)
        np.testing.assert_allclose(there.boxes_P4, here.boxes_P4, atol=0.02)
        # A random network's maxima are no peaks: some change places.
        assert np.median(np.abs(there.keypoints_PJ3 - here.keypoints_PJ3)[..., :2]) < 0.01


@pytest.mark.parametrize("half", ["float16", "bfloat16"])
def test_nothing_leaves_a_gpu_in_half_precision(whole, frames, as_on_a_gpu, half):
    """bfloat16 would stop numpy. Distances, scores and bins have never been in half precision."""
    as_on_a_gpu(half)
    made = remade(whole)
    seen = {}

    def note(name, module, inputs, outputs):
        levels = outputs if torch.is_tensor(outputs[0]) else sum(outputs, ())
        seen[name] = {x.dtype for x in levels}

    detector, pose = made._detector._network.module, made._network.module
    parts = {"neck": detector.neck, "boxes": detector.bbox_head, "pose": pose.backbone, "bins": pose.head}
    for name, part in parts.items():
        part.register_forward_hook(partial(note, name))
    for persons in made.infer(frames):
        assert len(persons.scores_P) == 10
        for result in (persons.boxes_P4, persons.scores_P, persons.keypoints_PJ3):
            assert result.dtype == np.float32
            assert np.isfinite(result).all()
    kind = getattr(torch, half)
    assert seen == {"neck": {kind}, "boxes": {torch.float32}, "pose": {kind}, "bins": {torch.float32}}


def test_half_precision_changes_the_networks_outputs_little(whole, frames, as_on_a_gpu):
    """Relative to their spread: a deep network of random weights amplifies its roundings, to 2 to 12 %."""
    square, head = letterbox(frames)[0], devices.upload(frames, whole._device)[..., :256, :192].float()

    def outputs(made):
        detector, pose = made._detector._network, made._network
        with torch.inference_mode(), devices.half_precision(torch.device("cpu")):
            maps = detector.module.bbox_head(detector.module.extract_feat(detector.normalise(square)))
            features = pose.module.backbone(pose.normalise(head))
        with torch.inference_mode():
            return [*maps[0], *maps[1], *pose.module.head([x.float() for x in features])]

    expected = outputs(whole)
    as_on_a_gpu("float16")
    for there, here in zip(outputs(remade(whole)), expected, strict=True):
        assert (there - here).abs().mean() / here.std() < 0.2


def test_no_persons_at_all_on_a_gpu(whole, frames, as_on_a_gpu):
    as_on_a_gpu()
    made = remade(whole)
    made._detector._score = 1.1
    assert [persons.keypoints_PJ3.shape for persons in made.infer(frames)] == [(0, 17, 3)] * 3


@needs_gpu
def test_gpu_agrees_with_the_cpu(whole, frames):
    """A random detector's boxes move with the rounding of its layers: only their number and scores count."""
    expected = whole.infer(frames)
    made = remade(whole)
    assert made._device.type == "cuda"
    for there, here in zip(made.infer(frames), expected, strict=True):
        assert len(there.scores_P) == len(here.scores_P)
        np.testing.assert_allclose(there.scores_P, here.scores_P, atol=0.15)
    boxes = np.float32([[300, 20, 600, 280], [10, 30, 100, 200]])
    each = [(index, crop_to_frame(box)) for index in range(3) for box in boxes]
    here = whole._keypoints(frames, each)
    there = made._keypoints(devices.stacked_on(frames, made._device), each)
    assert np.median(np.abs(there - here)[..., :2]) < 1
