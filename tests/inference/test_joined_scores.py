"""``cocon predict`` on several files of scores, and what the terminal shows of many videos."""

import sys
import tracemalloc
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import Results
from cocon.inference.timeline import WindowScores
from tests.inference.project import cocon
from tests.tables import read_csv


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def timeline(name: str, walking: int, seconds: int = 10, **fields: object) -> Result:
    """A recording that shows walking for some seconds, and rest afterwards."""
    times_T2 = np.column_stack([np.arange(seconds), np.arange(seconds) + 1.0])
    p_TC = np.eye(2, dtype=np.float32)[(np.arange(seconds) >= walking).astype(int)]
    scores = WindowScores(
        ("walk", "rest"), times_T2, p_TC, times_T2, np.zeros((0, seconds, 2), np.float32), 0.5
    )
    return replace(Result(name, Path(name), over_time=scores, model_fingerprint="first"), **fields)


def saved(name: str, *results: Result) -> str:
    Results(results, timeline=results[0].over_time is not None).save(name)
    return name


def test_the_files_of_several_jobs_give_the_table_of_one() -> None:
    results = [
        timeline("a", 4),
        timeline("b", 6, cells={"animal": "m2"}),
        Result("c", Path("c"), "it is empty"),
    ]
    files = [saved("1.npz", results[0]), saved("2.npz", *results[1:])]
    outputs = "--timeline --summary summary.csv --output rows.csv --output joined.npz"
    assert cocon("predict", *files, *outputs.split()) == 3
    assert [(row["video"], row["animal"]) for row in read_csv(Path("summary.csv"))[::2]] == [
        ("a", ""),
        ("b", "m2"),
    ]
    whole = Results.load(saved("whole.npz", *results))
    whole.save("whole.csv")
    assert Path("rows.csv").read_bytes() == Path("whole.csv").read_bytes()
    assert Results.load("joined.npz").rows() == whole.rows()


def with_other_classes(result: Result) -> Result:
    return replace(result.renamed({"walk": "run", "rest": "rest"}), model_fingerprint="")


@pytest.mark.parametrize(
    ("second", "sentence"),
    [
        (timeline("b", 4, model_fingerprint="second"), "1.npz and 2.npz have the scores of different models"),
        (with_other_classes(timeline("b", 4)), "1.npz and 2.npz have the scores of different models"),
        (timeline("./a", 4), "the video './a' is in 1.npz and in 2.npz"),
        (timeline("a", 4, path=Path("monday/a")), "both have a video 'a', of different folders"),
        (Result("b", Path("b"), scores={"walk": 1.0}), "2.npz has the scores of whole videos"),
    ],
)
def test_files_that_do_not_belong_together_are_refused(
    second: Result, sentence: str, capfd: pytest.CaptureFixture[str]
) -> None:
    files = [saved("1.npz", timeline("a", 4)), saved("2.npz", second)]
    assert cocon("predict", *files, "--timeline", "--summary", "summary.csv") == 2
    assert sentence in capfd.readouterr().err
    assert not Path("summary.csv").exists()


def test_a_file_that_names_no_model_is_joined_with_a_warning(capfd: pytest.CaptureFixture[str]) -> None:
    files = [saved("1.npz", timeline("a", 4)), saved("2.npz", timeline("b", 4, model_fingerprint=""))]
    assert cocon("predict", *files, "--timeline", "--summary", "summary.csv") == 0
    assert "'2.npz' do not say which model has scored them" in capfd.readouterr().err


def test_the_terminal_gets_the_totals_of_many_timelines(capfd: pytest.CaptureFixture[str]) -> None:
    results = [timeline(f"{day}", 4 * (day % 2), reason=f"it ends after {day} s") for day in range(100)]
    assert cocon("predict", saved("all.npz", *results), "--timeline", "--output", "rows.csv") == 0
    out, err = capfd.readouterr()
    assert [line.split() for line in out.splitlines()] == [
        ["label", "videos", "count", "total_duration", "mean_duration", "share"],
        ["rest", "100", "100", "800.000", "8.000", "0.8000"],
        ["walk", "50", "50", "200.000", "4.000", "0.2000"],
    ]
    assert err.count("warning: ") == 11
    assert "and 90 more of single videos" in err


@pytest.mark.parametrize(("is_terminal", "lines"), [(True, 5), (False, 1 + 2 * 30)])
def test_a_program_still_reads_the_rows_beside_a_summary(
    is_terminal: bool, lines: int, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    file = saved("all.npz", *(timeline(f"{day}", 4) for day in range(30)))
    assert cocon("predict", file, "--timeline", "--summary", "summary.csv") == 0
    assert len(capsys.readouterr().out.splitlines()) == lines


def test_the_totals_of_many_labels_leave_the_standard_output_empty(capfd: pytest.CaptureFixture[str]) -> None:
    scores = [{"walk": 0.9, "rest": 0.1}] * 30 + [{"walk": 0.4, "rest": 0.6}] * 10
    results = [Result(f"{number}", Path(), scores=p) for number, p in enumerate(scores)]
    assert cocon("predict", saved("all.npz", *results), "--threshold", 0.7, "--output", "rows.csv") == 0
    out, err = capfd.readouterr()
    assert out == ""
    assert [line.rsplit(None, 2) for line in err.splitlines()[-2:]] == [
        ["walk", "30", "0.7500"],
        ["none of the classes", "10", "0.2500"],
    ]


@pytest.mark.thorough
def test_tables_are_written_without_holding_all_timelines() -> None:
    files = [saved(f"{day}.npz", timeline(f"{day}", 400, seconds=2000)) for day in range(40)]

    def peak_bytes(count: int) -> int:
        tracemalloc.start()
        assert cocon("predict", *files[:count], "--timeline", "--output", "a.csv", "--summary", "b.csv") == 0
        _, peak = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        return peak

    peak_bytes(1)  # the imports
    assert peak_bytes(40) < 1.5 * peak_bytes(4)
