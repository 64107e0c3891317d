"""A demo of an earlier release keeps its videos."""

from pathlib import Path

import pytest

from cocon.config import PROGRAM
from cocon.config.compat.releases import keep_release
from tests.config.written import load

TODAY = (PROGRAM / "config.yaml").read_text()
FORMER = {"shards": 4, "train_subjects": 8, "test_subjects": 4, "takes": 2, "frames": 40, "size": 160}


@pytest.fixture(autouse=True)
def with_an_older_demo(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    keep_release(Path("results/demo"), "0.10.0")


def demo(*texts: str) -> dict[str, int]:
    return load(*texts).datasets["demo"].model_dump(include=set(FORMER))


def test_only_a_new_demo_is_smaller() -> None:
    assert demo(TODAY) == FORMER
    assert demo(TODAY, "results: new")["frames"] == 24


def test_a_demo_of_three_test_persons_keeps_them() -> None:
    keep_release(Path("later/demo"), "0.14.0")
    kept = {"shards": 2, "train_subjects": 6, "test_subjects": 3, "takes": 2, "frames": 24, "size": 128}
    assert demo(TODAY, "results: later") == kept


def test_the_users_values_stay_also_where_they_equal_todays() -> None:
    assert demo(TODAY, "datasets: {demo: {frames: 24}}") == FORMER | {"frames": 24}
    assert demo(TODAY.replace("frames: 24 ", "frames: 30 ")) == FORMER | {"frames": 30}


def test_a_data_set_that_reads_its_shards_still_fits() -> None:
    other = "datasets: {other: {kind: demo, recipe: demo, shards: 4, frames: 40, shards_of: demo}}"
    assert demo(TODAY, other) == FORMER
