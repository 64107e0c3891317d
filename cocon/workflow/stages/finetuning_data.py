"""The data that a fine-tuning depends on: its labelled training videos and their frames.

The manifest and the shards that it reads hold the test videos too, so another test set writes them anew. From
then on the record of the fine-tuning decides whether it runs again, as that of a
:mod:`pretraining <cocon.workflow.stages.training_data>` does.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from cocon.config.keys_read import Document
from cocon.datasets.identity import table_of, tracked
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.files import fingerprint
from cocon.registry.views import by_origin, view_named
from cocon.shards.format import FileState
from cocon.workflow.jobs import LABELLED_VIDEOS, IsForced, Job
from cocon.workflow.project import Project
from cocon.workflow.stages import extraction, observed
from cocon.workflow.stages.training_data import extraction_settings, is_extraction_forced, is_newer, writers


@dataclass(frozen=True)
class FinetuningData:
    """The data of one fine-tuning.

    Attributes:
        project: the project of the training.
        dataset: the name of the data set.
        split: the split whose labelled training videos are read.
        views: the views whose shards are read.
        classifier: the file that the training writes.
    """

    project: Project
    dataset: str
    split: str
    views: list[str]
    classifier: str

    def depends(self) -> Document:
        """Return the part of the training's record that identifies its data."""
        lists = self.project.lists
        labelled = self._identity(lists.videos(self.dataset), lists.files(self.dataset))
        return {LABELLED_VIDEOS: labelled, "frames": self._frames()}

    def outlasts_change_of_videos(self, training: Job, is_forced: IsForced) -> bool:
        """Return whether a finished training agrees with its record, though the manifest has changed."""
        records = self.project.records
        encoder = str(training.inputs["encoder"])
        if not os.path.exists(self.classifier) or self._is_newer(encoder):
            return False
        if records.reasons(training) or records.is_pending(training):
            return False
        if LABELLED_VIDEOS not in records.settings(training):
            return False
        if is_forced(["finetune"], [self.classifier]) or is_forced(["index"], [self._manifest]):
            return False
        if is_extraction_forced(self.project, self.dataset, self.views, is_forced):
            return False
        return self._is_newer(self._manifest) or bool(records.reasons(self._manifest_job()))

    def read_provenance(self, training: Job) -> Document:
        """Recover what the record of a finished training lacks."""
        if not self.project.records.settings(training):
            return training.depends
        return {"flips": training.depends["flips"], **self._depends_as_trained()}

    def _depends_as_trained(self) -> Document:
        """Recover :meth:`depends` from the manifest and the shards; nothing if they have changed since."""
        records = self.project.records
        inputs = [self._manifest, *self.project.paths.shards_read(self.dataset, self.views)]
        if not os.path.exists(self._manifest) or any(map(self._is_newer, inputs)):
            return {}
        jobs = (job for view in self.views for job in writers(self.project, self.dataset, view))
        if any(map(records.reasons, jobs)):
            return {}
        if not records.reasons(self._manifest_job()):
            return self.depends()
        videos = read_manifest(Path(self._manifest))
        is_tracked = tracked(self.project.config.datasets[self.dataset])
        files = {video.id: video.source for video in videos} if is_tracked else None
        return self.depends() | {LABELLED_VIDEOS: self._identity(videos, files)}

    def _identity(self, videos: Sequence[Video], files: Mapping[str, FileState] | None) -> str:
        """Return a fingerprint of the training videos, and of the classes, which include the tested ones."""
        classes = {video.label for video in videos if video.splits.get(self.split) in (TRAIN, TEST)}
        trained = table_of(self._trained(videos), files, labels=True, split=self.split)
        return fingerprint([trained, sorted(classes - {""})])

    def _trained(self, videos: Sequence[Video]) -> list[Video]:
        return [video for video in videos if video.label and video.splits.get(self.split) == TRAIN]

    def _frames(self) -> Document:
        """Return how the views were extracted, and what they were made from besides the videos."""
        config = self.project.config
        lists = self.project.lists
        owner = config.owner_of_shards(self.dataset)
        trained = self._trained(lists.videos(self.dataset))
        frames = extraction_settings(self.project, self.dataset, self.views)
        for view in self.views:
            if view in config.stored_signals_of(self.dataset):
                stored = observed.extract_signals(self.project, owner, view).depends
                frames[view] = {key: stored[key] for key in ("signals", "scale from")}
        pictures = [view for view in self.views if view_named(view).is_picture]
        for origin in filter(None, by_origin(pictures)):
            frames[f"videos of {origin}"] = lists.second_videos(self.dataset, origin, trained)
        return frames | lists.precomputed(owner, self.views, trained)

    @property
    def _manifest(self) -> str:
        return self.project.manifest(self.dataset, self.split)

    def _manifest_job(self) -> Job:
        suffix = self.project.table_suffix(self.dataset, self.split)
        return extraction.index(self.project, self.dataset, suffix)

    def _is_newer(self, path: str) -> bool:
        return is_newer(self.project, path, self.classifier)
