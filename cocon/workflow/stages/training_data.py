"""The data that a pretraining depends on: its training videos and their frames, and no other videos.

The table and the shards that it reads hold the test videos too, so one more test video writes them anew. From
then on the record of the training alone decides whether it runs again: while it is up to date, they are left
out of its inputs. (Snakemake's ``ancient`` would hide the reasons of all later jobs.)
"""

import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import partial

from cocon.config import merged
from cocon.config.keys_read import Document
from cocon.datasets.identity import identity_of_training
from cocon.datasets.splits import pretraining_videos
from cocon.registry.views import SECOND_VIDEO, by_origin, view_named
from cocon.workflow.jobs import IsForced, Job
from cocon.workflow.project import Project
from cocon.workflow.stages import extraction, observed
from cocon.workflow.stages.readings import reading_settings

#: in the record of a training: its table and shards were written anew for other test videos
_RELISTED = "relisted"


@dataclass(frozen=True)
class TrainingData:
    """The data of one pretraining.

    Attributes:
        project: the project of the training.
        dataset: the name of the data set.
        split: the split whose training videos are read, or ``common`` or ``all``.
        views: the views whose shards are read.
        result: a file that the training writes at its end.
    """

    project: Project
    dataset: str
    split: str
    views: list[str]
    result: str

    @property
    def table(self) -> str:
        """The path of the table that the training reads."""
        return self.project.paths.training_videos(self.dataset, self._suffix)

    def depends(self) -> Document:
        """Return the part of the training's record that identifies its data."""
        config = self.project.config
        lists = self.project.lists
        owner = config.owner_of_shards(self.dataset)
        identity = {
            "videos": lists.training(self.dataset, self.split),
            "extraction": extraction_settings(self.project, self.dataset, self.views),
            "shards": config.shard_count(self.dataset),
        }
        if self._observed:
            identify = partial(observed.identity, self.project, self.dataset, split=self.split)
            identity["training signals"] = {view: identify(view) for view in self._observed}
        for origin in self._second_videos:
            videos = pretraining_videos(lists.pretrained(self.dataset), self.split)
            identity[f"training videos of {origin}"] = lists.second_videos(self.dataset, origin, videos)
        if config.datasets[owner].precomputed:
            videos = pretraining_videos(lists.pretrained(self.dataset), self.split)
            identity |= lists.precomputed(owner, self.views, videos)
        if config.recipe_of(self.dataset).pretraining.reads_labels:
            identity["labels"] = self._table_job().depends["labels"]
        return identity

    def outlasts_change_of_videos(self, training: Job, outputs: Iterable[str]) -> bool:
        """Return whether a finished training agrees with its record, though the list of videos has changed.

        The record identifies the training videos, so the change is one of other videos, or within the
        training's :mod:`retraining threshold <cocon.workflow.records.retraining>`.
        """
        records = self.project.records
        start = training.inputs["start"]
        if not all(map(os.path.exists, [*outputs, *start])) or any(map(self._newer, start)):
            return False
        if records.reasons(training) or records.is_pending(training):
            return False
        recorded = records.settings(training)
        if _RELISTED in recorded or self._newer(self.table):
            return True
        table_state = self.project.times.state_of(self.table)
        if table_state and table_state.is_damaged:  # written again, it would have today's labels and paths
            return True
        if not any(map(records.reasons, self._listing_jobs())):
            return False
        records.note(training.results, {"with": recorded | {_RELISTED: True}})  # the list may be changed back
        return True

    def is_made_again(self, is_forced: IsForced) -> bool:
        """Return whether the command line forces the table or any shard that the training reads."""
        if is_extraction_forced(self.project, self.dataset, self.views, is_forced):
            return True
        return is_forced(["index_for_pretraining"], [self.table])

    def read_provenance(self, training: Job) -> Document:
        """Recover :meth:`depends` from the table and shards that a training has read.

        A record may lack it, or be lost.
        """
        records = self.project.records
        owner = self.project.config.owner_of_shards(self.dataset)
        settings = {} if records.settings(training) else training.depends
        shards = [self.project.paths.among_results(owner, view, "00000") for view in self.views]
        if any(map(self._newer, [self.table, *shards])):
            return merged(settings, self.depends(), {"videos": {"rows": "unknown"}})
        extracted: list[Document] = []
        for view in self._pictures:
            job = extraction.extract(self.project, owner, "00000", view)
            records.reasons(job)  # completes its record, too
            extracted.append({**job.depends, **records.settings(job)}["extraction"])
        table_settings = records.settings(self._table_job())
        # Results without this table were trained from the manifest.
        table_path = self.table if os.path.exists(self.table) else self.project.paths.manifest(self.dataset)
        return {
            **settings,
            **self.depends(),
            **({"labels": table_settings["labels"]} if "labels" in table_settings else {}),
            "videos": identity_of_training(table_path, self.split) or self.depends()["videos"],
            "extraction": merged(*extracted),
        }

    @property
    def _pictures(self) -> list[str]:
        return [view for view in self.views if view_named(view).is_picture]

    @property
    def _observed(self) -> list[str]:
        return [view for view in self.views if view in self.project.config.stored_signals_of(self.dataset)]

    @property
    def _second_videos(self) -> list[str]:
        return [origin for origin in by_origin(self._pictures) if origin]

    @property
    def _suffix(self) -> str:
        return self.project.table_suffix(self.dataset, self.split)

    def _table_job(self) -> Job:
        return extraction.index_for_pretraining(self.project, self.dataset, self._suffix)

    def _listing_jobs(self) -> list[Job]:
        """Return the jobs whose records would show a change of the list of videos."""
        config = self.project.config
        owner = config.owner_of_shards(self.dataset)
        views = [*self._observed, *(origin + SECOND_VIDEO for origin in self._second_videos)]
        views += config.datasets[owner].precomputed.keys() & self.views
        jobs = [job for view in views for job in writers(self.project, self.dataset, view)]
        if jobs or os.path.exists(self.table):
            return [self._table_job(), *jobs]
        return list(writers(self.project, self.dataset, self.views[0]))

    def _newer(self, path: str) -> bool:
        """Return whether a file was written after the training."""
        return is_newer(self.project, path, self.result)


def extraction_settings(project: Project, dataset: str, views: Iterable[str]) -> Document:
    """Return the settings with which the pictures among some views of a data set are extracted."""
    owner = project.config.owner_of_shards(dataset)
    pictures = [view for view in views if view_named(view).is_picture]
    settings = project.config.extraction_of(owner).in_use(pictures)
    for origin in by_origin(pictures):
        settings |= reading_settings(project, owner, origin)
    return settings


def is_extraction_forced(project: Project, dataset: str, views: Iterable[str], is_forced: IsForced) -> bool:
    """Return whether the command line forces any shard of some views of a data set."""
    config = project.config
    owner = config.owner_of_shards(dataset)
    passes = extraction.passes(config.recipe_of(owner), config.views_of(owner).of_video)
    for view in views:
        extracted_together = next((together for together in passes if view in together), (view,))
        rule = "extract_persons" if len(extracted_together) > 1 else "extract"
        if view in config.stored_signals_of(dataset):
            rule = "extract_signals"
        shards = [shard for name in extracted_together for shard in project.paths.shards(dataset, name)]
        # A view that gets other settings is forced past a stop. These are in the records of trainings too.
        changes = (key for job in writers(project, dataset, view) for key in project.records.changes(job))
        if is_forced([rule], shards) and not any(key.startswith("extraction.") for key in changes):
            return True
    return False


def writers(project: Project, dataset: str, view: str) -> Iterator[Job]:
    """Yield the jobs that write the shards from which a data set reads a view."""
    owner = project.config.owner_of_shards(dataset)
    if view in project.config.stored_signals_of(dataset):
        yield observed.extract_signals(project, owner, view)
        return
    for number in range(project.config.shard_count(dataset)):
        yield extraction.extract(project, owner, f"{number:05d}", view)


def is_newer(project: Project, path: str, other: str) -> bool:
    """Return whether the content of a file was made after that of another; False if either is missing."""

    def time_of(file: str) -> float:
        return project.times.of(file) or os.path.getmtime(file)

    try:
        return time_of(path) > time_of(other)
    except OSError:
        return False
