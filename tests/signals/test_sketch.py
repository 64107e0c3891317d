from dataclasses import replace

import numpy as np
import pytest

from cocon.signals.sketch import Sketch
from cocon.video import Region
from tests.signals.animals import wandering


def test_bones_join_the_near_points_of_each_animal_and_no_object() -> None:
    sketch = Sketch(wandering(animals=2, bowl=True))
    assert sorted(map(sorted, sketch.bones)) == [[0, 1], [0, 2], [3, 4], [3, 5]]
    assert [sketch.colours.index(colour) for colour in sketch.colours] == [0, 0, 0, 3, 3, 3, 6]


@pytest.mark.parametrize("up", [1, 2])
def test_an_animal_in_3d_stands_upright(up: int) -> None:
    flat = wandering()
    values_NPD = np.roll(np.dstack([flat.values_NPD, np.tile([40, 60, 0], (800, 1))]), up - 2, axis=2)
    _, nose_N, rump_N = Sketch(replace(flat, values_NPD=values_NPD)).values_NPD[..., 1].T
    assert (nose_N < rump_N).all()


def test_an_arena_was_tracked_in_the_whole_picture_or_cut_out() -> None:
    sketch = Sketch(wandering())
    assert sketch.origin(Region(150, 150, 300, 300)) == (0, 0)
    assert sketch.origin(Region(600, 0, 600, 600)) == (600, 0)
