"""``cocon status`` on journals that are written by hand, with a clock that is set."""

import json
import os
import platform
from dataclasses import asdict
from datetime import datetime
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.cli import main
from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, write_result
from cocon.files import write_json, write_text
from cocon.machine.slurm_queue import JobState
from cocon.workflow.watch.journal import FOLDER, Entry, State, read_runs
from cocon.workflow.watch.status import status_of
from cocon.workflow.watch.submissions import Submission, note_of
from tests.machine.test_slurm import pretend

NOW = 1_000_000.0
EPOCH = "stage1 rgb: epoch 10/100, loss 1.2, data 9.0 s, compute 27.0 s, 250.0 clips/s\n"
POSITION = {"unit": "epoch", "done": 10, "total": 100, "seconds": 36, "at": NOW - 6}
POSITION |= {"clips_per_second": 250, "waiting": 0.25}


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("time.time", lambda: NOW)


def file(name: str, text: str, age: float = 0) -> str:
    write_text(Path(name), text)
    os.utime(name, (NOW - age, NOW - age))
    return name


def journal(jobs: list[Entry], *events: dict[str, Any], name: str = "1", age: float = 0, **plan: Any) -> None:
    first = {
        "event": "plan",
        "at": NOW - 3600,
        "command": "snakemake eval_mine",
        "host": "login",
        "process": 1,
        "is_cluster": False,
        "awaits_download": False,
        "jobs": dict(enumerate(map(asdict, jobs))),
        "gates": {},
    }
    lines = [json.dumps(event) for event in (first | plan, *events)]
    file(f"{FOLDER}/{name}.jsonl", "\n".join([*lines, '{"event": "fin']), age)


def start(job: int, log: str, age: float = 400) -> dict[str, Any]:
    return {"event": "start", "at": NOW - age, "job": job, "title": f"Job {job}", "log": log}


def waiting(rule: str, kind: str = "", **fields: Any) -> Entry:
    return Entry(rule, "mine", kind, State.WAITING, **fields)


def done(rule: str, kind: str = "", **fields: Any) -> Entry:
    return Entry(rule, "mine", kind, State.DONE, **fields)


def status() -> dict[str, Any]:
    return status_of(read_runs()[0])


def printed(capsys: pytest.CaptureFixture[str]) -> str:
    assert main(["status"]) == 0
    return " ".join(capsys.readouterr().out.split())


def test_a_training_has_its_epoch_its_speed_and_its_time(capsys: pytest.CaptureFixture[str]) -> None:
    jobs = [done("extract"), waiting("pretrain_stage1", "rgb"), waiting("pretrain_stage2")]
    file("a.log.position", json.dumps(POSITION))
    journal(jobs, start(1, "a.log"))
    assert status()["running"][0]["seconds_left"] == 90 * 36 - 6
    said = printed(capsys)
    assert "views done 1/1 stage 1 1 running 0/1 54 min stage 2 waiting 0/1 ?" in said
    assert "epoch 10/100, 250.0 clips/s, waits for data 25 % of the time, about 54 min left" in said
    assert "More than 54 min left; no speed has been measured yet for: stage 2." in said


def test_waiting_jobs_take_as_long_as_the_most_alike_and_share_the_machine() -> None:
    finished = [
        done("finetune", view, benchmark=file(f"{view}.tsv", f"s\th:m:s\n{seconds}\t0\n"))
        for view, seconds in (("rgb", 900), ("mask", 100))
    ]
    rest = [waiting("finetune", view, share=0.5) for view in ("rgb", "rgb", "rgb", "mask", "pose")]
    journal([*finished, *rest])
    assert status()["seconds_left"] == (3 * 900 + 100 + 500) / 2
    journal([*finished, rest[0], rest[3]])
    assert status()["seconds_left"] == 900, "no stage is shorter than its longest job"


def test_a_stage_that_has_not_begun_takes_what_the_smoke_test_says() -> None:
    row = {"jobs": 4, "longest_job": 1.5, "core_hours": 0, "gpu_hours": 6}
    write_json(Path("trial.json"), {"cores": 8, "gpus": 1, "stages": {"finetune": row}})
    journal([done("trial", result="trial.json"), waiting("finetune"), waiting("finetune")])
    assert (status()["seconds_left"], status()["not_measured"]) == (3 * 3600, [])


def submitted(number: str, state: str = "PENDING", name: str = "run") -> list[dict[str, Any]]:
    """The events by which job 0 goes to a cluster."""
    known = JobState(state, submitted=NOW - 400)
    attempt = Submission(number, name, [""], "", ["a.out"], [], "", NOW - 400 + int(number), known)
    submission = {"event": "submission", "job": 0, "attempt": vars(attempt)}
    return [start(0, "a.log") | {"is_for_cluster": True}, submission]


def row_of_squeue(state: str, reason: str = "None", node: str = "gpu3") -> str:
    times = (datetime.fromtimestamp(NOW - age).isoformat() for age in (400, 72, 0))
    return f"echo '7|{state}|{reason}|{node}|gpu|{'|'.join(times)}'"


@pytest.mark.parametrize("age", [0, 999], ids=["alive", "killed"])
@pytest.mark.parametrize(
    ("squeue", "stage", "words"),
    [
        (
            ("PENDING", "BeginTime", ""),
            "1 queued",
            "attempt 1: PENDING (BeginTime) for 6 min 40 s",
        ),
        (("RUNNING",), "1 running", "job 7, attempt 1: RUNNING on gpu3 for 1 min 12 s, epoch 10/100"),
        (("TIMEOUT",), "1 failed", "It has reached its time limit"),
        (("CANCELLED",), "1 failed", "It was cancelled"),
        (("CANCELLED", "PartitionDown", ""), "1 failed", "CANCELLED (It was cancelled"),
        (("COMPLETED",), "done", "1/1"),
    ],
)
def test_a_submitted_job_has_the_state_that_slurm_has_now(
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    age: int,
    squeue: tuple[str, ...],
    stage: str,
    words: str,
) -> None:
    file("a.log.position", json.dumps(POSITION))
    journal([waiting("finetune")], *submitted("7", "RUNNING"), is_cluster=True, age=age)
    pretend(Path.cwd(), monkeypatch, squeue=row_of_squeue(*squeue))
    said = printed(capsys)
    assert f"fine-tuning {stage}" in said
    assert words in said
    assert "lack of memory" not in said
    assert ("clips/s" in said) == (stage == "1 running")


def test_a_job_waits_until_it_is_submitted_and_keeps_its_state_while_slurm_is_silent(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(Path.cwd(), monkeypatch, squeue="exit 1")
    journal([waiting("finetune")], submitted("7")[0], is_cluster=True)
    assert "fine-tuning waiting" in printed(capsys)
    failure = {"event": "failure", "at": NOW, "job": 0, "last_words": []}
    journal(
        [waiting("finetune")], *submitted("6", "OUT_OF_MEMORY"), failure, *submitted("7"), is_cluster=True
    )
    said = printed(capsys)
    assert "FAILED, and is tried again: Job 0 job 7, attempt 2: PENDING (It has run out of memory.)" in said


@pytest.mark.parametrize(
    ("name", "note", "stage"),
    [
        ("", "", "1 queued"),
        ("", "RUNNING", "1 running"),
        ("", "FAILED", "1 failed"),
        ("", "COMPLETED", "done"),
        ("forgotten by SLURM", "RUNNING", "1 failed"),
        ("forgotten by SLURM", "COMPLETED", "done"),
    ],
)
def test_a_job_that_slurm_does_not_list_has_the_state_of_its_note(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, name: str, note: str, stage: str
) -> None:
    pretend(Path.cwd(), monkeypatch, squeue="true")
    journal([waiting("finetune")], *submitted("7", name=name), is_cluster=True, age=999)
    if note:
        write_json(note_of("a.out"), {"name": note, "node": "gpu3", "started": NOW - 72})
    assert f"fine-tuning {stage}" in printed(capsys)


def test_a_new_plan_keeps_what_is_known_of_unfinished_jobs() -> None:
    jobs = dict(enumerate(map(asdict, [waiting("extract"), done("get")])))
    replanned = {"event": "plan", "jobs": jobs, "gates": {}, "awaits_download": False}
    journal([waiting("extract"), waiting("get")], *submitted("7"), start(1, "b.log"), replanned)
    assert [stage["state"] for stage in status()["stages"]] == ["done", "queued"]


def test_a_killed_run_is_shown_until_another_has_taken_over_its_jobs(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(Path.cwd(), monkeypatch, squeue=row_of_squeue("RUNNING"))
    journal([waiting("finetune")], *submitted("7"), is_cluster=True, age=999)
    journal([waiting("extract")], name="2")
    assert "Its jobs on the cluster go on" in printed(capsys)
    journal([waiting("finetune")], *submitted("7"), name="2", is_cluster=True)
    assert "killed" not in printed(capsys)


def test_a_killed_run_whose_jobs_have_finished_has_nothing_to_continue(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(Path.cwd(), monkeypatch, squeue=row_of_squeue("COMPLETED"))
    journal([waiting("finetune")], *submitted("7"), is_cluster=True, age=999)
    assert "but its jobs have finished" in printed(capsys)


@pytest.mark.parametrize(
    ("keys", "state"),
    [
        ({"age": 100}, "running"),
        ({"age": 200}, "killed"),
        ({"host": platform.node(), "process": os.getpid()}, "running"),
        ({"host": platform.node(), "process": 2**22 + 1}, "killed"),
    ],
    ids=["alive elsewhere", "silent elsewhere", "alive here", "gone here"],
)
def test_a_run_without_an_end_lives_while_it_gives_signs(keys: dict[str, Any], state: str) -> None:
    journal([waiting("finetune")], start(0, "a.log"), **keys)
    assert status()["state"] == state
    assert status()["stages"][0]["state"] == ("running" if state == "running" else "stopped")


@pytest.mark.parametrize(("words", "is_guessed"), [(["error: the disk is full"], False), ([EPOCH], True)])
def test_a_failed_job_has_its_last_words(
    capsys: pytest.CaptureFixture[str], words: list[str], is_guessed: bool
) -> None:
    events = [start(0, "a.log"), {"event": "failure", "at": NOW, "job": 0, "last_words": words}]
    journal([waiting("finetune")], *events, {"event": "end", "at": NOW - 1800, "state": "failed"})
    said = printed(capsys)
    assert "It has failed, after 30 min" in said
    assert f"FAILED: Job 0 {words[0].strip()}" in said
    assert said.endswith("log: a.log")
    assert ("may have been killed" in said) == is_guessed
    journal([waiting("finetune")], *events, start(0, "a.log"))
    assert "FAILED, and is tried again: Job 0" in printed(capsys)
    journal([waiting("finetune")], *events, start(0, "a.log"), {"event": "finish", "job": 0})
    assert "FAILED" not in printed(capsys)


def test_all_living_runs_are_shown_or_else_the_newest(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["status"]) == 2
    assert "no record of a run" in capsys.readouterr().err
    for ages, shown in (((0, 0, 999), ["2", "1"]), ((999, 999, 999), ["3"])):
        for name, age in zip("123", ages, strict=True):
            journal([waiting("finetune")], name=name, age=age, command=name)
        assert main(["status", "--json"]) == 0
        assert [run["command"] for run in json.loads(capsys.readouterr().out)] == shown


def metrics(split: str) -> Entry:
    """A finished evaluation of four videos, of which the first two are right."""
    task = Task("mine", "cocon", "rgb", "linear", split)
    answers = np.eye(2, dtype=np.float32)[[0, 1, 1, 0]]
    scores = ClassScores(task, list("abcd"), ("x", "y"), np.array([0, 1, 0, 1]), answers, 4, 0.5)
    write_result(scores, Path(f"{split}.json"), groups={})
    return done("evaluate_features", result=f"{split}.json")


def test_the_results_so_far_count_nothing_that_was_seen(capsys: pytest.CaptureFixture[str]) -> None:
    write_manifest(Path("manifest.csv"), [Video(name, Path(name), "x", "", {"1": "test"}) for name in "abcd"])
    jobs = [metrics("1"), metrics("2"), waiting("evaluate_finetuned"), waiting("summary")]
    stored = Path("1.json").read_bytes()
    journal(jobs, gates={"mine": {"leave_out": {"1": "1"}, "manifest": "manifest.csv"}})
    said = printed(capsys)
    assert "INCOMPLETE results of mine: 2 of 3 figures. These are of split 1 and seed 0." in said
    assert [row["top1"] for row in status()["results"][0]["rows"]] == pytest.approx([1 / 3, 1 / 2])
    assert Path("1.json").read_bytes() == stored
    journal(jobs, gates={"mine": {"seen": {"2": [4, 4]}}})
    assert [row["split"] for row in status()["results"][0]["rows"]] == ["1"]
