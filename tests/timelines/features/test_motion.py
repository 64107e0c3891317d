import numpy as np
import pytest

from cocon.timelines.features.differences import describe_pairs
from cocon.timelines.features.motion import describe_flow


def test_the_motion_is_the_same_in_a_room_that_is_turned_or_mirrored() -> None:
    flow_HW2 = np.zeros((72, 96, 2))
    flow_HW2[8:24, 30:38] = np.random.default_rng(0).integers(-10, 40, (8, 4, 2)).repeat(2, 0).repeat(2, 1)
    versions = [
        flow_HW2,
        flow_HW2[:, ::-1] * [-1, 1],
        np.rot90(flow_HW2)[..., ::-1] * [1, -1],
        -flow_HW2,
        0 * flow_HW2,
    ]
    plain, mirrored, turned, backwards, still = (
        describe_flow((128 + each).astype(np.uint8)[None, None])[0] for each in versions
    )
    np.testing.assert_allclose([mirrored, turned], [plain, plain], atol=1e-4)
    assert backwards != pytest.approx(plain, abs=0.1)
    assert not still.any()


def test_the_differences_show_where_a_thin_line_appears_and_no_noise() -> None:
    x_B2HWC = np.random.default_rng(0).integers(100, 103, (2, 2, 48, 48, 3), np.uint8)
    x_B2HWC[1, 1, 9, 20:24] = 200
    noise, line = describe_pairs(x_B2HWC)
    assert (noise.any(), divmod(line.argmax(), 12)) == (False, (2, 5))
