"""Our part of the backend detectron2, on a stand-in for the package (see fake_detectron2.py)."""

import importlib.util
import sys

import numpy as np
import pytest
import torch

from cocon.errors import CoConError
from cocon.registry.backends import BACKENDS
from tests.view_extractors.networks.fake_detectron2 import BALL_RGB, OTHER_PERSON_RGB, PERSON_RGB, modules
from tests.view_extractors.networks.helpers import CPU, needs_gpu, stored
from view_extractors.base import Resources
from view_extractors.mask.detectron2 import Detectron2Mask
from view_extractors.networks import detectron2
from view_extractors.networks.detectron2 import network_size
from view_extractors.networks.devices import half_precision
from view_extractors.pose.detectron2 import Detectron2Pose
from view_extractors.registry import to_install

#: x1, y1, x2, y2 px of the frame
PERSON = (40, 20, 80, 100)
BALL = (120, 60, 150, 90)


@pytest.fixture
def built(monkeypatch) -> list:
    """The networks that the stand-in has built."""
    networks = []
    for name, module in modules(networks).items():
        monkeypatch.setitem(sys.modules, name, module)
    monkeypatch.setattr(detectron2, "load_published", lambda network, name: None)
    return networks


def frame(*things) -> np.ndarray:
    """A grey frame with coloured rectangles."""
    picture = np.full((120, 200, 3), 128, np.uint8)
    for (x1, y1, x2, y2), colour in things:
        picture[y1:y2, x1:x2] = colour
    return picture


BOTH = frame((PERSON, PERSON_RGB), (BALL, BALL_RGB))
THREE = frame((PERSON, PERSON_RGB), ((10, 50, 30, 110), OTHER_PERSON_RGB), (BALL, BALL_RGB))
KINDS = (Detectron2Pose, Detectron2Mask)


def network_of(kind, side=800, resources=CPU, **options):
    """The network of an extractor; frames are scaled to this shorter side."""
    extractor = kind(kind.section(backend="detectron2", detectron2={"frame_short_side": side, **options}))
    return extractor.network(extractor.options, resources)


def test_keypoints_land_where_they_are_planted(built):
    results = network_of(Detectron2Pose, 240).infer([BOTH, frame((BALL, BALL_RGB))])
    found, nobody = stored(Detectron2Pose, results, (120, 200))
    assert nobody.shape == (0, 17, 3)
    assert found.shape == (1, 17, 3)
    part = np.arange(1, 18) / 18
    x1, y1, x2, y2 = PERSON
    np.testing.assert_allclose(found[0, :, 0], (x1 + part * (x2 - x1)) / 200, atol=0.5 / 200)
    np.testing.assert_allclose(found[0, :, 1], (y1 + part * (y2 - y1)) / 120, atol=0.5 / 120)
    # The score is the person's times the keypoint's certainty, not Detectron2's third number.
    assert found[0, :, 2].min() > 0.8
    assert found[0, :, 2].max() <= 0.9


def test_mask_of_persons_lies_in_their_boxes(built):
    (mask,) = stored(Detectron2Mask, network_of(Detectron2Mask).infer([BOTH]), (120, 200), short_side=60)
    assert mask.shape == (60, 100)
    sure, doubtful, ball = mask[12:48, 21:29], mask[12:48, 31:39], mask[30:45, 60:75]
    assert abs(sure - 0.9 * 255).max() < 12
    assert abs(doubtful - 0.9 * 0.25 * 255).max() < 12
    assert ball.max() < 12, "only persons count"


@pytest.mark.parametrize("on_a_gpu", [False, True])
def test_probability_of_things_is_the_semantic_branch(built, as_on_a_gpu, on_a_gpu):
    if on_a_gpu:
        as_on_a_gpu("bfloat16")
    results = network_of(Detectron2Mask, 100, confidence="things").infer([frame(), BOTH])
    assert (results[1].shape, results[1].dtype) == ((100, 167), np.float32), "without the input's padding"
    assert built[0].second_head == [0, 1], "it reads little"
    nothing, mask = stored(Detectron2Mask, results, (120, 200), short_side=60)
    assert nothing.max() == 0
    expected = np.zeros((60, 100))
    expected[10:50, 20:40] = expected[30:45, 60:75] = 255
    assert np.abs(mask - expected).mean() < 4


@pytest.mark.parametrize("kind", KINDS)
def test_settings_reach_the_network(built, kind):
    (found,) = network_of(kind, 64, score=0.93).infer([BOTH])
    assert built[0].settings.MODEL.DEVICE == "cpu"
    assert len(found.scores_P) == 0, "the person's .9 is below the threshold"


def test_the_second_head_reads_no_more_persons_than_are_wanted(built):
    (best,) = network_of(Detectron2Pose, 120, persons=1).infer([THREE])
    (both,) = network_of(Detectron2Pose, 120).infer([THREE])
    assert [network.second_head for network in built] == [[1], [2]]
    assert len(both.scores_P) == 2
    np.testing.assert_array_equal(best.keypoints_PJ3, both.keypoints_PJ3[:1])
    np.testing.assert_array_equal(best.boxes_P4, [PERSON])


def test_a_better_detection_of_another_class_takes_no_persons_place(built):
    (found,) = network_of(Detectron2Mask, 120, persons=1).infer([THREE])
    assert built[0].settings.TEST.DETECTIONS_PER_IMAGE == 100
    np.testing.assert_array_equal(found.boxes_P4, [PERSON])


def test_frames_shrink_through_pillows_filter(built):
    """Which is a triangle twice as wide as the pixels that it makes: for halves (1 3 3 1) / 8."""
    picture = np.zeros((40, 60, 3), np.uint8)
    picture[20, 30] = (0, 160, 240)
    network_of(Detectron2Pose, 20).infer([picture])
    expected = np.zeros((20, 30))
    expected[9:11, 14:16] = np.outer([1, 3], [1, 3]) / 64
    (seen,) = built[0].pictures
    for channel, height in zip(seen.numpy(), (0, 160, 240), strict=True):
        np.testing.assert_allclose(channel, height * expected, atol=1)


@pytest.mark.parametrize("half", ["float16", "bfloat16"])
@pytest.mark.parametrize("kind", KINDS)
def test_a_gpus_path_agrees_with_the_cpus(built, as_on_a_gpu, kind, half):
    """On the CPU: frames scaled by torch, casts, and one copy of the results of several frames."""
    frames = [THREE, frame((BALL, BALL_RGB)), frame((PERSON, PERSON_RGB))]
    expected = network_of(kind, 240).infer(frames)
    assert set(built[0].dtypes.values()) == {torch.float32}
    as_on_a_gpu(half)
    found = network_of(kind, 240).infer(frames)
    assert built[1].batches == [2, 1]
    assert [len(persons.scores_P) for persons in found] == [2, 0, 1]
    for there, here in zip(found, expected, strict=True):
        np.testing.assert_array_equal(there.boxes_P4, here.boxes_P4)
        np.testing.assert_array_equal(there.scores_P, here.scores_P)
        np.testing.assert_array_equal(there.masks_P, here.masks_P)
        if kind is Detectron2Pose:
            np.testing.assert_allclose(there.keypoints_PJ3, here.keypoints_PJ3, atol=1e-4)
    halves = {"backbone": getattr(torch, half), "box_head": getattr(torch, half)}
    assert built[1].dtypes == {**halves, "box_pooler": torch.float32, "box_predictor": torch.float32}


@needs_gpu
@pytest.mark.parametrize("kind", KINDS)
def test_gpu_agrees_with_the_cpu(monkeypatch, kind):
    """With the package itself, where it is installed, and random weights."""
    pytest.importorskip("detectron2.modeling", reason="needs detectron2")
    monkeypatch.setattr(detectron2, "load_published", lambda network, name: None)
    torch.manual_seed(0)
    here, there = (network_of(kind, 128, where, score=0.0) for where in (CPU, Resources(device="cuda")))
    there._network.load_state_dict(here._network.state_dict())
    picture = np.random.default_rng(0).integers(0, 256, (120, 200, 3), np.uint8)
    x_BCHW = torch.from_numpy(picture).permute(2, 0, 1)[None].float()
    with torch.inference_mode():
        with half_precision(there._device):
            ours = there._network.backbone(x_BCHW.to("cuda"))
        for name, theirs in here._network.backbone(x_BCHW).items():
            apart = (ours[name].float().cpu() - theirs).abs().mean() / theirs.abs().mean()
            assert apart < 0.05, name
    for persons in there.infer([picture, picture]):
        assert persons.boxes_P4.dtype == np.float32
        assert np.isfinite(persons.boxes_P4).all()


@pytest.mark.parametrize(
    ("frame_size", "expected"),
    [((480, 640), (800, 1067)), ((640, 480), (1067, 800)), ((120, 480), (333, 1333)), ((7, 7), (800, 800))],
)
def test_network_size_has_the_aspect_ratio_and_a_longest_side(frame_size, expected):
    assert network_size(*frame_size, 800) == expected


def test_without_the_package_the_error_says_how_to_install_it(forget):
    forget("detectron2", missing=True)
    with pytest.raises(CoConError, match="needs the package detectron2") as caught:
        network_of(Detectron2Pose)
    assert "pip install --no-build-isolation" in caught.value.hint
    assert "setuptools<82" in caught.value.hint


@pytest.fixture
def installed(monkeypatch, forget, tmp_path):
    """A package detectron2 whose model zoo imports pkg_resources, as that of 0.6 does."""
    forget("detectron2")
    zoo = tmp_path / "detectron2" / "model_zoo"
    zoo.mkdir(parents=True)
    (zoo.parent / "__init__.py").touch()
    (zoo / "__init__.py").write_text("from .model_zoo import get_config\n")
    (zoo / "model_zoo.py").write_text("import pkg_resources\n\nget_config = None\n")
    monkeypatch.syspath_prepend(tmp_path)
    return tmp_path


def test_a_missing_module_that_the_package_imports_is_named(installed, monkeypatch):
    monkeypatch.setitem(sys.modules, "pkg_resources", None)
    with pytest.raises(CoConError, match="needs the module pkg_resources, which is not installed") as caught:
        network_of(Detectron2Pose)
    assert caught.value.hint == "pip install 'setuptools<82'"


def test_without_pkg_resources_it_is_not_called_installed(installed, monkeypatch):
    real = importlib.util.find_spec
    found = {"pkg_resources": None}
    monkeypatch.setattr(
        importlib.util, "find_spec", lambda name: found[name] if name in found else real(name)
    )
    assert to_install(BACKENDS["pose"]["detectron2"]) == "pip install 'setuptools<82'"
    zoo = installed / "detectron2" / "model_zoo" / "model_zoo.py"
    zoo.write_text("import os\n")
    assert to_install(BACKENDS["pose"]["detectron2"]) == "", "later versions do without it"
    zoo.write_text("import pkg_resources\n")
    found["pkg_resources"] = real("detectron2")
    assert to_install(BACKENDS["pose"]["detectron2"]) == ""
