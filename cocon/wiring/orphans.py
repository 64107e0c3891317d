"""The jobs that a killed run has left on a cluster. A ``node`` is a job in Snakemake's graph."""

import os
import shlex
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.errors import CoConError
from cocon.files import fingerprint, write_json
from cocon.machine.slurm_queue import CANCELLED, cancel_jobs
from cocon.wiring import cluster_jobs
from cocon.wiring.reruns import Reruns
from cocon.workflow.watch.journal import read_runs
from cocon.workflow.watch.submissions import Submission, note_of, refresh


class Orphans(dict[str, Submission]):
    """Those that go on during a run of ``workflow``, by their first output, until its executor takes them."""

    def __init__(self, workflow: Any, reruns: Reruns | None = None) -> None:
        self._workflow = workflow
        self._reruns = reruns

    def numbers(self) -> set[str]:
        """Return the scheduler's numbers of the orphans."""
        return {job.number for job in self.values()}

    def find(self) -> None:
        """Look for them under the shared lock, and cancel the jobs of this folder that no journal knows."""
        left = [job for run in read_runs() for job in run.submissions]
        with suppress(CoConError):  # the cancellation says that SLURM does not answer
            refresh(left)
        self.update({job.outputs[0]: job for job in left if self._is_in_queue(job)})
        cluster_jobs.cancel_orphans(self.numbers())

    def _is_in_queue(self, job: Submission) -> bool:
        if job.name or not (command := self._setting("status_cmd")):
            return not job.state.is_final
        answer = subprocess.run(f"{command} {shlex.quote(job.number)}", shell=True, capture_output=True)
        return answer.stdout.strip() not in (b"success", b"failed")

    def cancel_outdated(self) -> None:
        """Cancel those that the plan contradicts, and those that it needs but cannot await."""
        dag = self._workflow.dag
        nodes = {str(node.output[0]): node for node in dag.jobs if node.output}
        planned = {str(file) for node in dag.needrun_jobs() for file in node.output}
        numbers = {job.number for key, job in self.items() if self._is_outdated(job, nodes.get(key), planned)}
        outdated = {key: job for key, job in self.items() if job.number in numbers}
        for key, job in outdated.items():
            if not job.name:
                if not (command := self._setting("cancel_cmd")):
                    hint = f"run with its profile, or cancel such jobs and delete {cluster_jobs.SUBMITTED}"
                    raise CoConError(f"an earlier run has left the job {job.number} on the cluster", hint)
                subprocess.run([command, job.number], capture_output=True)
                write_json(note_of(key), {"name": CANCELLED})
            logger.info(f"cancelling the former job {job.number} for {key}", extra={"decision": True})
            del self[key]
        cancel_jobs(Path.cwd(), cluster_jobs.clusters(), self.numbers())
        for key in outdated.keys() & nodes.keys() - planned:
            if self._reruns and self._reruns.has_changed(nodes[key], "params"):
                raise CoConError(f"an earlier run's job has just replaced {key}", "run this command again")

    def _is_outdated(self, job: Submission, node: Any, planned: set[str]) -> bool:
        times = map(os.path.getmtime, filter(os.path.exists, job.inputs))
        if planned.intersection(job.inputs) or max(times, default=0) > job.at:
            return True
        if node is None or self._reruns is None:
            return False
        has_query = self._setting("status_command" if job.name else "status_cmd")
        can_await = has_query and not self._setting("array_jobs") and not self._reruns.is_node_forced(node)
        return job.settings != self.settings_of(node) or (job.outputs[0] in planned and not can_await)

    def settings_of(self, node: Any) -> str:
        """Return a fingerprint of the settings of a node; without a record, of all its parameters."""
        jobs = self._reruns.with_jobs([node]) if self._reruns else ()
        return fingerprint([job.depends for _, job in jobs] or list(node.params))

    def _setting(self, name: str) -> Any:
        return getattr(self._workflow.executor_settings, name, None)
