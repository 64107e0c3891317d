"""Rebuilds or names the results that are not those of their records, as after a copy that has stopped.

A damaged result is rebuilt, unless that takes a training. A missing one may have been deleted for its space,
so it is rebuilt only if that is cheap or a job needs it. Snakemake plans all jobs after a rebuilt result, and
they are skipped if it comes out the same. So are those whose shards and encoders get their former content.

In this module, a ``node`` is a job in Snakemake's graph, and a ``job`` is our description of it.
"""

import fnmatch
import glob
import os
import shlex
from collections.abc import Collection, Sequence
from functools import cache, partial
from typing import Any

from snakemake.logging import logger

from cocon.config.advised_commands import run_command
from cocon.datasets.findings import named
from cocon.errors import OutputError
from cocon.registry.pretrainings import STAGE2_FOLDER
from cocon.text.terminal import printable
from cocon.wiring.reruns import MARKER, Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.jobs import Job
from cocon.workflow.records.store import is_costly
from cocon.workflow.records.times import State


class Repairs(PartOfRun):
    """The repairs of a project in a run.

    Attributes:
        skipped: the planned nodes that did not have to run.
        has_same_inputs: tells whether a node whose turn has come has the settings and inputs of its last run.
    """

    def __init__(self, run: Run, reruns: Reruns) -> None:
        super().__init__(run)
        self._times = run.project.times
        self._reruns = reruns
        self._lacks_costly_results = cache(self._find_costly_gap)
        self._warn_once = cache(partial(logger.warning, extra={"differs_from_record": True}))
        self._producers: dict[str, Any] = {}
        #: the planned nodes whose results were up to date by their records, each with their time
        self._made_at: dict[Any, float] = {}
        self.has_same_inputs = cache(self._is_current)
        self.skipped: set[Any] = set()

    def marker_of_job(self, job: Job) -> list[str]:
        """Return the input that repeats a job, if one of its outputs is to be rebuilt."""
        if not self._workflow.is_main_process or (job.is_training and not self._workflow.touch):
            return []
        if self._config.shard_storage and job.results[0].startswith(f"{job.dataset}/shards/"):
            return []  # its record names a local copy, which Snakemake fetches and deletes
        outputs = self._times.outputs_of(job.dataset, self._records.path(job.results[0]))
        is_cheap = not job.file and not is_costly(job.results[0])
        return self.marker(job.dataset, outputs, is_cheap=is_cheap)

    def marker(self, dataset: str, outputs: Sequence[str], *, is_cheap: bool) -> list[str]:
        """Return the input that repeats a job, given its outputs. With ``--touch``, that accepts them."""
        if not self._workflow.is_main_process:
            return []
        rebuilt = [path for path in outputs if self._is_rebuilt(dataset, path, is_cheap)]
        return self._reruns.marker() if rebuilt else []

    def _is_rebuilt(self, dataset: str, path: str, is_cheap: bool) -> bool:
        state = self._times.state_of(path)
        if state is None or state is State.INTACT:
            return False
        if self._workflow.touch:
            return state is not State.MISSING
        if state.is_damaged:
            self._reruns.say_once(f"{path} is {state}")
        elif state is State.MISSING and is_cheap and not self._lacks_costly_results(dataset):
            self._reruns.say_once(f"{dataset}: results are missing")
        else:
            return False
        self._reruns.say_once("jobs that only follow a rebuilt result are skipped if it comes out the same")
        return True

    def _find_costly_gap(self, dataset: str) -> bool:
        """Return whether a job of a data set could bring an extraction or a training into the plan."""
        config = self._config
        if dataset not in config.datasets:
            return True
        source = config.trained_on(dataset)
        for name in {dataset, source, config.owner_of_shards(dataset), config.owner_of_shards(source)}:
            for path in self._times.outputs_of(name):
                if (
                    self._is_missed(path)
                    and not self._times.is_copy(path)
                    and is_costly(os.path.relpath(path, config.results))
                ):
                    return True
        return False

    def _is_missed(self, path: str) -> bool:
        """Return whether an output is missing. Stage 2's folder is not, if its encoders lie beside it."""
        if self._times.state_of(path) is not State.MISSING:
            return False
        folder, name = os.path.split(path)
        if name != STAGE2_FOLDER:
            return True
        dataset = os.path.relpath(path, self._config.results).partition("/")[0]
        copies = fnmatch.filter(self._times.outputs_of(dataset), f"{glob.escape(folder)}/*.safetensors")
        return not copies or not all(map(os.path.exists, copies))

    def check(self) -> None:
        """Name the results that differ from their records, and that the plan does not rebuild.

        Raises:
            OutputError: a planned job would read a damaged one.
        """
        dag = self._workflow.dag
        inputs = {file for node in dag.needrun_jobs() for file in node.input}
        missing: list[str] = []
        for node in dag.jobs:
            for file in () if dag.needrun(node) else node.output:
                state = None if file.is_storage else self._times.state_of(file)
                if state is State.MISSING:
                    missing += filter(self._is_missed, [str(file)])
                elif state and state is not State.INTACT:
                    self._name_difference(str(file), state, is_read=file in inputs)
        if missing:
            self._name_missing(sorted(missing))
        self._name_damaged_tables()

    def _name_damaged_tables(self) -> None:
        """Name those of finished pretrainings, which leave them out of the plan."""
        outputs = {file for node in self._workflow.dag.needrun_jobs() for file in node.output}
        for dataset in sorted(self._reruns.datasets):
            for path in fnmatch.filter(self._times.outputs_of(dataset), "*/pretraining*.csv"):
                state = self._times.state_of(path)
                if state and state.is_damaged and path not in outputs:
                    self._warn(f"{path} is {state}", f"`{self._command_with(path)}` makes it again")

    def _name_difference(self, path: str, state: State, *, is_read: bool) -> None:
        command = self._command_with("--forcerun", path)
        ways = f"`{command}` makes it again"
        if state is not State.INCOMPLETE:
            ways += ", and `--touch` accepts it"
        if state is State.EDITED:
            self._warn(f"{path} is not as its job wrote it, and is kept as your edit", ways)
        elif is_read:
            raise OutputError(f"{path} is {state}", f"copy it again; or {ways}")
        else:
            self._warn(f"{path} is {state}", f"copy it again; or {ways}")

    def _name_missing(self, paths: Sequence[str]) -> None:
        dataset, _, name = os.path.relpath(paths[-1], self._config.results).partition("/")
        is_shard = name.startswith("shards/") and dataset not in self._config.variants
        target = f"extract_{dataset}" if is_shard else paths[-1]
        self._warn(
            f"results that this run does not need are missing: {named(paths)}",
            f"name them as targets to make them again, as in `{self._command_with(target)}`",
        )

    def _command_with(self, *words: str) -> str:
        """Return this run's command with further words. Its targets tell ``cocon run`` the settings."""
        targets = sorted(map(str, self._workflow.dag_settings.targets))
        return run_command(shlex.join([*targets, *words]))

    def _warn(self, message: str, hint: str) -> None:
        self._warn_once(f"{printable(message)}\n  hint: {printable(hint)}")

    def before_jobs(self) -> None:
        """Find the planned nodes that have no reason to run but their own repair, or their inputs."""
        nodes = set(self._workflow.dag.needrun_jobs()).difference(self._producers.values())
        self._producers |= {file: node for node in nodes for file in node.output}
        for node in nodes:
            times = [self._times.recorded_time(file) or 0 for file in node.output if not file.is_storage]
            made_at = min(times, default=0)
            if made_at and not self._reruns.is_asked_for(node):
                self._made_at[node] = made_at

    def _inputs_of(self, node: Any) -> list[str]:
        """Return the inputs that decide a node's results, unlike the checks that an extraction waits for."""
        files = [file for file in node.input if not file.is_ancient and file != str(MARKER)]
        if node.wildcards.get("shard"):
            return [file for file in files if self._times.state_of(file)]
        return files

    def _is_older(self, file: str, time: float) -> bool:
        made_at = self._times.of(file) or self._times.recorded_time(file)
        if made_at is None:
            return os.path.exists(file) and os.path.getmtime(file) <= time
        return made_at <= time

    def _is_current(self, node: Any, group: Collection[Any] = ()) -> bool:
        """Return whether a node has the settings and inputs of its last run, if none of ``group`` runs."""
        if not (made_at := self._made_at.get(node)):
            return False
        return all(self._is_unchanged(file, made_at, group) for file in self._inputs_of(node))

    def _is_unchanged(self, file: Any, since: float, group: Collection[Any]) -> bool:
        if not file.is_storage and self._times.has_content_of(file, since):
            return True
        if not self._is_older(file, since):
            return False
        producer = self._producers.get(file)
        if producer is None or producer in self.skipped or producer in group:
            return True
        return self.has_same_inputs(producer) and self._times.is_as_before(file)

    def skip(self, nodes: Collection[Any]) -> bool:
        """Return whether the nodes of a job or group whose turn has come need not run, and note that."""
        for node in nodes:
            follows_another = any(file in self._producers for file in self._inputs_of(node))
            are_whole = set(map(self._times.state_of, node.output)) <= {State.INTACT, State.EDITED}
            if not follows_another or not are_whole or not self._is_current(node, nodes):
                return False
        self.skipped.update(nodes)
        return True
