"""How well a workstation's run of the paper keeps its GPUs busy, and whether its estimate holds.

    python -m benchmarks.schedule [--gpus 1 2] [--cores 8] [--light-backends] [--seconds 600]

Snakemake runs the whole graph of `eval_hmdb51` with its real scheduler, on a simulated machine. Each job
sleeps for a fraction of the time that the planner expects at the datasets' full size, and leaves empty files.
Jobs that share a GPU divide its time, so sharing gains nothing here.
No order of the jobs can be shorter than their longest chain, their GPU time over the GPUs, or their core time
over the cores. The largest of these is the bound. Snakemake's own time counts against the run, and is
magnified by the same fraction. The last line is one JSON object.
"""

import argparse
import contextlib
import json
import multiprocessing
import os
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from unittest import mock

import yaml
from snakemake import cli

from cocon.config import PROGRAM
from cocon.config.load import load_settings
from cocon.config.schema import Config
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.choice import Survey
from cocon.planning.amount import roles_of
from cocon.planning.costs import Measured
from cocon.planning.stages import Plan, stages_of_target, total_hours
from cocon.text.terminal import aligned

TARGET = "eval_hmdb51"
DATASETS = ("hmdb51", "ucf101")
SETTINGS = Path("simulated.yaml")
MEMORY_MB = 32_000
#: Enough to fill the paper's batches.
VIDEOS_PER_CLASS = 60


@dataclass
class SleepingJobs:
    """Stands in for the commands of jobs, and adds up their expected times. All times are seconds.

    Attributes:
        expected: the time of a job, by its dataset and its name in a plan.
        fraction: the share of it that the job sleeps.
        gpus: the GPUs of the machine.
        on_gpus: the jobs that are running on them.
        chains: by job, the time of the longest chain that ends with it.
        moments: the readings of the clock at which jobs began and ended.
    """

    expected: Mapping[tuple[str, str], float]
    fraction: float
    gpus: int
    on_gpus: set[Any] = field(default_factory=set)
    gpu_seconds: list[float] = field(default_factory=list)
    core_seconds: list[float] = field(default_factory=list)
    chains: dict[Any, float] = field(default_factory=dict)
    moments: list[float] = field(default_factory=list)

    def run(self, job: Any, *_: object) -> None:
        """Sleep in the place of one of Snakemake's jobs, and create its outputs."""
        seconds = sum(self.expected[job.wildcards.dataset, name] for name in names_in_plan(job))
        self.moments.append(time.monotonic())
        if job.resources.get("gpu"):
            self._sleep_on_gpu(job, seconds * self.fraction)
        else:
            time.sleep(seconds * self.fraction)
        for output in job.output:
            if output.is_directory:
                Path(output).mkdir(exist_ok=True)
            else:
                Path(output).touch()
        if job.benchmark:
            Path(job.benchmark).touch()
        self.moments.append(time.monotonic())
        self.gpu_seconds.append(seconds * job.resources.get("gpu", 0))
        self.core_seconds.append(seconds * job.threads)
        self.chains[job] = seconds + max(
            (self.chains[before] for before in job.dag.dependencies[job]), default=0
        )

    def _sleep_on_gpu(self, job: Any, seconds: float) -> None:
        """Sleep until the job has had so many seconds of a GPU."""
        self.on_gpus.add(job)
        while seconds > 0:
            began = time.monotonic()
            time.sleep(min(seconds, 0.02))
            seconds -= (time.monotonic() - began) * min(1, self.gpus / len(self.on_gpus))
        self.on_gpus.remove(job)


def names_in_plan(job: Any) -> list[str]:
    """Return what a plan calls the work of a job. It leaves out the jobs that take only seconds."""
    if job.input.get("one_pass"):  # that job has done its work
        return []
    patterns = {
        "extract_in_one_pass": ["extract rgb", "extract pose mask"],
        "extract": ["extract {view}"],
        "extract_persons": ["extract pose mask"],
        "pretrain_stage1": ["stage1 {view}"],
        "pretrain_stage2": ["stage2 {pretraining}"],
        "features": ["features {view}"],
        "evaluate_features": ["{protocol} {view}"],
        "finetune": ["{protocol} {view}"],
    }
    return [pattern.format(**job.wildcards_dict) for pattern in patterns.get(job.rule.name, [])]


def write_settings(light_backends: bool, shards: int | None) -> Config:
    """Name the backends of mask and pose, so that no conda is needed, and return all settings."""
    mask, pose = ("selfie", "movenet") if light_backends else ("detectron2", "mmpose")
    settings: dict[str, Any] = {
        "recipes": {"r18_128": {"extraction": {"mask": {"backend": mask}, "pose": {"backend": pose}}}}
    }
    if shards:
        settings["datasets"] = {name: {"shards": shards} for name in DATASETS}
    SETTINGS.write_text(yaml.safe_dump(settings))
    return load_settings(files=[SETTINGS])


def write_datasets() -> None:
    """Write short official lists with empty videos. The graph depends on the shards, not on the videos."""

    def append(path: Path, text: str) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(text)

    for label in ("clap", "wave"):
        for number in range(VIDEOS_PER_CLASS):
            role, side = (1, "train") if number else (2, "test")
            of_hmdb51 = f"film{number}_{label}_u_0.avi"
            of_ucf101 = f"{label}/v_{label}_g{number:02}_c01.avi"
            append(Path("data/hmdb51/videos", label, of_hmdb51), "")
            append(Path("data/ucf101/videos", of_ucf101), "")
            for split in "123":
                append(Path(f"data/hmdb51/lists/{label}_test_split{split}.txt"), f"{of_hmdb51} {role}\n")
                append(Path(f"data/ucf101/lists/{side}list0{split}.txt"), f"{of_ucf101}\n")


def expected_seconds(config: Config, gpus: int) -> dict[tuple[str, str], float]:
    """Return the time of each kind of job. While there are no lists, the datasets have their full size."""
    expected = {}
    for dataset in DATASETS:
        roles, _ = roles_of(dataset, config.datasets[dataset])
        for stage in Plan(config, dataset, roles, gpus, Measured()).stages():
            expected |= {(dataset, jobs.name): jobs.seconds for jobs in stage}
    return expected


@contextlib.contextmanager
def simulated_machine(cores: int, gpus: int, jobs: SleepingJobs) -> Iterator[None]:
    """Give the workflow this hardware, and keep it from fetching weights and from reading its results."""
    survey = Survey(tuple(Card(index, "simulated", 24 * 2**30, "8.6") for index in range(gpus)))
    with (
        mock.patch.dict(
            os.environ, COCON_GPU_CHECK="0", CUDA_VISIBLE_DEVICES=",".join(map(str, range(gpus)))
        ),
        mock.patch("cocon.wiring.machine.find_gpus", return_value=survey),
        mock.patch("cocon.wiring.machine.available_cores", return_value=cores),
        mock.patch("cocon.wiring.machine.memory_mb", return_value=MEMORY_MB),
        mock.patch("cocon.wiring.plan.Plan._fetch_models"),
        mock.patch("cocon.commands.summary.say_results"),
        mock.patch("snakemake.executors.local.Executor.cached_or_run", jobs.run),
    ):
        yield


def measure(args: argparse.Namespace, gpus: int, folder: str) -> dict[str, float]:
    """Run the workflow in an empty folder, and return its figures. Times are hours of the real run."""
    os.chdir(folder)
    config = write_settings(args.light_backends, args.shards)
    stages = list(
        stages_of_target(config, TARGET, gpus, {name: Measured() for name in DATASETS}, {}, args.cores)
    )
    estimate = total_hours(stages, args.cores, gpus)
    jobs = SleepingJobs(expected_seconds(config, gpus), args.seconds / (3600 * estimate), gpus)
    write_datasets()
    arguments = [TARGET, "-s", PROGRAM / "Snakefile", "--cores", args.cores, "--configfile", SETTINGS]
    log = Path("run.log")
    with simulated_machine(args.cores, gpus, jobs), log.open("w") as output:
        os.dup2(output.fileno(), sys.stderr.fileno())
        parser, options = cli.parse_args(list(map(str, arguments)))
        if not cli.args_to_api(options, parser):
            raise RuntimeError(log.read_text()[-3000:])

    hours = (max(jobs.moments) - min(jobs.moments)) / jobs.fraction / 3600
    bounds = {
        "chain": max(jobs.chains.values()) / 3600,
        "GPU work": sum(jobs.gpu_seconds) / gpus / 3600,
        "core work": sum(jobs.core_seconds) / args.cores / 3600,
    }
    figures = {"jobs": len(jobs.chains), **bounds, "run": hours, "estimate": estimate}
    figures["run / bound"] = hours / max(bounds.values())
    figures["estimate / run"] = estimate / hours
    return {name: round(value, 2) for name, value in figures.items()}


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--gpus", type=int, nargs="+", default=[1, 2], help="a run for each number")
    parser.add_argument("--cores", type=int, default=8, help="of the simulated machine")
    parser.add_argument("--light-backends", action="store_true", help="extract masks and poses on the CPU")
    parser.add_argument("--seconds", type=float, default=600, help="the estimated time of a simulated run")
    parser.add_argument("--shards", type=int, help="of each dataset; default: as in the settings")
    args = parser.parse_args(arguments)
    runs = {}
    for gpus in args.gpus:
        # A workflow changes its process for good.
        pool = ProcessPoolExecutor(1, multiprocessing.get_context("spawn"))
        with tempfile.TemporaryDirectory() as folder, pool:
            runs[gpus] = pool.submit(measure, args, gpus, folder).result()
    rows = [[str(gpus), *map(str, figures.values())] for gpus, figures in runs.items()]
    print(aligned([["GPUs", *runs[args.gpus[0]]], *rows]))
    print(json.dumps({"ratio": max(figures["run / bound"] for figures in runs.values()), "runs": runs}))


if __name__ == "__main__":
    main()
