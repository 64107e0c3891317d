"""Names the results that stay although their source code was edited, and keeps two versions out of one mean.

An edit of a plugin's loss term needs neither: it repeats its trainings, as a changed setting does.

In this module, a ``node`` is a job in Snakemake's graph, and a ``job`` is our description of it.
"""

import shlex
from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Any

from snakemake.logging import logger

from cocon.errors import ConfigError
from cocon.text.brace_paths import packed
from cocon.text.terminal import printable
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.jobs import Job

#: A hint names so many files one by one, and more as patterns for the shell.
_MOST_FILES = 8
#: The wildcards in which the trainings of one row of a table differ.
_REPETITIONS = ("run", "split")


class EditedCode(PartOfRun):
    """The results of other code among those that a run needs."""

    def __init__(self, run: Run, reruns: Reruns) -> None:
        super().__init__(run)
        self._reruns = reruns

    def check(self) -> None:
        """Warn of these results.

        Raises:
            ConfigError: the seeds or splits of a training would come from several versions of the code.
        """
        dag = self._workflow.dag
        jobs = dict(self._reruns.with_jobs(dag.jobs))
        edited = {
            node: job
            for node, job in jobs.items()
            if not dag.needrun(node) and self._records.edited_code(job)
        }
        if not edited:
            return
        for dataset in sorted({job.dataset for job in edited.values()}):
            of_dataset = {node: job for node, job in edited.items() if job.dataset == dataset}
            message = f"results of {dataset} are from other code, since {self._edits(of_dataset.values())}"
            logger.warning(printable(f"{message}\n  hint: {self._hint(of_dataset)}", keep="\n"))
        for row in self._rows(jobs):
            if len({self._version(jobs[node]) if node in edited else () for node in row}) > 1:
                self._refuse({node: jobs[node] for node in row if node in edited})
                return

    def _rows(self, jobs: dict[Any, Job]) -> Iterable[list[Any]]:
        """Return the finished and the planned trainings, in the groups that a table averages."""
        rows = defaultdict(list)
        for node, job in jobs.items():
            if job.is_training and (self._workflow.dag.needrun(node) or self._records.settings(job)):
                wildcards = [pair for pair in node.wildcards.items() if pair[0] not in _REPETITIONS]
                rows[node.rule.name, *wildcards].append(node)
        return rows.values()

    def _version(self, job: Job) -> tuple[str, ...]:
        """Return the former fingerprints of what was edited since a job."""
        recorded = self._records.code(job)
        return tuple(recorded.get(name, "") for name in self._records.edited_code(job))

    def _refuse(self, edited: dict[Any, Job]) -> None:
        title = next(iter(edited.values())).title
        error = ConfigError(
            f"the seeds or splits of {title} would mix versions of the code: {self._edits(edited.values())}",
            self._hint(edited),
        )
        if not self._workflow.dryrun:
            raise error
        logger.warning(printable(f"A run would stop: {error}", keep="\n"))

    def _edits(self, jobs: Iterable[Job]) -> str:
        names = {name for job in jobs for name in self._records.edited_code(job)}
        return f"{' and '.join(sorted(names))} changed"

    def _hint(self, nodes: Collection[Any]) -> str:
        return f"`--forcerun {self._to_force(nodes)}` reruns them, and `--touch` accepts them"

    def _to_force(self, nodes: Collection[Any]) -> str:
        """Return the rules and files that repeat these nodes and what follows them, but no others."""
        dag = self._workflow.dag
        successors = {later for node in nodes for later in dag.depending.get(node, ())}
        first = set(nodes).difference(dag.bfs(dag.depending, *successors))
        other_rules = {node.rule for node in dag.jobs if node not in nodes}
        # Snakemake cannot force a file in a bucket.
        rules = {node.rule for node in first if node.rule not in other_rules or node.output[0].is_storage}
        files = sorted(shlex.quote(str(node.output[0])) for node in first if node.rule not in rules)
        are_plain = not any("'" in file for file in files)  # quotes would hide the braces from the shell
        if len(files) > _MOST_FILES and are_plain:
            files = packed(files)
        return " ".join([*sorted(rule.name for rule in rules), *files])
