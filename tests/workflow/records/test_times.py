"""A result is compared with its record, and counts with the time at which its content was made."""

import itertools
import os
import shutil
from pathlib import Path

import pytest

from cocon.workflow.jobs import Job
from cocon.workflow.records.store import Records, write_record
from cocon.workflow.records.times import ResultTimes, State
from tests.workflow.conftest import LONG_AGO

ROOT = Path("results")
TABLE = "results/mine/manifest.csv"
SUMMARY = "results/mine/summary.csv"
MODEL = "results/mine/model"


def make(path: str, ended: int, text: str = "first") -> None:
    """Do what a job does."""
    write_record(Records(ROOT).path(path.removeprefix("results/")), {"at": ended, "files": [path]})
    if path != MODEL:
        Path(path).write_text(f"{text}\n")
        return
    Path(path).mkdir(exist_ok=True)
    for name in ("model.json", "README.md", "rgb.onnx", ".snakemake_timestamp"):
        Path(path, name).write_text(f'"{text}"')


def run(
    outputs: tuple[str, ...] = (),
    inputs: tuple[str, ...] = (),
    text: str = "first",
    *,
    is_repair: bool = False,
) -> None:
    times = ResultTimes(ROOT)
    times.load("mine")
    times.save(["mine"])
    times.will_be_replaced(outputs)
    for output in outputs:
        make(output, LONG_AGO + 100, text)
    times.accept_edits(inputs)
    times.read_new_records()
    times.note_job(outputs, inputs, is_repair=is_repair)
    times.save(["mine"])


def state_of(path: str) -> State | None:
    return ResultTimes(ROOT).state_of(path)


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
    os.utime("disk/other/mine/summary.csv", (1, 1))
    assert not is_outdated("disk/other")


def test_an_edit_is_newer_whatever_its_time_until_a_job_has_used_it() -> None:
    run()
    Path(TABLE).write_text("edited\n")
    os.utime(TABLE, (1, 1))
    assert is_outdated()
    run((SUMMARY,), inputs=(TABLE,))
    Path(TABLE).touch()
    assert not is_outdated()
    Path(TABLE).write_text("first\n")
    assert is_outdated(), "the summary is that of the edit"


def test_a_file_that_was_half_copied_during_a_run_is_the_same_once_it_is_whole() -> None:
    run()
    Path(TABLE).write_text("fir")
    run()
    Path(TABLE).write_text("first\n")
    assert not is_outdated()


def test_a_job_that_has_run_again_is_newer_than_a_clock_that_was_ahead() -> None:
    make(SUMMARY, 2**32)
    run()
    run((TABLE,))
    assert is_outdated()


def test_a_training_is_no_older_than_an_input_of_the_same_run() -> None:
    """`--touch` gives a folder no new time, and the clocks of nodes differ."""
    run()
    times = ResultTimes(ROOT)
    times.load("mine")
    times.will_be_replaced([TABLE, SUMMARY])
    os.utime(TABLE, (2**32, 2**32))
    times.note_job([TABLE], [])
    times.note_job([SUMMARY], [TABLE], is_training=True)
    times.save(["mine"])
    assert not is_outdated()


def test_an_edit_of_what_no_run_has_noted_is_told_by_its_time() -> None:
    for record in ROOT.glob("mine/made/*.json"):
        os.utime(record, (LONG_AGO, LONG_AGO))
    os.utime(SUMMARY, (LONG_AGO + 10, LONG_AGO + 10))
    assert is_outdated()


@pytest.mark.parametrize(
    ("has_file", "has_record", "has_notes"), list(itertools.product([False, True], repeat=3))
)
def test_a_copy_that_stops_is_noticed_whatever_has_arrived(
    has_file: bool, has_record: bool, has_notes: bool
) -> None:
    make(MODEL, LONG_AGO)
    run()
    shutil.copytree("results/mine", "older")
    run((MODEL,), text="second")
    if not has_file:
        shutil.copytree("older/model", MODEL, dirs_exist_ok=True)
    if not has_record:
        shutil.copy2("older/made/model.json", "results/mine/made")
    if not has_notes:
        shutil.copy2("older/result_times.json", "results/mine")
    assert state_of(MODEL) is (State.INTACT if has_file == has_record else State.FOREIGN)


def test_a_former_table_is_no_edit_even_without_the_notes() -> None:
    run((TABLE,), text="second")
    Path(TABLE).write_text("first\n")
    Path("results/mine/result_times.json").unlink()
    assert state_of(TABLE) is State.FOREIGN


def test_a_result_that_arrives_before_its_input_is_from_another_run() -> None:
    run()
    shutil.copytree("results/mine", "older")
    run((TABLE,), text="second")
    run((SUMMARY,), (TABLE,), text="second")
    for name in ("manifest.csv", "made/manifest.csv.json"):
        shutil.copy2(f"older/{name}", f"results/mine/{name}")
    assert (state_of(TABLE), state_of(SUMMARY)) == (State.INTACT, State.FOREIGN)


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"rgb.onnx": None}, State.INCOMPLETE),
        ({"model.json": '"fir'}, State.INCOMPLETE),
        ({"model.json": '"mine"'}, State.EDITED),
        ({"README.md": "mine"}, State.EDITED),
        ({"notes.txt": "mine"}, State.INTACT),
        ({"rgb.onnx": "saved by the user", ".snakemake_timestamp": None}, State.EDITED),
    ],
)
def test_each_file_of_a_folder_counts(files: dict[str, str | None], expected: State) -> None:
    run((MODEL,))
    for name, text in files.items():
        Path(MODEL, name).unlink(missing_ok=True)
        if text:
            Path(MODEL, name).write_text(text)
    assert state_of(MODEL) is expected


@pytest.mark.parametrize(
    ("end", "expected"), [("b", State.INCOMPLETE), ("b,tra", State.INCOMPLETE), ("b,test", State.EDITED)]
)
def test_a_table_without_its_last_newline_may_be_an_edit(end: str, expected: State) -> None:
    run()
    Path(TABLE).write_text(f"id,split\na,train\n{end}")
    assert state_of(TABLE) is expected


@pytest.mark.parametrize("text", ["first", "second"])
def test_a_rebuilt_result_is_newer_only_if_it_differs(text: str) -> None:
    run()
    Path(TABLE).unlink()
    run((TABLE,), text=text, is_repair=True)
    assert is_outdated() == (text == "second")


@pytest.mark.parametrize("renewed", ["mine/mask", "mine/pose"])
def test_a_job_is_of_the_last_run_that_has_made_one_of_its_results(tmp_path: Path, renewed: str) -> None:
    results = ("mine/mask", "mine/pose")
    last = "2027-01-02_090000_0000"
    for result in results:
        name = last if result == renewed else "2027-01-01_170000_ffff"
        write_record(Records(tmp_path).path(result), {"run": name})
    assert Records(tmp_path).run(Job(results, {}, {})) == last
