import numpy as np
from hypothesis import given, settings
from hypothesis import strategies as st

from cocon.timelines.classifier.intervals import best_overlaps, covered, holding, merged

SECONDS = np.arange(60) + 0.5
intervals = st.lists(st.tuples(st.integers(0, 45), st.integers(1, 12)), max_size=8).map(
    lambda pairs: np.reshape([(start, start + length) for start, length in pairs], (-1, 2)).astype(float)
)


def shown(intervals_E2: np.ndarray) -> np.ndarray:
    return ((intervals_E2[:, :1] < SECONDS) & (intervals_E2[:, 1:] > SECONDS)).reshape(-1, 60)


@settings(max_examples=100)
@given(intervals, intervals)
def test_against_counting_seconds(first: np.ndarray, second: np.ndarray) -> None:
    one, other = merged(first), merged(second)
    assert np.array_equal(holding(one, SECONDS) >= 0, shown(first).any(0))
    assert (one[1:, 0] > one[:-1, 1]).all()
    assert np.array_equal(covered(one, second), (shown(second) & shown(first).any(0)).sum(1))
    iou_FE = (shown(other)[:, None] & shown(one)).sum(2) / (shown(other)[:, None] | shown(one)).sum(2)
    assert np.allclose(best_overlaps(one, other)[1], iou_FE.max(1, initial=0))
