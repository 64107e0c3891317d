"""The profile for other schedulers, as it is shipped, on the real daemons of Grid Engine."""

import json
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.slurm.cluster import wait_until
from tests.slurm.conftest import Run
from tests.slurm.grid_engine import GridEngine, why_not
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import with_keys

pytestmark = [pytest.mark.slurm, pytest.mark.timeout(2400)]

PATIENCE = 600
SHARD = "results/mine/shards/rgb/00000.h5"
ENCODER = "results/mine/pretrain/stage1/rgb.safetensors"


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[GridEngine]:
    if reason := why_not():
        pytest.skip(reason)
    started = GridEngine(tmp_path / "sge")
    try:
        started.start()
        yield started
    finally:
        started.stop()


@pytest.fixture
def run(repository: Path, engine: Any, tmp_path: Path) -> Iterator[Run]:
    run = Run(repository, tmp_path / "project", engine)
    yield run
    for process in run.processes:
        process.kill()
        process.wait()


def test_a_restarted_run_awaits_its_jobs_and_replaces_only_the_changed(
    run: Run, engine: GridEngine, monkeypatch: pytest.MonkeyPatch
) -> None:
    mine = own_videos(run.folder) | {"shards": 1}
    monkeypatch.chdir(run.folder)

    def start(target: str, short_side: int = 40) -> Any:
        recipe = with_keys(RECIPE, {"extraction.rgb.short_side": short_side})
        jobs = {"pretrain_stage1": {"threads": 2, "memory_mb": 1500, "runtime_minutes": 90}}
        run.configure(
            {"views": ["rgb"], "jobs": jobs, "datasets": {"mine": mine}, "recipes": {"tiny": recipe}}
        )
        return run.start_with("generic", "--latency-wait", "10", target)

    def status() -> dict[str, Any]:
        """That of the newest run, with the waiting jobs of all."""
        runs = json.loads(engine.ask(sys.executable, "-m", "cocon", "status", "--json"))
        return dict(runs[0], queued=[job for shown in runs for job in shown["queued"]])

    def queued() -> dict[str, str]:
        """The numbers of the waiting jobs by their stages, which must be those of qstat."""
        numbers = {job["stage"]: job["attempts"][-1]["number"] for job in status()["queued"]}
        assert engine.jobs() == dict.fromkeys(numbers.values(), "qw")
        return numbers

    def kill_after(process: Any, jobs: int) -> None:
        def has_jobs() -> bool:
            output = Path("snakemake.log").read_text()
            assert process.poll() is None, output
            return output.count("external jobid") == jobs and len(status()["queued"]) == 2

        wait_until(has_jobs, f"{jobs} jobs", PATIENCE)
        process.kill()
        process.wait()

    engine.ask("qmod", "-d", "main")
    kill_after(start(ENCODER, short_side=36), jobs=2)
    first = queued()
    kill_after(start(SHARD, short_side=36), jobs=1)
    assert queued() == first, "the job that this target does not need goes on too"
    assert run.start_here(SHARD).wait(PATIENCE) == 1
    assert f"has left the job {first['views']} on the cluster" in Path("snakemake.log").read_text()
    kill_after(start(ENCODER), jobs=2)
    second = queued()
    assert second["videos"] == first["videos"]
    assert second["views"] != first["views"]

    engine.ask("qmod", "-e", "main")
    wait_until(lambda: not engine.jobs(), "the jobs to end without a run", PATIENCE)
    assert [stage["state"] for stage in status()["stages"]] == ["done", "done", "waiting"]
    engine.ask("qmod", "-d", "main")
    process = start(ENCODER)
    wait_until(lambda: "external jobid" in Path("snakemake.log").read_text(), "the training", PATIENCE)
    (number,) = engine.jobs()
    assert all(
        map(engine.ask("qstat", "-j", number).count, ("h_rt=5400", "mem_free=1500M", "gpu=1", "range: 2"))
    )
    os.killpg(process.pid, signal.SIGINT)
    assert process.wait(PATIENCE) == 1
    assert not engine.jobs()

    engine.ask("qmod", "-e", "main")
    process = start(ENCODER)
    wait_until(lambda: status()["running"], "the training's start", PATIENCE)
    assert status()["running"][0]["attempts"][0]["state"]["node"] == "localhost"
    assert "Trying to restart" not in run.finish(process)
    assert "Nothing to be done" in run.finish(start(ENCODER))
