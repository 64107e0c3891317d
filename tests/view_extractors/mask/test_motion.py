"""The mask by motion is the rendered animal, whatever else changes in the picture."""

from collections.abc import Callable
from pathlib import Path

import cv2
import numpy as np
import pytest

from benchmarks.arena import Arena, Event
from cocon.config.schema import MaskExtraction
from cocon.shards import Shard
from cocon.video import Span
from tests.video_files import moving, write
from view_extractors.base import Output
from view_extractors.mask.motion import MotionMask
from view_extractors.mask.scene import Scene
from view_extractors.pipeline.run import extract

Disturbance = Callable[[np.ndarray, int], np.ndarray]


def clock(picture: np.ndarray, number: int) -> np.ndarray:
    text = f"14:{number // 60:02d}:{number % 60:02d}"
    return cv2.putText(picture.copy(), text, (8, 20), cv2.FONT_HERSHEY_SIMPLEX, 0.45, (255, 255, 255), 1)


def shift(picture: np.ndarray, number: int) -> np.ndarray:
    by_23 = np.float32([[1, 0, 3 * (number % 3 - 1)], [0, 1, 2 * (number % 5 - 2)]])
    return cv2.warpAffine(picture, by_23, picture.shape[1::-1], borderMode=cv2.BORDER_REPLICATE)


DISTURBANCES: dict[str, Disturbance] = {
    "none": lambda picture, _: picture,
    "flicker": lambda picture, number: cv2.convertScaleAbs(picture, alpha=1 + 0.25 * np.sin(number)),
    "noise": lambda picture, number: cv2.add(
        picture, np.random.default_rng(number).normal(0, 14, picture.shape), dtype=cv2.CV_8U
    ),
    "clock": clock,
    "shaking": shift,
}


def assert_shows(mask_HW: np.ndarray, truth_HW: np.ndarray) -> None:
    """Most of the animal, and nothing further than 3 px from it."""
    near_HW = cv2.dilate(truth_HW.view(np.uint8), None, iterations=3) > 0
    assert not (mask_HW > 127)[~near_HW].any()
    assert (mask_HW > 127).sum() > 0.55 * truth_HW.sum()


@pytest.fixture(scope="module")
def wandering() -> list[tuple[np.ndarray, np.ndarray]]:
    return list(Arena(40, seed=1, fps=3).frames())


@pytest.mark.parametrize("name", DISTURBANCES)
def test_the_mask_is_the_animal(wandering: list[tuple[np.ndarray, np.ndarray]], name: str) -> None:
    pictures = [DISTURBANCES[name](picture, 7 * number) for number, (picture, _) in enumerate(wandering)]
    scene = Scene(pictures[::4])
    for number in range(1, len(pictures), 4):
        truth_HW = wandering[number][1]
        if name == "shaking":
            truth_HW = shift(truth_HW.view(np.uint8), 7 * number) > 0
        assert_shows(scene.mask(pictures[number]), truth_HW)


@pytest.mark.parametrize("pixels", [0, 1, 3])
def test_the_fast_preset_gives_the_same_mask_of_a_large_subject(wandering, pixels: int) -> None:
    samples = [picture for picture, _ in wandering[::20]]
    frame = np.roll(cv2.circle(samples[0].copy(), (120, 90), 20, (20, 20, 20), -1), (pixels, pixels), (0, 1))
    np.testing.assert_array_equal(Scene(samples, fast=True).mask(frame), Scene(samples).mask(frame))


def test_a_subject_that_nearly_always_rests_is_found_and_leaves_no_ghost(wandering) -> None:
    (resting, there_HW), (away, elsewhere_HW) = wandering[0], wandering[-1]
    scene = Scene([resting] * 30 + [away] * 2)
    assert_shows(scene.mask(resting), there_HW)
    assert_shows(scene.mask(away), elsewhere_HW)


def test_a_subject_that_never_leaves_its_whole_place_leaves_no_ghost(wandering) -> None:
    def at(x: int, y: int) -> tuple[np.ndarray, np.ndarray]:
        truth_HW = cv2.circle(np.zeros((180, 240), np.uint8), (x, y), 15, 1, -1) > 0
        return np.where(truth_HW[..., None], np.uint8(30), wandering[0][0]), truth_HW

    shown = [at(120, 120)] * 12 + [at(120 + x, 120 + y) for x, y in ((22, 0), (-22, 0), (0, 22), (0, -22))]
    scene = Scene([picture for picture, _ in shown])
    for picture, truth_HW in shown[-5:]:
        assert_shows(scene.mask(picture), truth_HW)


def test_a_moment_of_darkness_does_not_spoil_the_scene(wandering) -> None:
    samples = [picture for picture, _ in wandering[::8]]
    samples[len(samples) // 2] = np.zeros_like(samples[0])
    assert_shows(Scene(samples).mask(wandering[3][0]), wandering[3][1])


def test_two_subjects_are_both_found(wandering) -> None:
    (first, one_HW), (last, other_HW) = wandering[0], wandering[-1]
    mask_HW = Scene([picture for picture, _ in wandering[::4]]).mask(np.minimum(first, last))
    assert (mask_HW > 127)[one_HW].mean() > 0.6 < (mask_HW > 127)[other_HW].mean()


def test_the_mask_is_empty_when_nothing_moves_or_the_camera_does(wandering) -> None:
    still = [clock(wandering[0][0], second) for second in range(8)]
    assert not any(map(np.any, map(Scene(still).mask, still)))
    panning = moving(96)[::3]
    assert np.mean(list(map(np.any, map(Scene(panning).mask, panning)))) < 0.15


@pytest.mark.parametrize("keyframes", ["10", "1000"])
@pytest.mark.thorough
def test_a_range_in_which_the_animal_stays_has_the_scene_of_its_file(tmp_path: Path, keyframes: str) -> None:
    arena = Arena(70, seed=2, width=160, height=120, fps=5, only=[Event(0, 52, "groom")])
    pictures, truths = zip(*arena.frames(), strict=True)
    video = write(tmp_path / "a.mp4", pictures, options={"g": keyframes, "preset": "ultrafast"})
    output = Output(MotionMask(MaskExtraction(backend="motion", short_side=120)), tmp_path / "mask.h5")
    spans = {"early": Span(1.0, 1.4), "late": Span(13.6, 14.0)}  # the file has 25 frames/s
    extract(dict.fromkeys(spans, video), [output], spans=spans)
    for name, span in spans.items():
        masks_THW = Shard(output.path).read(name, range(10))[..., 0]
        for mask_HW, truth_HW in zip(masks_THW, truths[round(25 * span.start) :], strict=False):
            assert_shows(mask_HW, truth_HW)
