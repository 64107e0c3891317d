import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
import torch

from benchmarks import gpu_report
from benchmarks.on_gpu import part, steps, tvl1
from benchmarks.on_gpu.rows import Measurement, Skipped, Task, figures, line, measured
from cocon.config.schema import Tvl1PresetParameters
from cocon.machine.gpu.choice import Survey
from view_extractors.flow.tvl1 import batched
from view_extractors.flow.tvl1.on_gpu import Tvl1OnGpu
from view_extractors.flow.tvl1.scheme import scheme_of

SCHEME = scheme_of(Tvl1PresetParameters(scales=2, warps=2, iterations=5))


def test_without_a_gpu_it_says_so_and_writes_nothing(monkeypatch, capsys, tmp_path):
    monkeypatch.setattr(gpu_report, "find_gpus", Survey)
    monkeypatch.setattr("sys.argv", ["gpu_report", "--output", str(tmp_path / "report.txt")])
    assert gpu_report.main() == 1
    assert "there is no CUDA device" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def pictures(count: int) -> tvl1.Pictures:
    return [picture[:40, :60] for picture in tvl1.rendered(count)]


@pytest.mark.thorough
def test_the_same_flow_agrees_and_another_does_not():
    right = Tvl1OnGpu(SCHEME, torch.device("cpu"), batched.refine)
    row = tvl1.compared(pictures(3), SCHEME, right)
    assert row["agrees"] is True
    assert row["bytes"] == 0

    def wrong(level, flow, dual, scheme, number):
        flow, dual = batched.refine(level, flow, dual, scheme, number)
        return flow + 0.2, dual

    row = tvl1.compared(pictures(3), SCHEME, Tvl1OnGpu(SCHEME, torch.device("cpu"), wrong))
    assert row["agrees"] is False
    assert row["bytes"] > 0.1


def test_rates_are_of_all_pairs(monkeypatch):
    class Instant:
        def stored(self, pictures, size, bound):
            calls.append(len(pictures))
            clock[0] += 0.5

    calls: list[int] = []
    clock = [0.0]
    monkeypatch.setattr(tvl1.time, "perf_counter", lambda: clock[0])
    rate = tvl1.pairs_per_second([np.zeros((4, 4), np.uint8)] * 9, Instant(), 5, seconds=3)
    assert rate == pytest.approx(4 / 0.5)
    assert set(calls) == {5}


def task(seconds: float = 600) -> Task:
    return Task("cpu", quick=True, end=time.time() + seconds, peaks={})


@pytest.mark.thorough
def test_a_part_runs_in_a_process_and_its_failure_is_a_row(monkeypatch):
    rows = dict(part.in_a_process("card", task()))
    assert list(rows) == ["card bf16", "card fp16", "card tf32", "card fp32", "card copy", "card upload"]
    assert rows["card fp32"]["rate"] > 0
    failure = dict(part.in_a_process("no_part", task()))["no_part"]["failed"]
    assert failure.startswith("exit status 1: ModuleNotFoundError")


@pytest.mark.thorough
def test_two_processes_exchange_a_gradient():
    row = dict(part.in_a_process("exchange", task()))["exchange between cards"]
    assert (row["agrees"], row["cards"], row["unit"]) == (True, 2, "ms")


def test_a_failed_fine_tuning_keeps_no_other_waiting(monkeypatch, tmp_path):
    def finetuning(task, folder, view, workers, start):
        if view == "pose":
            raise torch.OutOfMemoryError
        start()

    monkeypatch.setattr(steps, "finetuning", finetuning)
    monkeypatch.setattr(steps, "ProcessPoolExecutor", lambda count, context: ThreadPoolExecutor(count))
    with pytest.raises(torch.OutOfMemoryError):
        steps.together(task(seconds=1e5), tmp_path)


def test_the_report_goes_on_after_a_part_that_raises(monkeypatch, tmp_path):
    def fails(task):
        yield "begun"
        raise OSError("no room")

    def works(task):
        yield "last", {"rate": 1.0, "unit": "s"}

    monkeypatch.setattr(gpu_report, "SECTIONS", {"run": (fails, 0.5), "tests": (works, 1.0)})
    monkeypatch.setattr(gpu_report, "find_gpus", Mock())
    monkeypatch.setattr(gpu_report, "put_commands_on_path", Mock())
    monkeypatch.setattr("os.sched_setaffinity", Mock())
    monkeypatch.setattr("sys.argv", ["gpu_report", "--output", str(tmp_path / "report.txt")])
    assert gpu_report.main() == 1
    last_line = (tmp_path / "report.txt").read_text().splitlines()[-1]
    assert '"rest of run: failed": "OSError: no room", "last: s": 1.0' in last_line


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("/scratch/pytest-of-alice/pytest-0", "/scratch/pytest-of-<user>/pytest-0"),
        ("torchinductor_alice, by alice@lab7", "torchinductor_<user>, by <user>@<host>"),
        ("'/home/a.smith' and /home/a.smith/.cache", "'~' and ~/.cache"),
        ("malice in lab70", "malice in lab70"),
    ],
)
def test_the_file_names_neither_user_nor_machine(monkeypatch, text, expected):
    monkeypatch.setattr("getpass.getuser", lambda: "alice")
    monkeypatch.setattr("socket.gethostname", lambda: "lab7")
    monkeypatch.setattr(Path, "home", lambda: Path("/home/a.smith"))
    assert gpu_report.anonymous(text) == expected


def test_a_part_is_stopped_when_the_minutes_are_over():
    assert dict(part.in_a_process("tvl1", task(seconds=0))) == {"tvl1": {"skipped": "the minutes are over"}}


def test_a_fault_is_one_row():
    def fails():
        raise RuntimeError("of\nthe card")

    def skips():
        raise Skipped("not there")

    def measurements():
        yield Measurement("a", 1, fails)
        yield Measurement("b", 1, skips)
        yield Measurement("c", 1, lambda: {"rate": 3.0, "unit": "clips/s", "share": 0.5, "agrees": True})
        raise OSError("no room")

    rows = dict(measured(task(), "all", measurements()))
    assert rows["a"] == {"failed": "RuntimeError: of the card"}
    assert rows["b"] == {"skipped": "not there"}
    assert rows["all"] == {"failed": "OSError: no room"}
    assert line("c", rows["c"]).split() == ["c", "3.0", "clips/s", "50.0%", "yes"]
    assert figures({"c": rows["c"]}) == {"c: clips/s": 3.0, "c: share": 0.5, "c: agrees": True}
    late = Task("cpu", quick=False, end=time.time())
    assert dict(measured(late, "all", [Measurement("a", 1, fails)])) == {
        "a": {"skipped": "the minutes are over"}
    }
