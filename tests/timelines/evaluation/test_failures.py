import numpy as np
import pytest

from cocon.timelines.evaluation.failures import failures_of
from cocon.timelines.evaluation.prediction import nothing
from cocon.timelines.evaluation.result import measure
from tests.timelines.classifier.made_up import annotated


@pytest.mark.parametrize(
    ("counts", "seconds", "found_as", "cause"),
    [
        ((2, 2), 2, None, "too few events to learn from (4)"),
        ((12, 0), 2, None, "All its 12 events are in one group, 'x'"),
        ((6, 6), 0.05, None, "0.05 s long, shorter than 25 frames/s can show"),
        ((6, 6), 0.2, None, "too short for the time step of 0.2 s"),
        ((6, 6), 2, "walk", "confused with 'walk' (100 % of it"),
        ((6, 6), 1, "too often", "It has 24 false alarms"),
        ((6, 6), 2, "late", "not at the annotated times"),
        ((6, 6), 2, None, "12 of its 12 events are missed"),
    ],
)
def test_a_class_that_fails_says_why(
    counts: tuple[int, int], seconds: float, found_as: str | None, cause: str
) -> None:
    walks = [(at + 6, at + 9, "walk") for at in range(0, 120, 10)]
    own = [[(10 * n + 1, 10 * n + 1 + seconds, "rare") for n in range(count)] + walks for count in counts]
    data = annotated(dict(zip("xy", own, strict=True)), 120)
    rare_E2, walk_E2 = data.events
    found = {
        None: [rare_E2[:0], walk_E2],
        "walk": [rare_E2[:0], np.sort(np.r_[rare_E2, walk_E2], axis=0)],
        "too often": [np.sort(np.r_[rare_E2, rare_E2 + 1.5, rare_E2 + 3], axis=0), walk_E2],
        "late": [rare_E2 + 1.5, walk_E2],
    }[found_as]
    figures = measure(data, nothing(data)._replace(events=found), 0.04)
    (failure,) = failures_of(data, data, found, figures, {"x": "x", "y": "y"}, 0.04)
    assert (failure.label, [cause in each for each in failure.causes]) == ("rare", [True])
