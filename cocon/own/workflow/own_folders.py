"""Lets a run follow a user's folder, whose clips are added, moved and deleted between runs.

Nothing here has an effect on a public data set.
"""

import os
from collections import defaultdict
from collections.abc import Collection
from typing import Any

from snakemake.logging import logger

from cocon.config.schema import FolderDataset
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.unlabelled import takes_any_table
from cocon.own.folder.followed_table import TableUpdate
from cocon.own.folder.following import is_followed
from cocon.own.known.refusals import refuse_likely_mistakes
from cocon.own.split.account import refuse_without_test
from cocon.own.workflow.lists import OwnLists
from cocon.registry.views import view_named
from cocon.text.terminal import printable
from cocon.wiring.follower import Follower
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import Run
from cocon.workflow.checks.locks import RunLocks
from cocon.workflow.jobs import Job
from cocon.workflow.records.lists import errors_named
from cocon.workflow.records.moved import hand_over_frames
from cocon.workflow.records.retraining import RetrainingThreshold, forget_pretrained_clips
from cocon.workflow.stages.pretrained_clips import threshold_of_job


class OwnFolders(Follower):
    """The changes of a ``project``'s folders in one run of Snakemake's ``workflow``."""

    def __init__(self, run: Run, reruns: Reruns, locks: RunLocks) -> None:
        super().__init__(run, reruns, locks)
        assert isinstance(run.project.lists, OwnLists)
        self._lists = run.project.lists
        self._prepared_nodes: set[Any] = set()
        self._thresholds: dict[tuple[str, ...], RetrainingThreshold | None] = {}
        self._records.excused_changes = self._changes_below_threshold

    def _threshold_of(self, job: Job) -> RetrainingThreshold | None:
        """Return a job's threshold as the planning has found it, since the run replaces what it reads."""
        if job.results not in self._thresholds:
            self._thresholds[job.results] = threshold_of_job(self._project, job)
        return self._thresholds[job.results]

    def _changes_below_threshold(self, job: Job) -> Collection[str]:
        threshold = self._threshold_of(job)
        return threshold.excused(self._project.records.settings(job)) if threshold else ()

    def check(self) -> None:
        """Stop if nothing is left to test, and at changes that are seldom meant, unless these are forced."""
        lists = self._lists
        for dataset, section in self._listed_folders():
            with errors_named(dataset):
                refuse_without_test(section, lists.videos(dataset))
        for dataset, comparison in sorted(lists.comparisons.items()):
            is_meant = self._reruns.is_forced(["index"], [self._project.paths.manifest(dataset)])
            if dataset in self._reruns.datasets and not is_meant:
                refuse_likely_mistakes(comparison)

    def _listed_folders(self) -> list[tuple[str, FolderDataset]]:
        """Return the user's data sets that the plan makes results of and has listed, with their names."""
        planned = set(map(self._config.original_of, self._reruns.datasets))
        return [(name, section) for name, section in self._lists.listed.items() if name in planned]

    def after_planning(self, *, is_real_run: bool) -> None:
        """Say what follows from the changes, and update the tables."""
        self._say_whether_encoders_stay()
        self._update_tables(is_real_run)

    def _say_whether_encoders_stay(self) -> None:
        """After a change of the clips, say whether the encoders are pretrained again, and why."""
        dag = self._workflow.dag
        if self._workflow.touch or not any(dag.needrun_jobs()):
            return
        trainings = defaultdict(list)
        for node, job in self._reruns.with_jobs(dag.jobs):
            threshold = self._threshold_of(job)
            if threshold and (drift := threshold.drift(self._project.records.settings(job))):
                trainings[job.dataset].append((drift, node))
        for _, drifts in sorted(trainings.items()):
            drift = max((drift for drift, _ in drifts), key=lambda drift: drift.share)
            all_stay = not any(dag.needrun(node) for _, node in drifts)
            first_rule = min(node.rule.name for _, node in drifts)
            if line := drift.decision(first_rule if all_stay else ""):
                logger.info(line, extra={"decision": True})

    def _update_tables(self, is_real_run: bool) -> None:
        """Write the tables that follow their folders, as the plan has read them. A dry run only warns."""
        for dataset in sorted(self._reruns.datasets):
            section = self._config.datasets[dataset]
            if not isinstance(section, FolderDataset) or not is_followed(section):
                continue
            update = TableUpdate(section)
            if update.is_needed and is_real_run:
                self._locks.lock(dataset)
                update.write()
            if update.changes_rows and is_real_run:
                line = f"{section.table} is updated from the folders; your edits are kept."
                logger.info(printable(line), extra={"decision": True})
            for notice in update.notices:
                logger.warning(printable(notice))

    def before_jobs(self) -> None:
        """Hand the stored frames of moved clips to the extractions of their new shards."""
        nodes = [node for node in self._workflow.dag.needrun_jobs() if node not in self._prepared_nodes]
        self._prepared_nodes.update(nodes)
        for node, job in self._reruns.with_jobs(nodes):
            shard = node.wildcards.get("shard")
            is_extraction = bool(shard and job.caches)
            if not is_extraction or not takes_any_table(self._config.datasets[job.dataset]):
                continue
            if self._project.records.has_only_other_videos(job) and not self._reruns.starts_afresh(node, job):
                self._reuse_moved_clips(job, int(shard))

    def _reuse_moved_clips(self, extraction: Job, shard: int) -> None:
        """Give an extraction the frames of those of its clips that are stored under other names."""
        dataset = extraction.dataset
        lists = self._project.lists
        paths = [self._config.results / result for result in extraction.results]
        origin = view_named(paths[0].parent.name).origin
        videos = lists.shards(dataset)[shard]
        if origin:
            videos = lists.listing(dataset).second_videos_of(origin, videos)
        sources = lists.states(dataset, videos, origin)
        with reading_of(self._config.datasets[dataset], origin).applied():
            for path in paths:
                hand_over_frames(path, videos, sources, self._project.contents(dataset))

    def save(self) -> None:
        """Store what each file is, and which clips each pretraining has, so that later runs tell changes."""
        for dataset, _ in self._listed_folders():
            self._lists.note_uses(dataset)
        dag = self._workflow.dag
        for dataset in self._reruns.datasets:
            if not os.path.exists(self._project.paths.training_videos(dataset)):
                # Deleting this table asks for a new pretraining, also if the run is interrupted.
                forget_pretrained_clips(self._config.results / dataset)
        for node, job in self._reruns.with_jobs(dag.jobs):
            if threshold := self._threshold_of(job):
                threshold.note(self._project.records.settings(job), will_run=dag.needrun(node))
