"""What holds for every method without weights: translation, stillness, odd sizes; and OpenCV's options."""

from functools import partial
from unittest.mock import Mock

import cv2
import numpy as np
import pytest

from cocon.errors import CoConError
from tests.view_extractors.flow.frames import grey, prepared, stored_by
from view_extractors.flow.base import bytes_to_flow

METHODS = {name: (name, {}) for name in ("tvl1", "tvl1_opencv", "dis", "farneback")}
METHODS["tvl1, fast"] = ("tvl1", {"tvl1": {"preset": "fast", "median_filter": 5}})


@pytest.fixture(params=METHODS)
def make(request):
    backend, options = METHODS[request.param]
    return partial(prepared, backend, threads=2, bound=8, **options)


def test_translated_texture_gives_the_translation_at_the_stored_scale(make, moving):
    # The window moves right by 2 px, so the picture moves left by 2 px, or 1 px at half the size.
    flow_THW2 = bytes_to_flow(stored_by(make(short_side=48), moving(3, 96, 128, step=2)), 8)
    assert flow_THW2.shape == (3, 48, 64, 2)
    np.testing.assert_allclose(flow_THW2[:, 12:-12, 12:-12].mean(axis=(1, 2)), [[-1, 0]] * 3, atol=0.05)


def test_still_video_has_zero_flow(make, moving):
    extractor = make(short_side=48)
    # Farnebäck's method is off by up to .07 px along the border: a step of the bytes.
    assert np.abs(stored_by(extractor, moving(1) * 3) - 128).max() <= (extractor.backend == "farneback")


@pytest.mark.parametrize("size", [(1, 1), (1, 9), (2, 3), (7, 200), (200, 7), (15, 15), (33, 17)])
def test_any_size_will_do(make, size):
    noise = np.random.default_rng(0).integers(0, 256, (3, *size, 3), np.uint8)
    flows = make().flows(grey(noise))
    assert (flows.shape, flows.dtype) == ((2, *size, 2), np.float32)
    assert np.isfinite(flows).all()
    assert len(stored_by(make(short_side=8), noise)) == 3


@pytest.mark.parametrize("size", [(1, 1), (1, 9), (9, 1), (2, 2), (2, 9), (9, 2), (3, 3), (1, 200)])
def test_nothing_beyond_a_tiny_picture_is_read(make, size):
    """What lies beside it in memory would differ from call to call."""
    pictures = grey(np.random.default_rng(0).integers(0, 256, (3, *size, 3), np.uint8))
    first = make().flows(pictures)
    for value in (np.nan, 1e6, -3.0):
        litter = [np.full(length, value, np.float32) for length in range(1, 1000)]
        del litter
        np.testing.assert_array_equal(make().flows(pictures), first)


def test_a_small_video_does_not_change_the_flow_of_the_next(make, moving):
    small, pictures = grey(moving(2, 20, 20)), grey(moving(2, 60, 80))
    fresh, used = make(), make()
    used.flows(small)
    np.testing.assert_array_equal(used.flows(pictures), fresh.flows(pictures))


def test_dis_presets_differ_and_threads_do_not_matter(moving):
    pictures = grey(moving(2, 96, 128, step=3))
    cv2.setNumThreads(2)
    presets = [prepared("dis", 2, dis={"preset": x}).flows(pictures) for x in ("ultrafast", "fast", "medium")]
    assert not np.array_equal(presets[0], presets[1])
    assert not np.array_equal(presets[1], presets[2])
    np.testing.assert_array_equal(prepared("dis").flows(pictures), presets[2])
    assert cv2.getNumThreads() == 1


@pytest.mark.parametrize("preset", ["ultrafast", "fast", "medium"])
def test_dis_follows_narrow_pictures_alike_in_any_batch(moving, preset):
    extractor = prepared("dis", dis={"preset": preset})
    for size in [(16, 64), (24, 43), (24, 100), (31, 200), (200, 24), (48, 88)]:
        pictures = grey(moving(3, *size, step=1))
        flows = extractor.flows(pictures)
        np.testing.assert_allclose(np.median(flows, axis=(1, 2)), [[-1, 0]] * 2, atol=0.2)
        np.testing.assert_array_equal(extractor.flows(pictures[1:])[0], flows[1])


@pytest.mark.parametrize(
    ("preset", "size"), [("fast", (32, 91)), ("medium", (16, 46)), ("medium", (96, 128))]
)
def test_dis_keeps_the_scales_of_its_preset_wherever_they_fit(moving, preset, size):
    pictures = grey(moving(2, *size))
    (flow,) = prepared("dis", dis={"preset": preset}).flows(pictures)
    plain = cv2.DISOpticalFlow_create(getattr(cv2, f"DISOPTICAL_FLOW_PRESET_{preset.upper()}"))
    np.testing.assert_array_equal(flow, plain.calc(*pictures, None))


def test_every_farneback_option_reaches_opencv(monkeypatch):
    calculate = Mock(return_value=np.zeros((8, 8, 2)))
    monkeypatch.setattr(cv2, "calcOpticalFlowFarneback", calculate)
    changed = {"scale_step": 0.6, "levels": 2, "window": 9, "iterations": 4, "neighbourhood": 7, "sigma": 1.5}
    prepared("farneback", farneback=changed).flows(np.zeros((2, 8, 8), np.uint8))
    names = {"scale_step": "pyr_scale", "levels": "levels", "window": "winsize"}
    names |= {"iterations": "iterations", "neighbourhood": "poly_n", "sigma": "poly_sigma"}
    assert calculate.call_args.kwargs == {names[key]: value for key, value in changed.items()} | {"flags": 0}


def test_parameters_name_the_used_backend_only():
    parameters = prepared("dis").parameters
    assert parameters["backend"] == "dis"
    assert parameters["dis"] == {"preset": "medium"}
    assert not {"farneback", "raft", "tvl1_opencv"} & set(parameters)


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
    method = prepared("tvl1_opencv", tvl1_opencv={key: value for key, value, _ in changed})._method
    for key, value, getter in changed:
        assert getattr(method, getter)() == pytest.approx(value), key


def test_other_build_of_opencv_is_named(monkeypatch):
    monkeypatch.delattr(cv2, "optflow")
    with pytest.raises(CoConError, match="contrib"):
        prepared("tvl1_opencv")
