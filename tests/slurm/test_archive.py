"""An archive goes through the cluster to the table of one machine, although its jobs end early."""

import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.inference.project import Project, write_video
from tests.slurm.cluster import Cluster, wait_until

pytestmark = [pytest.mark.slurm, pytest.mark.timeout(3000)]

PREDICT = "predict archive/ --model model --timeline --device cpu --threads 1 --summary"
ON_THE_CLUSTER = ("bouts.csv", "--workflow-profile", "slurm")
#: A plugin with which one job gets no further than its third video. The link slow_job names its number.
SLOW_NODE = """
import contextlib
import os
import time

from cocon.inference.archive.kept import KeptResults

keep = KeptResults.keep


def keep_slowly(self, video, entry):
    keep(self, video, entry)
    if len(self.names) == 3:
        with contextlib.suppress(FileExistsError):
            os.symlink(os.environ["SLURM_JOB_ID"], "slow_job")
            time.sleep(3600)


KeptResults.keep = keep_slowly
"""


def write_recordings(folder: Path, days: range) -> None:
    for day in days:
        colours = [day % 3] * (6 + day % 5) + [(day + 1) % 3] * 6
        write_video(folder / f"archive/day{day:03}.mp4", colours, seed=day)


def write_profile(repository: Path, folder: Path, further_keys: Mapping[str, Any]) -> None:
    """Write the shipped profile, with a patience that suits tests, and its file of partitions."""
    shutil.copytree(repository / "profiles/slurm", folder / "profiles/slurm")
    file = folder / "profiles/slurm/config.yaml"
    changes = {
        "slurm-init-seconds-before-status-checks": 1,
        "slurm-partition-config": "profiles/slurm/partitions.yaml",
        **further_keys,
    }
    file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | changes, sort_keys=False))


class Lab:
    """A working folder with a model, whose commands may send jobs to the cluster."""

    def __init__(self, folder: Path, cluster: Cluster) -> None:
        self.folder = folder
        self.cluster = cluster
        self.kept = folder / ".bouts.csv.kept"
        Project.made_in(folder / "colours", published=False).model(folder / "model", ["rgb"])

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        command = [sys.executable, "-m", "cocon", *PREDICT.split(), *arguments]
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return subprocess.Popen(command, cwd=self.folder, env=self.cluster.environment, **streams)

    def start_with_a_slow_job(self) -> tuple[subprocess.Popen[str], str]:
        """Return the command on the cluster and the number of a job, once that has come to a standstill."""
        (self.folder / "slow_node.py").write_text(SLOW_NODE)
        process = self.start(*ON_THE_CLUSTER, "--plugin", "slow_node.py")
        link = self.folder / "slow_job"
        wait_until(lambda: link.is_symlink() or process.poll() is not None, "the first results", 600)
        assert link.is_symlink(), process.communicate()[0]
        return process, link.readlink().name

    def sent(self, state: str = "all") -> list[str]:
        rows = (line.split() for line in self.cluster.jobs("%i %Z", state))
        return [number for number, folder in rows if folder == str(self.kept / "jobs")]

    def files_with_times(self) -> set[tuple[Path, int]]:
        return {(path, path.stat().st_mtime_ns) for path in self.kept.glob("*/[0-9a-f]*.npz")}

    def has_the_table_of_one_machine(self) -> bool:
        finish(self.start("here.csv"))
        return (self.folder / "bouts.csv").read_bytes() == (self.folder / "here.csv").read_bytes()


def finish(process: subprocess.Popen[str]) -> str:
    output, _ = process.communicate(timeout=1200)
    assert process.returncode == 0, output
    return output


def test_a_job_is_killed_and_recordings_are_added(repository: Path, cluster: Cluster, tmp_path: Path) -> None:
    lab = Lab(tmp_path, cluster)
    write_recordings(tmp_path, range(200))
    write_profile(repository, tmp_path, {})

    process, slow_job = lab.start_with_a_slow_job()
    before_the_kill = lab.files_with_times()
    cluster.ask("scancel", "--signal=KILL", "--batch", slow_job)  # with --full, it would be cancelled
    output = finish(process)
    assert "200 videos, 4 min 40 s: 3 jobs with 1 thread" in output
    assert len(output.splitlines()) < 50
    assert len(lab.sent()) == 3 + 1
    first_run = lab.files_with_times()
    assert len(first_run) == 200
    assert before_the_kill < first_run

    write_recordings(tmp_path, range(200, 210))
    assert "10 videos, 14 s: 1 job" in finish(lab.start(*ON_THE_CLUSTER))
    assert first_run < lab.files_with_times()
    assert lab.has_the_table_of_one_machine()


def test_a_job_that_can_never_start_names_its_setting_and_gres_replaces_gpus(
    repository: Path, cluster: Cluster, tmp_path: Path
) -> None:
    lab = Lab(tmp_path, cluster)
    write_recordings(tmp_path, range(2))
    site = {"slurm_partition": "short", "gres": "gpu"}
    write_profile(repository, tmp_path, {"default-resources": site})
    process = lab.start(*ON_THE_CLUSTER, "--device", "auto")
    output, _ = process.communicate(timeout=600)
    assert process.returncode == 2
    assert "for 240 minutes: PartitionTimeLimit" in output
    assert output.count("hint:") == 1
    assert "hint: lower runtime of predict under set-resources in the profile" in output
    (job,) = lab.sent("cancelled")
    description = cluster.ask("scontrol", "show", "job", job)
    assert "TresPerNode" in description
    assert "TresPerJob" not in description


def test_a_job_that_reaches_its_time_limit_resumes(
    repository: Path, cluster: Cluster, tmp_path: Path
) -> None:
    lab = Lab(tmp_path, cluster)
    write_recordings(tmp_path, range(6))
    write_profile(repository, tmp_path, {"set-resources": {"predict": {"runtime": 1}}})

    process, slow_job = lab.start_with_a_slow_job()
    before_the_limit = lab.files_with_times()
    finish(process)
    assert lab.sent("timeout") == [slow_job]
    assert len(lab.sent("completed")) == 1
    assert len(before_the_limit) == 3
    assert before_the_limit < lab.files_with_times()
    assert lab.has_the_table_of_one_machine()
