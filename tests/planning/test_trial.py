"""The speeds of a trial replace the typical ones."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.load import load_settings
from cocon.config.schema import Config
from cocon.files import write_json
from cocon.planning.costs import Measured
from cocon.planning.trial import add_stored_speeds, summarise, summary_lines
from cocon.workflow.checks.trial import settings_for_estimate

FRAME = {"decode": 0.001, "inference": 0.036, "write": 0.002, "bytes": 100, "on_gpu": True}


@pytest.fixture(autouse=True)
def nothing_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    """A step encodes every clip twice, and so has the cost of four passes."""
    monkeypatch.setattr("cocon.planning.stages.KEPT_ON_CPU", 0)
    monkeypatch.setattr("cocon.planning.typical.GPU_KEPT_MB", 0)


@pytest.fixture
def summary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.chdir(tmp_path)
    measured = {
        Path("results/ucf101/trial/extract/flow.json"): {"per_frame": {"flow": FRAME}},
        Path("results/ucf101/trial/pretrain_stage2/cocon.json"): {"seconds_per_clip": {"stage2 cocon": 0.36}},
    }
    for file, speeds in measured.items():
        write_json(file, speeds | {"machine": {"gpu": "A100"}})
    config = Config.model_validate(settings_for_estimate(load_settings(), "ucf101"))
    return summarise(config, "pretrain_ucf101", list(measured), cores=8, gpus=1)


def test_hours_follow_from_the_measured_speeds(summary: Any) -> None:
    assert summary["stages"]["extract flow"]["gpu_hours"] == pytest.approx(2_500_000 * 0.036 / 3600)
    # A tenth of the videos is held out, and costs one of a step's four passes.
    hours = 60 * 9537 * (0.9 + 0.1 / 4) * 0.36 / 3600
    assert summary["stages"]["pretrain_stage2"]["gpu_hours"] == pytest.approx(
        summary["stages"]["pretrain_stage2"]["jobs"] * hours
    )
    jobs = ["ucf101 extract flow", "ucf101 pretrain_stage2 cocon"]
    assert summary["machines"] == [{"gpu": "A100", "jobs": jobs}]


def test_a_later_plan_takes_them_only_with_the_same_settings(summary: Any) -> None:
    write_json(Path("results/ucf101/trial.json"), summary)
    same = load_settings()
    wider = load_settings(changes={"recipes": {"r18_128": {"network": {"width": 128}}}})
    for config, gpus, expected in ((same, 1, {"stage2 cocon": 0.36}), (same, 0, {}), (wider, 1, {})):
        measured = Measured()
        add_stored_speeds(measured, config, "ucf101", gpus)
        assert measured.job_seconds == expected


@pytest.mark.parametrize(("timed_threads", "cores", "threads"), [(1, 1, 1), (2, 2, 2), (4, 8, 4), (1, 8, 4)])
def test_core_hours_count_the_threads_that_a_job_gets(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, timed_threads: int, cores: int, threads: int
) -> None:
    monkeypatch.chdir(tmp_path)
    file = Path("results/ucf101/trial/pretrain_stage2/cocon.json")
    write_json(file, {"seconds_per_clip": {"stage2 cocon": 0.36}, "threads": timed_threads, "machine": {}})
    config = Config.model_validate(settings_for_estimate(load_settings(), "ucf101"))
    row = summarise(config, "pretrain_ucf101", [file], cores, gpus=0)["stages"]["pretrain_stage2"]
    hours = 60 * 9537 * (0.9 + 0.1 / 4) * 0.36 / 3600
    assert row["core_hours"] == pytest.approx(row["jobs"] * hours * timed_threads)
    assert row["core_hours"] == pytest.approx(row["jobs"] * row["longest_job"] * threads)


def test_small_amounts_are_not_shown_as_none() -> None:
    row = {"jobs": 2, "longest_job": 0.0001, "core_hours": 0.037, "gpu_hours": 0.0, "bytes": 1000}
    summary = {"target": "extract_mine", "hours": 0.037, "stages": {"extract": row}}
    _, head, line, _ = summary_lines(summary, Path("trial.json"))
    assert "GPU" not in head
    assert line.split() == ["extract", "2", "<0.1", "min", "0.04", "<0.01", "GB"]
