"""An archive of 200 recordings goes through the cluster: a job is killed, and ten recordings are added."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.inference.project import Project, write_video
from tests.slurm.cluster import Cluster, wait_until

pytestmark = [pytest.mark.slurm, pytest.mark.timeout(3000)]

PREDICT = "predict archive/ --model model --timeline --device cpu --threads 1 --summary"


def write_recordings(folder: Path, days: range) -> None:
    for day in days:
        colours = [day % 3] * (6 + day % 5) + [(day + 1) % 3] * 6
        write_video(folder / f"archive/day{day:03}.mp4", colours, seed=day)


def write_profile(repository: Path, folder: Path) -> None:
    """The shipped profile, with a patience that suits tests, and its file of partitions."""
    shutil.copytree(repository / "profiles/slurm", folder / "profiles/slurm")
    file = folder / "profiles/slurm/config.yaml"
    changes = {
        "slurm-init-seconds-before-status-checks": 1,
        "slurm-partition-config": "profiles/slurm/partitions.yaml",
    }
    file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | changes, sort_keys=False))


def test_the_table_is_that_of_one_machine(repository: Path, cluster: Cluster, tmp_path: Path) -> None:
    Project.made_in(tmp_path / "colours", published=False).model(tmp_path / "model", ["rgb"])
    write_recordings(tmp_path, range(200))
    write_profile(repository, tmp_path)
    kept = tmp_path / ".bouts.csv.kept"

    def start(*arguments: str) -> subprocess.Popen[str]:
        command = [sys.executable, "-m", "cocon", *PREDICT.split(), *arguments]
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return subprocess.Popen(command, cwd=tmp_path, env=cluster.environment, **streams)

    def finish(process: subprocess.Popen[str]) -> str:
        output, _ = process.communicate(timeout=1200)
        assert process.returncode == 0, output
        return output

    def sent(state: str = "all") -> list[str]:
        rows = (line.split() for line in cluster.jobs("%i %Z", state))
        return [number for number, folder in rows if folder == str(kept / "jobs")]

    def files_with_times() -> set[tuple[Path, int]]:
        return {(path, path.stat().st_mtime_ns) for path in kept.glob("*/[0-9a-f]*.npz")}

    process = start("bouts.csv", "--workflow-profile", "slurm")
    wait_until(lambda: len(files_with_times()) > 48 or process.poll(), "some results of each job", 600)
    before_the_kill = files_with_times()
    cluster.ask("scancel", "--signal=KILL", "--full", sent("running")[0])
    output = finish(process)
    assert "200 videos, 4 min 40 s: 3 jobs with 1 thread" in output
    assert len(output.splitlines()) < 50
    assert len(sent()) == 3 + 1
    first_run = files_with_times()
    assert len(first_run) == 200
    assert before_the_kill < first_run

    write_recordings(tmp_path, range(200, 210))
    assert "10 videos, 14 s: 1 job" in finish(start("bouts.csv", "--workflow-profile", "slurm"))
    assert first_run < files_with_times()
    finish(start("here.csv"))
    assert (tmp_path / "bouts.csv").read_bytes() == (tmp_path / "here.csv").read_bytes()
