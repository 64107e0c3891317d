"""Stops a run that would replace extractions or trainings, unless its user has asked for that.

Among the finished results that the plan replaces, it stops for:

1. those that were made with settings which the command lacks, see :mod:`cocon.wiring.forgotten_settings`;
2. those that have classes which the key ``classes`` now leaves out;
3. those that took :data:`LONG` together, if the cause is another file or key in the command, a correction, or
   a changed video of a public data set. An edit of a setting or of a user's own data asks for its reruns.
   A training that only gets more epochs loses nothing, and does not count.
4. those with other settings, if ``--rerun-triggers`` was given to keep them.

``--touch`` stops for the first two, since the records would then claim settings that the results do not have.
``--forcerun`` goes on, so a stop names all that the plan replaces. A dry run only says that it would stop.
"""

import csv
import os
import shlex
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config.advised_commands import CALLED_BY_FIT
from cocon.config.defaults import has_new_defaults
from cocon.datasets.registry import is_part
from cocon.errors import ConfigError
from cocon.evaluation.training_notes import read_lines
from cocon.shards.writer import work_folder
from cocon.text.terminal import printable, roughly
from cocon.wiring.forgotten_settings import ForgottenSettings
from cocon.wiring.request import Request
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.jobs import LABELLED_VIDEOS, Job
from cocon.workflow.records.runs import classes_of_run

#: In seconds. Less work is made again over night.
LONG = 12 * 3600
_NEW_FOLDER = "keep them by setting `results` to a new folder"

#: nodes of Snakemake's graph, each with its job
Jobs = Mapping[Any, Job]


class Replacements(PartOfRun):
    """The costly results of a project that a run would replace."""

    def __init__(self, run: Run, reruns: Reruns, request: Request, settings: ForgottenSettings) -> None:
        super().__init__(run)
        self._reruns = reruns
        self._request = request
        self._settings = settings

    def check(self) -> None:
        """Raise a ConfigError that says how to keep the results, and how to replace them on purpose."""
        if not self._request.is_run:
            return
        if os.environ.get(CALLED_BY_FIT):  # its arguments are all its settings, and it takes no files
            return
        for error in self._errors():
            if self._request.is_real_run:
                raise error
            logger.warning(printable(f"A run would stop: {error}", keep="\n"))

    def _errors(self) -> Iterator[ConfigError]:
        outdated_by_dataset: dict[str, dict[Any, Job]] = defaultdict(dict)
        dag = self._workflow.dag
        for node, job in self._reruns.with_costly_jobs(dag.jobs):
            if (self._workflow.touch or dag.needrun(node)) and self._is_outdated(job):
                outdated_by_dataset[job.dataset][node] = job
        errors = [
            self._for_forgotten_settings(outdated) or self._for_fewer_classes(dataset, outdated)
            for dataset, outdated in outdated_by_dataset.items()
        ]
        if not any(errors) and not self._workflow.touch:
            errors.append(self._for_ignored_settings() or self._for_long_work())
        return filter(None, errors)

    def _is_outdated(self, job: Job) -> bool:
        """Return whether a job's record is out of date, or its shard is half done."""
        if self._workflow.touch:
            return bool(self._records.changes(job))
        if self._records.settings(job):
            return bool(self._records.reasons(job))
        return not job.is_training and work_folder(self._records.root / job.results[0]).exists()

    def _effect(self, jobs: Jobs) -> str:
        """Say what going on would do to the results of some jobs, and to all others that it discards."""
        touch = self._workflow.touch
        lost = jobs if touch else {**jobs, **self._without_continued(self._replaced())}
        seconds = self._seconds_of(lost)
        results = f"results that took {roughly(seconds)} to compute" if seconds >= LONG else "these results"
        first = self._first_of(lost)
        certain = {job.title for node, job in lost.items() if node in first or self._is_outdated(job)}
        verb = "record other settings for" if touch else "replace"
        effect = f"{verb} {results}: {', '.join(sorted(certain))}"
        if following := sorted({job.title for job in lost.values()} - certain):
            effect += f"; and, unless their inputs come out as before, {', '.join(following)}"
        return effect

    def _way_on(self, to_force: str) -> str:
        action = "go on" if self._workflow.touch else "replace them"
        return f"{action} by adding `--forcerun {shlex.quote(to_force)}`"

    def _for_forgotten_settings(self, outdated: Jobs) -> ConfigError | None:
        lacking = self._settings.lacking(outdated)
        first = self._first_of(lacking)
        if not first or any(map(self._reruns.is_node_forced, first)):
            return None
        way_on = self._way_on(self._to_force(first[0], lacking))
        return self._settings.error(lacking, lacking[first[0]], self._effect(lacking), way_on)

    def _for_fewer_classes(self, dataset: str, outdated: Jobs) -> ConfigError | None:
        original = self._config.original_of(dataset)
        section = self._config.datasets[original]
        if not is_part(section) or self._reruns.is_forced(["index"], [self._project.paths.manifest(dataset)]):
            return None
        chosen = section.chosen_classes

        def loses_classes(job: Job) -> bool:
            if not any(key.startswith(("videos.", LABELLED_VIDEOS)) for key in self._records.changes(job)):
                return False
            former = classes_of_run(self._config.results / original, self._records.run(job), original)
            return not former or not former <= chosen

        losing = {node: job for node, job in outdated.items() if loses_classes(job)}
        first = self._first_of(losing)
        if not first or any(map(self._reruns.is_node_forced, first)):
            return None
        # Forcing the extractions themselves would discard the frames of the classes that stay.
        to_force = self._to_force(first[0], losing) if self._workflow.touch else "index"
        effect = self._effect(losing)
        return ConfigError(
            f"`classes` leaves out videos that {dataset} was made with, and so the run would {effect}",
            f"{_NEW_FOLDER}, or {self._way_on(to_force)}",
        )

    def _for_ignored_settings(self) -> ConfigError | None:
        jobs = self._replaced() if self._reruns.wants_to_ignore_settings else {}
        for node, job in jobs.items():
            is_changed = self._records.settings(job) and self._records.has_other_settings(job)
            if is_changed and not self._records.fault(job) and not self._reruns.is_node_forced(node):
                return ConfigError(
                    f"--rerun-triggers cannot ignore changed settings, which {self._effect(jobs)}",
                    "`--touch` keeps the results as they are; to replace them, add `params` to the triggers",
                )
        return None

    def _for_long_work(self) -> ConfigError | None:
        dag = self._workflow.dag
        replaced = self._replaced()
        first = self._first_of(replaced)
        was_accepted = any(map(self._records.is_pending, replaced.values()))
        if was_accepted or any(map(self._reruns.is_node_forced, first)):
            return None
        causes = {node: cause for node in first if (cause := self._unasked_cause(node, replaced[node]))}
        unasked = {node: replaced[node] for node in dag.bfs(dag.depending, *causes) if node in replaced}
        lost = self._without_continued(unasked)
        if self._seconds_of(lost) < LONG:
            return None
        node, cause = next(iter(causes.items()))
        return ConfigError(
            f"the run would {self._effect(lost)}; the cause: {cause}",
            f"{_NEW_FOLDER}, or accept them as they are with `--touch`, or "
            f"{self._way_on(self._to_force(node, unasked))}",
        )

    def _replaced(self) -> Jobs:
        planned = self._reruns.with_costly_jobs(self._workflow.dag.needrun_jobs())
        return {node: job for node, job in planned if self._replaces(job)}

    def _without_continued(self, jobs: Jobs) -> Jobs:
        first = set(self._first_of(jobs))  # a training starts anew if one of its inputs is replaced
        return {node: job for node, job in jobs.items() if node not in first or not job.continues()}

    def _replaces(self, job: Job) -> bool:
        """Return whether a job replaces its stored result. An extraction keeps the frames of its videos."""
        is_in_bucket = self._config.shard_storage and not job.is_training
        if not (is_in_bucket or (self._records.root / job.results[0]).exists()):
            return False
        return job.is_training or bool(self._records.settings(job) and self._records.has_other_settings(job))

    def _unasked_cause(self, node: Any, job: Job) -> str:
        """Return why a job's results are out of date, or "" if the user's own edit is the cause."""
        reasons = ", ".join(self._records.reasons(job))
        if not reasons and self._workflow.dag.reason(node).updated_input:
            reasons = "an earlier run has replaced their inputs"
        if has_new_defaults(job.dataset):
            return ""
        if self._records.fault(job):
            return reasons
        if self._config.datasets[job.dataset].own and self._records.has_only_other_videos(job):
            return ""
        has_other_files = self._records.changes(job).keys() == {"videos.files"}
        return reasons if has_other_files or not self._settings.has_same_sources(job) else ""

    def _seconds_of(self, jobs: Jobs) -> float:
        """Return how long some jobs took, added up. What was not measured counts as nothing."""
        benchmarks = set()
        of_pretrainings = 0.0
        for node, job in jobs.items():
            # The benchmark of a resumed training has only its last attempt.
            if logged := _seconds_in_log(self._records.root / job.results[0]):
                of_pretrainings += logged
            elif node.benchmark:
                benchmarks.add(Path(node.benchmark))
                if shard := node.wildcards.get("shard"):  # `extract_in_one_pass` may have done its work
                    benchmarks.add(Path(node.benchmark).with_name(f"all_{shard}.tsv"))
        return of_pretrainings + sum(map(_seconds_in_benchmark, benchmarks))

    def _first_of(self, jobs: Jobs) -> list[Any]:
        """Return the nodes that follow none of the others, in the order of their results."""
        dag = self._workflow.dag
        successors = {later for node in jobs for later in dag.depending[node]}
        following = set(dag.bfs(dag.depending, *successors))
        return sorted(jobs.keys() - following, key=lambda node: jobs[node].results)

    def _to_force(self, node: Any, replaced: Collection[Any]) -> str:
        """Return what ``--forcerun`` takes for a node: its rule, unless that would repeat further results."""
        is_whole_rule = all(other in replaced for other in self._workflow.dag.jobs if other.rule is node.rule)
        return str(node.rule.name if is_whole_rule or node.output[0].is_storage else node.output[0])


def _seconds_in_log(file: Path) -> float:
    """Return the time of all epochs in a training's log, or 0 for another file."""
    with suppress(OSError, TypeError):
        rows = read_lines(file) if file.suffix == ".jsonl" else ()
        return float(sum(row.get("data_seconds", 0) + row.get("compute_seconds", 0) for row in rows))
    return 0.0


def _seconds_in_benchmark(file: Path) -> float:
    with suppress(OSError, ValueError, TypeError, KeyError), file.open(encoding="utf-8") as lines:
        return sum(float(row["s"]) for row in csv.DictReader(lines, delimiter="\t"))
    return 0.0
