"""What holds for every method that OpenCV brings: translation, stillness, odd sizes, options."""

from unittest.mock import Mock

import cv2
import numpy as np
import pytest

from cocon.config.schema import FlowExtraction
from cocon.errors import CoConError
from tests.view_extractors.flow.frames import grey, stored_by
from view_extractors.base import Resources
from view_extractors.flow.base import bytes_to_flow
from view_extractors.registry import extractor_class

BACKENDS = ["tvl1_opencv", "dis", "farneback"]


def make(backend, **settings):
    settings = FlowExtraction.model_validate({"backend": backend, "bound": 8, **settings})
    extractor = extractor_class("flow", backend)(settings)
    extractor.prepare(Resources(threads=2))
    return extractor


def extract(backend, frames, **settings):
    return bytes_to_flow(stored_by(make(backend, **settings), frames), 8)


@pytest.mark.parametrize("backend", BACKENDS)
def test_translated_texture_gives_the_translation_at_the_stored_scale(backend, moving):
    # The window moves right by 2 px, so the picture moves left by 2 px, or 1 px at half the size.
    flow_THW2 = extract(backend, moving(3, 96, 128, step=2), short_side=48)
    assert flow_THW2.shape == (3, 48, 64, 2)
    centre_THW2 = flow_THW2[:, 12:-12, 12:-12]
    np.testing.assert_allclose(np.median(centre_THW2, axis=(1, 2)), [[-1, 0]] * 3, atol=0.1)


@pytest.mark.parametrize("backend", BACKENDS)
def test_still_video_has_zero_flow(backend, moving):
    step = 8 / 127  # Farnebäck's method is off by up to .07 px along the border
    largest = np.abs(extract(backend, moving(1) * 3, short_side=48)).max()
    assert largest <= (1.01 * step if backend == "farneback" else 0)


@pytest.mark.parametrize("backend", BACKENDS)
@pytest.mark.parametrize("size", [(1, 1), (2, 3), (7, 200), (15, 15)])
def test_tiny_frames_are_no_trouble(backend, size, moving):
    flows = make(backend).flows(grey(moving(2, *size)))
    assert flows.shape == (1, *size, 2)
    assert np.isfinite(flows).all()
    assert np.isfinite(extract(backend, moving(2, *size), short_side=8)).all()


@pytest.mark.parametrize("backend", BACKENDS)
def test_a_small_video_does_not_change_the_flow_of_the_next(backend, moving):
    small, pictures = grey(moving(2, 20, 20)), grey(moving(2, 60, 80))
    fresh, used = make(backend), make(backend)
    used.flows(small)
    np.testing.assert_array_equal(used.flows(pictures), fresh.flows(pictures))


def test_dis_presets_differ_and_threads_do_not_matter(moving):
    pictures = grey(moving(2, 96, 128, step=3))
    presets = [
        make("dis", dis={"preset": preset}).flows(pictures) for preset in ("ultrafast", "fast", "medium")
    ]
    assert not np.array_equal(presets[0], presets[1])
    assert not np.array_equal(presets[1], presets[2])
    np.testing.assert_array_equal(make("dis").flows(pictures), presets[2])
    assert cv2.getNumThreads() == 1


def test_every_farneback_option_reaches_opencv(monkeypatch):
    calculate = Mock(return_value=np.zeros((8, 8, 2)))
    monkeypatch.setattr(cv2, "calcOpticalFlowFarneback", calculate)
    changed = {"scale_step": 0.6, "levels": 2, "window": 9, "iterations": 4, "neighbourhood": 7, "sigma": 1.5}
    make("farneback", farneback=changed).flows(np.zeros((2, 8, 8), np.uint8))
    names = {"scale_step": "pyr_scale", "levels": "levels", "window": "winsize"}
    names |= {"iterations": "iterations", "neighbourhood": "poly_n", "sigma": "poly_sigma"}
    assert calculate.call_args.kwargs == {names[key]: value for key, value in changed.items()} | {"flags": 0}


def test_parameters_name_the_used_backend_only():
    parameters = make("dis").parameters
    assert parameters["backend"] == "dis"
    assert parameters["dis"] == {"preset": "medium"}
    assert not {"farneback", "raft", "tvl1_opencv"} & set(parameters)


def test_tvl1_has_the_translation_on_average_too(moving):
    flow_THW2 = extract("tvl1_opencv", moving(3, 48, 64, step=2), short_side=24)
    np.testing.assert_allclose(flow_THW2[:, 4:-4, 4:-4].mean(axis=(1, 2)), [[-1, 0]] * 3, atol=0.06)


def test_every_tvl1_option_reaches_opencv():
    changed = [
        ("tau", 0.2, "getTau"),
        ("lambda", 0.1, "getLambda"),
        ("theta", 0.4, "getTheta"),
        ("scales", 3, "getScalesNumber"),
        ("scale_step", 0.5, "getScaleStep"),
        ("warps", 2, "getWarpingsNumber"),
        ("epsilon", 0.02, "getEpsilon"),
        ("inner_iterations", 7, "getInnerIterations"),
        ("outer_iterations", 4, "getOuterIterations"),
        ("median_filter", 3, "getMedianFiltering"),
    ]
    method = make("tvl1_opencv", tvl1_opencv={key: value for key, value, _ in changed})._method
    for key, value, getter in changed:
        assert getattr(method, getter)() == pytest.approx(value), key


def test_other_build_of_opencv_is_named(monkeypatch):
    monkeypatch.delattr(cv2, "optflow")
    with pytest.raises(CoConError, match="contrib"):
        make("tvl1_opencv")
