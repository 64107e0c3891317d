import numpy as np
import pytest

from cocon.timelines.classifier.boundaries import refined
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.classifier.targets import boundary_targets
from cocon.timelines.classifier.tuning import decoding_of
from tests.timelines.classifier.made_up import annotated, during

TIMES_T = np.arange(150) / 5


def with_boundaries(
    true: list[tuple[float, float]], scored: list[tuple[float, float]], height: float = 1
) -> Curve:
    data = annotated({"x": [(*span, "a") for span in true]}, 30)
    boundaries_T21 = height * boundary_targets(data, TIMES_T)[..., None]
    return Curve.of(
        [TrackScores(0, 30, TIMES_T, 1.0 * during(30, *scored)[:, None], None, boundaries_T21)], 0
    )


@pytest.mark.parametrize(
    ("height", "expected"), [(1, [(5.05, 11), (12, 18.1)]), (0.01, [(3.9, 10.5), (12.3, 18.9)])]
)
def test_boundaries_move_to_their_own_peaks_unless_these_are_faint(height: float, expected: list) -> None:
    decoding = decoding_of(annotated({"x": [(5, 11, "a"), (12, 18, "a")]}, 30))
    curve = with_boundaries([(5.05, 11), (12, 18.1)], [(4, 10.6), (12.4, 19)], height)
    assert decoding.events(curve)[0] == pytest.approx(np.array(expected), abs=0.03)


def test_no_event_becomes_shorter_than_the_user_allows() -> None:
    borders_R = refined(np.array([0.0, 4, 8, 30]), [None, 0, None], with_boundaries([(5, 6)], []), 1.6, 2.5)
    assert borders_R == pytest.approx([0, 5, 7.5, 30], abs=0.03)


def test_points_and_the_ends_of_a_recording_are_no_boundaries() -> None:
    data = annotated({"x": [(0, 4, "a"), (9, 9, "b"), (20, 30, "a")]}, 30)
    peaks = [TIMES_T[p_T > 0.99].tolist() for p_T in boundary_targets(data, TIMES_T).T]
    assert peaks == [[20], [], [4], []]
