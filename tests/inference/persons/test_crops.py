"""A crop shows all of its person, and keeps away from the others."""

from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import Video
from cocon.inference.persons.crops import crop_around, is_overlapped
from cocon.inference.persons.person import Person
from cocon.inference.persons.scene import Scene
from cocon.video import Footage, Region, Span

SCENE = Region(0, 0, 1000, 600)
SPAN = Span(0, 2)


def person(x: int, y: int, span: Span = SPAN, speed: float = 0) -> Person:
    """Somebody of 40 x 100 px, whose crop is 1.8 times as high: 240 x 180 px. The speed is in px/s."""
    times_T = np.arange(*span, 0.25)
    boxes_T4 = np.array([x, y, x + 40, y + 100]) + np.outer(times_T, [speed, 0, speed, 0])
    return Person(1, span, times_T, boxes_T4)


@pytest.mark.parametrize(
    ("neighbours", "crop"),
    [
        pytest.param([], (400, 160, 240, 180), id="alone"),
        pytest.param([person(600, 200, Span(2, 4))], (400, 160, 240, 180), id="comes later"),
        pytest.param([person(600, 200)], (330, 160, 240, 180), id="to the right"),
        pytest.param([person(500, 320)], (400, 130, 240, 180), id="below"),
        pytest.param([person(470, 200), person(600, 200)], (500, 160, 70, 180), id="on both sides"),
    ],
)
def test_a_crop_ends_halfway_to_a_neighbour(neighbours: list[Person], crop: tuple[int, ...]) -> None:
    subject = person(500, 200)
    assert crop_around(subject, [subject, *neighbours], SPAN, SCENE, 4 / 3) == crop


def test_somebody_in_the_way_overlaps_a_walker_but_a_close_neighbour_does_not() -> None:
    walker = person(500, 200, speed=80)
    assert is_overlapped(walker, [walker, person(600, 210)], SPAN)
    assert not is_overlapped(walker, [walker, person(470, 200), person(600, 280)], SPAN)


def test_a_crop_stays_within_an_arena() -> None:
    assert crop_around(person(100, 50), [], SPAN, Region(100, 50, 400, 150), 4 / 3) == (100, 50, 200, 150)


def test_crops_follow_a_walker_step_by_step() -> None:
    walker = person(200, 200, Span(1.5, 8.5), speed=40)
    scene = Scene(Video("a", Path("a.mp4"), "", "", {}), "", SCENE, [walker])
    crops = scene.crops_of(walker, seconds=2, aspect=4 / 3)
    assert [crop.span for crop in crops] == [(1.5, 4), (4, 6), (6, 8.5)]
    for crop in crops:
        region = Footage.of(crop.path).region
        assert region.width == 240
        assert region.x < walker.box_at(crop.span.start).x
        assert region.x + region.width > walker.box_at(crop.span.end - 0.1).x + 40
