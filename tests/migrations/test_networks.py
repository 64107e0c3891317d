"""A training goes on from a checkpoint whose description lacks the normalisation of its views."""

from pathlib import Path

import pytest

from cocon.training.network_file import normalisations
from cocon.training.state import RunState

RUN = {"run": {"stage": "stage1"}}
EDITED = {"normalisation": {"mask": {"mean": [0.5], "std": [1.0]}}}


@pytest.mark.parametrize(
    ("stored", "today", "is_continued"),
    [
        ({}, normalisations(["rgb", "flow", "mask", "pose", "side.video"]), True),
        (EDITED, EDITED, True),
        ({}, EDITED, False),
        (EDITED, normalisations(["mask"]), False),
    ],
)
def test_only_the_same_normalisation_is_continued(
    tmp_path: Path, stored: dict, today: dict, is_continued: bool
) -> None:
    RunState(tmp_path, RUN | stored).save({"epoch": 3}, 7)
    state = RunState(tmp_path, RUN | today)
    state.adopt()
    assert bool(state.newest()) == is_continued
