from pathlib import Path

import numpy as np
import pytest
from sklearn.metrics import cohen_kappa_score

from cocon.config.schema import FolderDataset
from cocon.timelines.evaluation.agreement import agreement_of
from cocon.timelines.evaluation.summary import agreement_table
from tests.video_files import moving, write


@pytest.fixture
def compared(tmp_path: Path):
    """The agreement of some observers' rows of a recording of 100 s."""
    write(tmp_path / "a.mp4", moving(100, 16, 16), times=range(0, 100_000, 1000))

    def agreement(unmarked="auto", **rows):
        lines = [f"a.mp4,{row},{name}" for name, own in rows.items() for row in own]
        (table := tmp_path / "t.csv").write_text("\n".join(["video,start,end,label,Rater ID", *lines]))
        keys = {"videos": tmp_path, "table": table, "untrimmed": True, "unmarked": unmarked}
        return agreement_of(FolderDataset(kind="folder", recipe="", shards=1, **keys), 0.1)

    return agreement


def test_the_second_observer_is_scored_as_a_model(compared):
    agreement = compared(
        Ann=["10,20,groom", "80,90,groom", "30,30,peck", "40,40,peck"],
        Bo=["12,22,Groom", "50,55,Groom", "88,90,Groom", "30.3,30.3,peck"],
    )
    frames_N = np.arange(990) // 10
    ann_N, bo_N = np.isin(frames_N, np.r_[10:20, 80:90]), np.isin(frames_N, np.r_[12:22, 50:55, 88:90])
    assert (agreement.references, agreement.observers, agreement.recordings) == (("Ann",), ("Bo",), 1)
    assert agreement.kappa == (pytest.approx(cohen_kappa_score(ann_N, bo_N), abs=0.005), None)
    assert agreement.figures.frame_accuracy == pytest.approx(0.83, abs=0.005)
    assert agreement.figures.f1 == pytest.approx((6 / 8, 4 / 8, 4 / 8))
    assert agreement_table(agreement)[2] == ["peck", "2", "1", "-", "0.30 s", "0.67"]


@pytest.mark.parametrize("unmarked", ["auto", "background"])
def test_only_the_time_that_both_have_watched_counts(compared, unmarked):
    rows = [f"{start},{start + 1},rear" for start in range(1, 98, 3)]
    figures = compared(unmarked, Bo=rows[:10], Ann=rows).figures
    assert (figures.seconds, *figures.f1) == pytest.approx((29, 1, 1, 1))


def test_a_third_observer_is_compared_with_the_first(compared):
    agreement = compared(Ann=["10,20,rear"], Bo=["10,20,rear"], Cy=["19,30,rear"])
    assert (agreement.observers, agreement.recordings, agreement.figures.f1[-1]) == (("Bo", "Cy"), 1, 0.5)


def test_divided_work_has_no_agreement(compared):
    assert compared(Ann=["10,20,rear"], Bo=["10,20,groom"]) is None
