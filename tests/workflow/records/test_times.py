"""A result counts with the time at which its content was made."""

import os
import shutil
from pathlib import Path

import pytest

from cocon.workflow.records.store import Records, write_record
from cocon.workflow.records.times import ResultTimes
from tests.workflow.conftest import LONG_AGO

ROOT = Path("results")
TABLE = "results/mine/manifest.csv"
SUMMARY = "results/mine/summary.json"


def make(path: str, ended: int) -> None:
    """Do what a job does."""
    write_record(Records(ROOT).path(path.removeprefix("results/")), {"at": ended, "files": [path]})
    Path(path).write_text(path)


def run(outputs: tuple[str, ...] = (), inputs: tuple[str, ...] = ()) -> None:
    times = ResultTimes(ROOT)
    times.load("mine")
    times.save()
    times.will_be_replaced(outputs)
    for output in outputs:
        make(output, LONG_AGO + 100)
    times.note_finished_jobs(outputs, inputs)


def is_outdated(root: str = "results") -> bool:
    times = ResultTimes(Path(root))
    table, summary = (times.of(path.replace("results", root)) for path in (TABLE, SUMMARY))
    assert table
    assert summary
    return table > summary


@pytest.fixture(autouse=True)
def _after_a_run_that_has_noted_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    make(TABLE, LONG_AGO)
    make(SUMMARY, LONG_AGO + 10)


@pytest.mark.parametrize("is_noted", [True, False])
def test_a_copy_in_another_order_and_place_is_up_to_date(is_noted: bool) -> None:
    if is_noted:
        run()
    shutil.copytree("results", "disk/other", copy_function=shutil.copyfile)
    os.utime("disk/other/mine/summary.json", (1, 1))
    assert not is_outdated("disk/other")


def test_an_edit_is_newer_whatever_its_time_until_a_job_has_used_it() -> None:
    run()
    Path(TABLE).write_text("edited")
    os.utime(TABLE, (1, 1))
    assert is_outdated()
    run((SUMMARY,), inputs=(TABLE,))
    Path(TABLE).touch()
    assert not is_outdated()
    Path(TABLE).write_text(TABLE)
    assert is_outdated(), "the summary is that of the edit"


def test_a_file_that_was_half_copied_during_a_run_is_the_same_once_it_is_whole() -> None:
    run()
    Path(TABLE).write_text(TABLE[:5])
    run()
    Path(TABLE).write_text(TABLE)
    assert not is_outdated()


def test_a_job_that_has_run_again_is_newer_than_a_clock_that_was_ahead() -> None:
    make(SUMMARY, 2**32)
    run()
    run((TABLE,))
    assert is_outdated()


def test_an_edit_of_what_no_run_has_noted_is_told_by_its_time() -> None:
    for record in ROOT.glob("mine/made/*.json"):
        os.utime(record, (LONG_AGO, LONG_AGO))
    os.utime(SUMMARY, (LONG_AGO + 10, LONG_AGO + 10))
    assert is_outdated()
