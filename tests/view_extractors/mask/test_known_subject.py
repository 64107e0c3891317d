"""A known subject is found where it keeps its place, and nothing else is taken for it."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from benchmarks.arena import Arena, Event
from cocon.video.subject import Subject
from tests.view_extractors.mask.test_motion import assert_shows, clock
from view_extractors.mask.known_subject import remove_subject, zoom_to
from view_extractors.mask.scene import Scene

ANIMAL = Subject((0.053, 0.056, 0.06), (0.6, 1.05, 1.2), 0.0, (-75, -80, -85))


def scene_of(pictures: list[np.ndarray], subject: Subject = ANIMAL) -> Scene:
    remove_subject(scene := Scene(pictures), pictures, subject)
    return scene


@pytest.mark.parametrize("event", [Event(0, 8, "groom"), Event(0, 8, "rear")], ids=lambda event: event.label)
@pytest.mark.parametrize("is_white", [False, True])
def test_an_animal_that_never_leaves_its_place_is_whole(event: Event, is_white: bool) -> None:
    pictures, truths = zip(*Arena(8, seed=3, fps=2, only=[event]).frames(), strict=True)
    pictures = [255 - each if is_white else each for each in pictures]
    assert (Scene(pictures).mask(pictures[9]) > 127).sum() < 0.55 * truths[9].sum()
    scene = scene_of(pictures, replace(ANIMAL, contrast=(75, 80, 85)) if is_white else ANIMAL)
    assert_shows(scene.mask(pictures[9]), truths[9])
    assert zoom_to(ANIMAL, list(map(scene.mask, pictures))) == 1


def floor_with(*discs: tuple[int, int]) -> np.ndarray:
    """Each disc has its column and its grey level."""
    picture = np.full((180, 240, 3), 160, np.uint8)
    for column, grey in discs:
        cv2.circle(picture, (column, 90), 6, (grey,) * 3, -1)
    return picture


@pytest.mark.parametrize(("stone", "last"), [(100, []), (60, [(200, 60)])], ids=["paler", "left behind"])
def test_a_stone_beside_which_it_rests_stays_in_the_scene(stone: int, last: list) -> None:
    pictures = [floor_with((100, stone), (113, 60))] * 6 + [floor_with((100, stone), *last)] * 2
    assert scene_of(pictures).mask(pictures[0])[90, [100, 113]].tolist() == [0, 255]


def test_an_empty_scene_stays_empty_although_a_stone_looks_like_the_animal() -> None:
    pictures = [clock(floor_with((100, 60)), second) for second in range(8)]
    assert not any(map(np.any, map(scene_of(pictures).mask, pictures)))


@pytest.mark.parametrize(
    ("sides", "zoom"),
    [([7] * 4, 1.44), ([15] * 4, 0.672), ([11] * 4, 1), ([3] * 4, 1), ([4, 5, 8, 9], 1), ([7, 0, 0], 1)],
    ids=["far", "near", "another posture", "a fly", "fragments", "a glimpse"],
)
def test_only_a_steady_other_size_is_a_distance(sides: list[int], zoom: float) -> None:
    masks = [np.pad(np.full((side, side), 255, np.uint8), (0, 180 - side)) for side in sides]
    assert zoom_to(ANIMAL, masks) == pytest.approx(zoom)
