import numpy as np
import pytest

from cocon.timelines.features.presence import ABSENT, MOVING, SEEN
from cocon.timelines.features.thumbnails import SIDE, with_still_subjects

WANDERS, KEEPS_ITS_PLACE = list(range(2, 32)), [10] * 24 + list(range(14, 32, 3))


@pytest.mark.parametrize(
    ("places", "then", "light", "presence"),
    [
        (WANDERS, 20, 0, SEEN),
        (WANDERS, None, 0, ABSENT),
        (WANDERS, None, 40, ABSENT),
        (KEEPS_ITS_PLACE, None, 0, ABSENT),
    ],
)
def test_a_still_subject_is_seen_and_one_that_has_left_is_not(
    places: list[int], then: int | None, light: int, presence: int
) -> None:
    thumbnails_SHW = np.random.default_rng(0).normal(150, 2, (40, SIDE, SIDE)).astype(np.uint8)
    for picture_HW, left in zip(thumbnails_SHW, [*places, *[then] * 10], strict=True):
        if left:
            picture_HW[20:22, left : left + 3] = 60
    thumbnails_SHW[30:] += light
    found_T = with_still_subjects(np.repeat([MOVING, ABSENT], [150, 50]), 5 * np.arange(40), thumbnails_SHW)
    assert found_T.tolist() == [MOVING] * 150 + [presence] * 50
