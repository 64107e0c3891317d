"""Has Snakemake compute the pending videos of a command as jobs, on one machine or on a cluster."""

import argparse
import contextlib
import logging
import os
import shlex
import shutil
import sys
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple, TextIO, cast

from tqdm.contrib import DummyTqdmFile

from cocon.commands import run_progress
from cocon.commands.snakemake_call import parse_options, run_snakemake
from cocon.config import PROGRAM
from cocon.config.schema.jobs import Job
from cocon.errors import CoConError, ConfigError
from cocon.files import write_json
from cocon.files.locks import hold
from cocon.inference.archive.kept import KeptResults
from cocon.inference.archive.part_files import read_finished, write_part
from cocon.inference.archive.parts import Part, Workload, count_of_parts, divide, seconds_of
from cocon.installation import require_slurm_executor
from cocon.machine.exit_status import stops_raised_again
from cocon.machine.gpu.choice import find_gpus, warn_once
from cocon.machine.host import available_cores, put_commands_on_path
from cocon.machine.memory import memory_mb
from cocon.machine.storage import keep_cache_in_reach
from cocon.planning.memory import CUDA_MB
from cocon.planning.needs import time_limit
from cocon.text.progress import Progress
from cocon.text.terminal import duration
from cocon.text.words import counted
from cocon.wiring import cluster_jobs
from cocon.wiring.machine import gpus_allowed

log = logging.getLogger(__name__)

_RULES = Path(__file__).with_name("parts.smk")
#: The most threads of a job without a GPU, and those of each job on a cluster.
_THREADS = 4
#: How often a failed job is tried again, unless the profile says.
_RETRIES = 2
_SECONDS_BETWEEN_LOOKS = 2.0


class Resources(NamedTuple):
    """The threads, GPUs and MB of one job, and the number of jobs that run together."""

    threads: int
    gpus: int
    memory_mb: int
    at_once: int


class _Failures(run_progress.Progress):
    """Shows only warnings and failed jobs, since thousands of parts would fill the screen."""

    def stage_of(self, rule: str) -> str:
        """Return the name of the rule of the parts, and nothing for the target."""
        return "" if rule == "all" else rule

    def take(self, record: logging.LogRecord) -> None:
        """Take an event, with the whole paths of its logs: the user is in another folder."""
        if logs := vars(record).get("log"):
            vars(record)["log"] = list(map(os.path.abspath, logs))
        super().take(record)


class Jobs:
    """The jobs that ``--cores`` or ``--workflow-profile`` of a command ask for.

    Raises:
        CoConError: the profile is missing, or cannot be used.
    """

    def __init__(self, args: argparse.Namespace) -> None:
        self._args = args
        words = ["--workflow-profile", str(_profile_named(args.workflow_profile or "default"))]
        if args.cores:
            words += ["--cores", str(args.cores)]
        self._snakemake, self._parser, self._options = parse_options(_RULES, words)
        self._is_cluster = self._options.executor not in (None, "local")
        if not _is_set_by_profile(self._parser, "retries"):
            self._options.retries = _RETRIES
        if self._options.executor == "slurm":
            require_slurm_executor()

    def compute(self, kept: KeptResults, workload: Workload) -> None:
        """Run a job for each part of the pending videos, and give ``kept`` their results.

        Raises:
            CoConError: a network cannot be downloaded, another command has jobs for the output, or a job has
                failed in all its attempts.
        """
        if not (pending := kept.pending):
            return
        workload.features.fetch_networks(workload.extraction, detector=workload.per_person)
        gpus = self._count_gpus() if workload.extraction else 0
        resources = self._resources(workload, gpus)
        seconds = list(map(seconds_of, pending))
        cpu_seconds = workload.per_second * sum(seconds)
        count = count_of_parts(cpu_seconds, resources.at_once, is_cluster=self._is_cluster)
        parts = divide(pending, seconds, count)
        if not self._is_cluster:
            resources = self._resources(workload, gpus, len(parts))
        with _new_folder_of_jobs(kept.root) as folder:
            part_files = self._write_plan(folder, kept, parts, resources, workload)
            log.info("%s", _about_plan(parts, resources))
            with _progress_shown(kept):
                self._run(folder, resources)
            for file in part_files:
                kept.names |= read_finished(file)

    def _resources(self, workload: Workload, gpus: int, most_jobs: int = sys.maxsize) -> Resources:
        """Return what a job gets. On one machine, they share it among as many as fit, or ``most_jobs``."""
        args = self._args
        if self._is_cluster:
            memory = workload.memory_mb + gpus * CUDA_MB
            at_once = self._options.jobs or 1
            return Resources(args.threads or _THREADS, gpus, memory, at_once)
        cores = args.cores or available_cores()
        if gpus:
            at_once = min(gpus, cores)
            memory = workload.memory_mb + CUDA_MB
        else:
            threads = args.threads or max(1, min(_THREADS, cores // 2))
            at_once = cores // threads
            memory = workload.memory_mb
        at_once = max(1, min(at_once, memory_mb() // memory, most_jobs))
        return Resources(args.threads or cores // at_once, min(gpus, 1), memory, at_once)

    def _count_gpus(self) -> int:
        """Return the GPUs of this machine that jobs may use, and hide the others; 1 on a cluster."""
        if self._args.device == "cpu":
            return 0
        if self._is_cluster:
            return 1
        allowed = gpus_allowed(self._options.resources, self._args.device)
        survey = find_gpus()
        if self._args.device == "cuda":
            survey.require()
        warn_once(survey.warning)
        survey.hide_unusable()
        return len(survey.cards[:allowed])

    def _write_plan(
        self, folder: Path, kept: KeptResults, parts: Sequence[Part], resources: Resources, workload: Workload
    ) -> list[Path]:
        """Write what ``parts.smk`` and its jobs read, and return the file of each part."""
        by_name = {f"{number:05}": part for number, part in enumerate(parts, 1)}
        for name, part in by_name.items():
            write_part(folder / f"{name}.json", kept, part.videos)
        typed = self._args.typed
        pace = workload.per_second_with(resources.threads, self._args.device if resources.gpus else "cpu")
        least_minutes = Job().runtime_minutes
        plan = {
            "rule": self._args.command,
            "command": shlex.join(typed[typed.index(self._args.command) + 1 :]),
            "working_folder": str(Path.cwd()),
            "parts": {name: _about_videos([part]) for name, part in by_name.items()},
            "minutes": {
                name: time_limit(pace * part.seconds, least_minutes) for name, part in by_name.items()
            },
            **resources._asdict(),
        }
        write_json(folder / "plan.json", plan)
        return [folder / f"{name}.json" for name in by_name]

    def _run(self, folder: Path, resources: Resources) -> None:
        """Run Snakemake in the folder of the jobs, where it cannot meet a training of the user's folder."""
        options = self._options
        _make_paths_absolute(options)
        if not self._is_cluster:
            options.cores = resources.at_once * resources.threads
        failures = _Failures(cast(TextIO, DummyTqdmFile(sys.stderr)), quiet=True)
        options.logger = [*options.logger, run_progress.register(failures)]
        put_commands_on_path()
        with contextlib.chdir(folder), stops_raised_again(failures.stop):
            keep_cache_in_reach()
            has_succeeded = run_snakemake(self._snakemake, options, self._parser)
        if not has_succeeded:
            failures.raise_own_error()
            hint = "fix the cause; the same command computes only what is left"
            if self._is_cluster and resources.gpus:
                hint += ", and with --device cpu it requests no GPU"
            fault = "not all jobs have finished, see above" if failures.failed else "\n".join(failures.errors)
            raise CoConError(fault or "\n".join(failures.said), hint)


def _profile_named(name: str) -> Path:
    """Return the profile that ``cocon run`` would take. Snakemake would ignore a missing one."""
    for path in (Path(name), Path("profiles", name), PROGRAM / "profiles" / name):
        if path.is_file() or any(path.glob("*.yaml")):
            return path.absolute()
    raise ConfigError(f"there is no profile '{name}'", "give slurm, or the folder of a profile of your own")


def _is_set_by_profile(parser: Any, option: str) -> bool:
    """Return whether a profile has set an option of Snakemake, be it to its default."""
    sources = parser.get_source_to_settings_dict()
    profiles = [settings for source, settings in sources.items() if source.startswith("config_file")]
    return any(action and action.dest == option for settings in profiles for action, _ in settings.values())


def _make_paths_absolute(options: argparse.Namespace) -> None:
    """Let the files that a profile names be found from another working folder."""
    options.configfile = [Path(file).absolute() for file in options.configfile or ()]
    file = getattr(options, "slurm_partition_config", None)
    if isinstance(file, str | Path):  # unless it is set, it is a placeholder
        options.slurm_partition_config = Path(file).absolute()


@contextlib.contextmanager
def _new_folder_of_jobs(root: Path) -> Iterator[Path]:
    """Provide an empty folder among the kept results. It stays with its logs if the block fails."""
    folder = root.absolute() / "jobs"
    folder.mkdir(parents=True, exist_ok=True)
    lock = hold(root / "jobs.lock", wait=False)
    if lock is None:
        raise ConfigError("another command has jobs for this output", "wait until it is done, or stop it")
    try:
        with contextlib.chdir(folder):
            if cluster_jobs.may_be_left():  # by a command that was killed
                cluster_jobs.cancel_orphans()
        shutil.rmtree(folder)
        folder.mkdir()
        yield folder
        shutil.rmtree(folder, ignore_errors=True)
    finally:
        lock.release(remove=True)


@contextlib.contextmanager
def _progress_shown(kept: KeptResults) -> Iterator[None]:
    """Show how many of the pending videos have their file, and the time left."""
    count_before = len(kept.file_names())
    progress = Progress(len(kept.pending))
    ended = threading.Event()

    def follow() -> None:
        while not ended.wait(_SECONDS_BETWEEN_LOOKS):
            progress.show(len(kept.file_names()) - count_before)

    thread = threading.Thread(target=follow, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
        progress.close()


def _about_videos(parts: Sequence[Part]) -> str:
    videos = counted(sum(len(part.videos) for part in parts), "video")
    return f"{videos}, {duration(sum(part.seconds for part in parts))}"


def _about_plan(parts: Sequence[Part], resources: Resources) -> str:
    needs = counted(resources.threads, "thread") + (" and a GPU" if resources.gpus else "")
    return f"{_about_videos(parts)}: {counted(len(parts), 'job')} with {needs}"
