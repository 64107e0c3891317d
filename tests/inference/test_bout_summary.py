from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.inference.outputs.results import Results
from cocon.timelines.prediction.scores import Segment
from tests.inference.test_timeline import results_of
from tests.tables import read_csv


def timeline(*segments: tuple[float, float, str | None]) -> Results:
    return results_of(Path("v.mp4"), [Segment(*each, 1.0) for each in segments], begin=segments[0][0])


def test_a_bout_counts_once_and_a_pause_is_not_observed() -> None:
    """The trial begins at 100 s, and the camera pauses from 115 to 130 s."""
    results = timeline((100, 108, None), (108, 115, "a"), (110, 110, "b"), (130, 135, "a"), (135, 135, "b"))
    assert list(results.summary()[0].items()) == [
        *{"video": "v.mp4", "label": "a", "count": 2, "total_duration": 12, "mean_duration": 6}.items(),
        *{"latency": 8, "observed_duration": 20, "share": 0.6, "warnings": ""}.items(),
    ]
    rows = results.summary(10)
    assert [list(row.values())[2:-1] for row in rows[:4]] == [
        [1, 2, 7, 8, 10, 0.2, 0, 10],
        [0, 5, None, None, 5, 1, 10, 20],
        [0, 0, None, None, 0, None, 20, 30],
        [1, 5, 5, 30, 5, 1, 30, 35],
    ]
    assert [row["count"] for row in rows if row["label"] == "b"] == [0, 1, 0, 1]


@pytest.mark.parametrize("seconds", [0.1, 7, 60, 1e6])
def test_bins_add_up_to_the_whole(seconds: float) -> None:
    times = np.cumsum(np.random.default_rng(0).exponential(3, 61)).tolist()
    results = timeline(*zip(times[:-1], times[1:], ["a", None, "b"] * 20, strict=True))
    for whole in results.summary():
        rows = [row for row in results.summary(seconds) if row["label"] == whole["label"]]
        for column in ("count", "total_duration", "observed_duration"):
            assert sum(row[column] for row in rows) == pytest.approx(whole[column])


@pytest.mark.parametrize(("end", "ends"), [(120, [60, 120]), (120.04, [60, 120.04]), (121, [60, 120, 121])])
def test_a_few_frames_make_no_bin(end: float, ends: list[float]) -> None:
    assert [row["bin_end"] for row in timeline((0, end, "a")).summary(60) if row["label"] == "a"] == ends


def test_the_columns_of_a_table_stay_text_and_replace_none_of_ours(tmp_path: Path) -> None:
    (plain,) = timeline((0, 5, "a"))
    cells = {"Tier": "007", "count": "many", "table_count": "=1+1", "genotype": "+/-"}
    Results([plain, replace(plain, cells=cells)], True).save(tmp_path / "kept.npz")
    Results.load(tmp_path / "kept.npz").save_summary(tmp_path / "s.csv")
    without, with_cells = read_csv(tmp_path / "s.csv")[::3]
    assert list(with_cells)[8:] == ["Tier", "table_table_count", "table_count", "genotype", "warnings"]
    assert list(with_cells.values())[8:] == ["007", "many", "'=1+1", "+/-", ""]
    assert (with_cells["count"], without["Tier"]) == ("1", "")
