from types import SimpleNamespace

import cv2
import numpy as np
import pytest

from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.decoding import Decoding
from cocon.timelines.prediction.doubts import about_frames, about_scene, about_subject
from cocon.video.subject import Outline, Subject

#: an ellipse of 40 x 16 px in a picture of 200
ANIMAL = Subject((0.105, 0.117, 0.125), (0.6, 0.88, 1.0), 0.0)


def turning(length: int, width: int, stretch: float = 1.0) -> np.ndarray:
    ellipses = (((100, 100), (length, width), angle) for angle in range(180))
    masks = (cv2.ellipse(np.zeros((200, 200), np.uint8), each, 255, -1) for each in ellipses)
    return np.array([Outline.of_mask(cv2.resize(mask, None, fx=stretch, fy=1)) for mask in masks])


@pytest.mark.parametrize(
    ("shape", "zoom", "expected"),
    [
        ((40, 16), 1, ""),
        ((80, 32), 0.5, ""),
        ((82, 33), 1, "its subject has 2 times the size that it had in training"),
        ((20, 8), 2, "its subject has 0.5"),
        ((25, 25), 1, "its subject is 1 times as long as wide, and in training 2.4 times"),
        ((40, 16, 1.33), 1, "its subject looks stretched to 1.3 times its width"),
    ],
)
def test_another_size_or_shape_is_named(shape: tuple, zoom: float, expected: str) -> None:
    sentences = about_subject(ANIMAL, turning(*shape), zoom)
    assert [sentence[: len(expected)] for sentence in sentences] == [expected] * bool(expected)


@pytest.mark.parametrize(
    ("kept", "is_cropped", "warnings"), [(0.7, False, 1), (0.7, True, 0), (0.5, True, 1)]
)
def test_a_new_room_matters_less_to_crops(kept: float, is_cropped: bool, warnings: int) -> None:
    classifier = StepClassifier({}, [], None, {"rgb": 0.8, "rgb_whole": 0.8}, 0.2)
    chunk = SimpleNamespace(components={"rgb": np.full((3, 1), kept**0.5), "rgb_whole": np.zeros((3, 1))})
    assert len(list(about_scene(classifier, [chunk], is_cropped))) == warnings


def test_a_large_subject_that_never_turns_may_sit_on_a_stone() -> None:
    (sentence,) = about_subject(ANIMAL, turning(82, 33)[:5], 0.5)
    assert "times the size" in sentence


def test_a_posture_that_is_mostly_seen_in_one_direction_is_no_stretch() -> None:
    assert not list(about_subject(ANIMAL, np.r_[turning(40, 16), turning(30, 22)[50:130]]))


def test_a_subject_that_is_never_seen_is_named_and_a_rare_visitor_is_not() -> None:
    (sentence,) = about_subject(None, empty_N3 := np.zeros((999, 3)))
    assert sentence.startswith("no subject is seen in it")
    assert not list(about_subject(ANIMAL, np.r_[empty_N3, turning(40, 16)[:3]]))


@pytest.mark.parametrize(
    ("rate", "seconds", "expected"),
    [
        (15, 8, []),
        (10, 8, ["it has 10 frames/s, and the model 20 time steps/s: events of 'peck' may be missed"]),
        (3, 8, ["it has 3 frames/s, and the model 20 time steps/s: events of 'jump', 'peck' may be missed"]),
        (20, 1, ["it lasts only 1 s, less than an event of 'sleep'"]),
    ],
)
def test_the_classes_that_have_too_few_frames_are_named(rate: int, seconds: int, expected: list[str]) -> None:
    bouts = SimpleNamespace(classes=(0, 2), durations=((1, 9), (0.5, 0.8), (60, 600)))
    model = SimpleNamespace(step=0.05, decoding=Decoding.model_construct(exclusive=[bouts], peaks={1: None}))
    assert list(about_frames(model, ["jump", "peck", "sleep"], 1 / rate, seconds)) == expected
