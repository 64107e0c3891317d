"""Decides which jobs Snakemake repeats, says why, and keeps an interrupted run from leaving stale results.

For our rules, records replace Snakemake's rerun triggers, except for the times of files. A job whose record
names other settings than the configuration gets one more input, a marker that is newer than every result.
So ``--rerun-triggers mtime`` cannot keep a result after a change of its settings, as ``--touch`` does, and
such a run stops before it replaces an extraction or a training.

In this module, a ``node`` is a job in Snakemake's graph, and a ``job`` is our description of it.
"""

import sys
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from pathlib import Path
from time import time_ns
from typing import Any

from snakemake.logging import logger
from snakemake.settings.types import RerunTrigger

from cocon.datasets.findings import named
from cocon.registry.rules import rule_named
from cocon.text.terminal import printable
from cocon.wiring.patches import options, planning
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.checks.stored_frames import check_extractions
from cocon.workflow.jobs import Job
from cocon.workflow.project import Paths, Project
from cocon.workflow.records.moved import without_frames
from cocon.workflow.stages import given_encoders

MARKER = Path(".snakemake/settings_changed")
_TRIGGERS_OF_PROFILES = {RerunTrigger.MTIME, RerunTrigger.PARAMS, RerunTrigger.INPUT}


def _names_triggers() -> bool:
    """Return whether the command line has ``--rerun-triggers``."""
    return any(word.partition("=")[0] == "--rerun-triggers" for word in sys.argv)


def _cause_of(reason: Any) -> tuple[str, Collection[str]] | None:
    """Return Snakemake's reason for a job in a few words, with the files that follow them."""
    changed = set(reason.updated_input) - {str(MARKER)}
    if reason.forced:
        return "the command line forces it, or its last run was cut short", ()
    if changed:
        return "it is older than", changed
    if reason.updated_input_run:
        return "this run replaces its input", reason.updated_input_run
    if reason.missing_output:
        return "there is no", reason.missing_output
    return None  # an interrupted rerun, which has been named


class Reruns(PartOfRun):
    """The repeated jobs of a project in a run.

    Attributes:
        datasets: the data sets of all jobs that were considered so far, up to date or not.
        own_rules: the names of our rules, and of a user's that inherit from them.
        wants_to_ignore_settings: whether ``--rerun-triggers`` leaves out ``params``.
    """

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self._job_functions: dict[object, Callable[[Any], Job]] = {}
        self._prepared_nodes: set[Any] = set()
        self._demanded_nodes: set[Any] = set()
        self._forced_rules: set[Any] = set()
        self._forced_files: set[str] = set()
        self._changed_results: set[tuple[str, ...]] = set()
        self._said: set[str] = set()
        self._named_files: dict[tuple[str, str], str] = {}
        self.wants_to_ignore_settings = False
        self.own_rules: set[str] = set()
        self.datasets: set[str] = set()

    def register(self, record_parameter: object, job_function: Callable[[Any], Job]) -> None:
        """Note the function from wildcards to a job, for the rule that has this ``params.record``."""
        self._job_functions[record_parameter] = job_function

    def before_planning(self, own_rules: Collection[str]) -> None:
        """Apply ``--rerun-triggers``, ``--list-changes``, ``--summary``, and a forced table for pretraining.

        Args:
            own_rules: the names of our rules. Any others are a user's, and rerun as in plain Snakemake.
        """
        triggers = set(self._workflow.dag_settings.rerun_triggers)
        is_from_our_profile = triggers == _TRIGGERS_OF_PROFILES and not _names_triggers()
        of_other_rules = set(RerunTrigger) if is_from_our_profile else set(triggers)
        self.wants_to_ignore_settings = _names_triggers() and RerunTrigger.PARAMS not in triggers
        if triggers == set(RerunTrigger) and not _names_triggers():
            triggers = set()  # Snakemake's default without a profile, which would repeat all after an upgrade
        self._records.repeats_edited_code = RerunTrigger.CODE in triggers
        triggers -= {RerunTrigger.PARAMS, RerunTrigger.INPUT}  # the records stand in for these two
        planning.set_rerun_triggers(self._workflow, {RerunTrigger.MTIME, *triggers})
        rules = self._workflow.rules
        self.own_rules = {
            rule.name for rule in rules if rule.name in own_rules or self._job_function_of(rule)
        }
        if any(rule.name not in self.own_rules for rule in rules):
            planning.add_rerun_triggers(self._workflow, of_other_rules, except_for=self.own_rules)
        # Later, Snakemake adds the incomplete files of an interrupted run, whose work must be continued.
        self._forced_rules, self._forced_files = planning.forced_rules_and_files(self._workflow)
        self._project.is_forced = self.is_forced
        planning.list_changes_by(self._workflow.dag, self.has_changed)
        planning.summarise_by(self._workflow, self.has_changed, self.own_rules)
        # Not the project's paths: to find whose table a variant shares, they would list its videos.
        paths = Paths(self._config)
        for dataset in self._config.datasets:
            if self.is_forced(["index_for_pretraining"], [paths.training_videos(dataset)]):
                self._project.lists.use_current_roles(dataset)

    def is_forced(self, rule_names: Collection[str], files: Collection[str]) -> bool:
        """Return whether the command line repeats any of some files, which these rules make."""
        rules = [rule for rule in self._workflow.rules if self._own_name(rule.name) in rule_names]
        if self._forced_rules.intersection(rules) or self._forced_files.intersection(files):
            return True
        if not self._records.repeats_edited_code:
            return False
        for file in files:
            producers = [rule for rule in rules if rule.is_producer(file)]
            if producers and all(
                planning.command_was_edited(self._workflow, rule, file) for rule in producers
            ):
                return True
        return False

    def marker_if_changed(self, job: Job) -> list[str]:
        """Return the input that repeats a job, and say why; an empty list if its record is up to date."""
        if not self._workflow.is_main_process:
            return []
        if job.dataset in self._config.datasets:
            self.datasets.add(job.dataset)
        reasons = self._records.reasons(job, touch=self._workflow.touch)
        if reasons:
            self._explain(job, reasons)
        elif returned := self._returned_videos(job):
            self.say_once(f"{job.title}: the source file of {named(returned)} exists again")
        elif not self._records.is_pending(job):
            return []
        elif self._records.is_damaged(job):
            self.say_once(f"{job.title}: its record is damaged")
        else:
            self.say_once(f"{job.dataset}: a rerun was interrupted, and is continued; --touch cancels it")
        return self.marker_of_change(job)

    def marker_of_change(self, job: Job) -> list[str]:
        """Return the input that repeats a job whose results are out of date, and not merely damaged."""
        self._changed_results.add(job.results)
        return self.marker()

    def _returned_videos(self, job: Job) -> list[str]:
        """Return the videos that an extraction had to go without, and whose files are back."""
        if not job.caches or not (returned := self._records.returned_videos(job)):
            return []
        return sorted(without_frames(self._records.root / job.results[0], returned))

    def marker(self) -> list[str]:
        """Return an input that is newer than every result, and so repeats any job."""
        MARKER.parent.mkdir(exist_ok=True)
        MARKER.write_text(str(time_ns()))  # Snakemake also compares the content of a small input
        return [str(MARKER)]

    def after_planning(self) -> None:
        """Refuse a plan that ignores ``--forcerun``, or would lose encoders or frames; explain the others."""
        dag = self._workflow.dag
        forced = self._workflow.dag_settings.forcerun
        if forced and not any(dag.needrun_jobs()) and not self._workflow.dag_settings.until:
            raise options.nothing_selected("--forcerun", map(str, forced))
        if self._workflow.touch:
            return
        planned = list(self.with_jobs(dag.needrun_jobs()))
        if not any(dag.reason(node).forced for node in dag.needrun_jobs()):
            for node, job in planned:
                if rule_named(self._own_name(node.rule.name)).pretrains:
                    given_encoders.refuse_to_overwrite(self._project, job)
        check_extractions(self._project, [(job, self.starts_afresh(node, job)) for node, job in planned])
        self._explain_trainings(planned)

    def _explain_trainings(self, planned: Iterable[tuple[Any, Job]]) -> None:
        """Say why each finished training runs again, where its record has not, and name the files."""
        causes: dict[tuple[str, str], set[str]] = defaultdict(set)
        for node, job in planned:
            if not job.is_training or not self._records.settings(job):
                continue
            if self._records.reasons(job):
                if self._records.has_other_videos(job) and isinstance(table := job.inputs.get("videos"), str):
                    self._name_files(f"files of {job.dataset} since its pretraining", job.dataset, table)
            elif cause := _cause_of(self._workflow.dag.reason(node)):
                words, files = cause
                causes[job.title, words].update(files)
        for (title, words), files in sorted(causes.items()):
            self.say_once(f"{title}: {words} {named(sorted(files))}".strip())

    def before_jobs(self, begun: Collection[str]) -> None:
        """Mark forced jobs and their successors as pending, and drop their caches, unless ``begun``."""
        dag = self._workflow.dag
        self._prepared_nodes.update(
            node for node in dag.needrun_jobs() if any(file in begun for file in node.output)
        )
        nodes = [node for node in dag.needrun_jobs() if node not in self._prepared_nodes]
        self._prepared_nodes.update(nodes)
        # Nothing but the command line repeats these, so the next command would not know of them.
        forced = [node for node in nodes if dag.reason(node).forced or self._is_repeated_for_code(node)]
        # One that is out of date anyway is forced past a stop, and what follows it depends on what comes out.
        current = [node for node in forced if not self.has_changed(node, "params")]
        demanded = [*filter(self.is_node_forced, current), *filter(self._is_repeated_for_code, forced)]
        self._demanded_nodes.update(dag.bfs(dag.depending, *demanded))
        pending = {*forced, *filter(self.is_asked_for, dag.bfs(dag.depending, *forced))}
        for _, job in self.with_jobs(pending.intersection(nodes)):
            self._records.mark_pending(job)
        self._records.save()
        for node, job in self.with_jobs(nodes):
            if self.starts_afresh(node, job):
                for cache in job.caches:
                    cache.unlink(missing_ok=True)

    def starts_afresh(self, node: Any, job: Job) -> bool:
        """Return whether a job must not take over any of its former work."""
        return self.is_node_forced(node) or bool(self._records.edited_code(job) or self._records.fault(job))

    def is_node_forced(self, node: Any) -> bool:
        """Return whether the command line forces a node, by its rule or by one of its files."""
        return node.rule in self._forced_rules or not self._forced_files.isdisjoint(node.output)

    def is_asked_for(self, node: Any) -> bool:
        """Return whether the command line or its record repeats a node, whatever becomes of its inputs."""
        if self.is_node_forced(node) or node in self._demanded_nodes:
            return True
        return any(job.results in self._changed_results for _, job in self.with_jobs([node]))

    def with_jobs(self, nodes: Iterable[Any]) -> Iterator[tuple[Any, Job]]:
        """Yield the nodes that keep a record, each with its job."""
        for node in nodes:
            if job_function := self._job_function_of(node.rule):
                yield node, job_function(node.wildcards)

    def with_costly_jobs(self, nodes: Iterable[Any]) -> Iterator[tuple[Any, Job]]:
        """Yield the extractions and the trainings among some nodes, each with its job."""
        return ((node, job) for node, job in self.with_jobs(nodes) if job.is_costly)

    def job_in(self, project: Project, node: Any) -> Job:
        """Return the job that a node with a record would have in a project with other settings."""
        job_function = self._job_function_of(node.rule)
        assert job_function, node
        return job_function({**dict(node.wildcards.items()), "project": project, "config": project.config})

    def _job_function_of(self, rule: Any) -> Callable[[Any], Job] | None:
        """Return the function from wildcards to a job if a rule, or the one it inherits, keeps a record."""
        record_parameter = rule.params.get("record")
        return self._job_functions.get(record_parameter) if callable(record_parameter) else None

    def _is_repeated_for_code(self, node: Any) -> bool:
        return self._records.repeats_edited_code and self.has_changed(node, "code")

    def has_changed(self, node: Any, kind: str) -> bool:
        """Return whether the ``code`` of a node has changed; for any other kind, its settings or videos."""
        jobs = [job for _, job in self.with_jobs([node])]
        if kind != "code":
            return any(self._records.reasons(job) for job in jobs)
        if any(self._records.edited_code(job) for job in jobs):
            return True
        return any(planning.command_was_edited(self._workflow, node.rule, file) for file in node.output)

    def _explain(self, job: Job, reasons: list[str]) -> None:
        if not job.names_videos and self._records.has_only_other_videos(job):
            return  # the table of videos says it once for all shards and views
        self.say_once(f"{job.title}: {', '.join(reasons)}")
        if "videos" in job.depends:
            self._name_files(f"files of {job.dataset}", job.dataset)

    def _name_files(self, title: str, dataset: str, table: str = "") -> None:
        """Name the files that differ from the manifest or from a training's table, unless that was said."""
        if (dataset, table) in self._named_files:
            return
        files = self._project.lists.changed_files(dataset, table)
        if files and files not in self._named_files.values():
            self.say_once(f"{title}: {files}")
        self._named_files[dataset, table] = files

    def say_once(self, line: str) -> None:
        """Tell the user why something is repeated."""
        if line not in self._said:
            self._said.add(line)
            logger.info(printable(line), extra={"why_again": True})
