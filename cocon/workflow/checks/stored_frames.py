"""Refuses an extraction that needs videos which are gone, before it replaces their stored frames."""

import logging
from collections import defaultdict
from collections.abc import Iterable

from cocon.datasets.findings import advice_on_missing, are_too_many, named
from cocon.datasets.identity import tracked
from cocon.errors import DatasetError
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.records.moved import without_frames

log = logging.getLogger(__name__)


def check_extractions(project: Project, jobs: Iterable[tuple[Job, bool]]) -> None:
    """Check the planned jobs, each with whether it starts afresh. Warn if they go on without some videos.

    Raises:
        DatasetError: they cannot take over the frames of gone videos, and these are too many.
    """
    titles_by_dataset: dict[str, set[str]] = defaultdict(set)
    for job, starts_afresh in jobs:
        if job.gone and (starts_afresh or _loses_frames(project, job)):
            titles_by_dataset[job.dataset].add(job.title)
    for dataset, titles in sorted(titles_by_dataset.items()):
        settings = project.config.datasets[dataset]
        gone = project.lists.gone(dataset)
        total = len(project.lists.listing(dataset).stored)
        views = listed(sorted(titles), 4, quoted=False)
        files = named(dict.fromkeys(str(video.location) for video in gone))
        if are_too_many(settings, len(gone), total, project.config.jobs.extract.max_failed_fraction):
            advice = advice_on_missing(dataset, settings) if settings.published else "put them back"
            raise DatasetError(
                f"{views} must be extracted, but {len(gone):,} of {total:,} videos are missing: {files}",
                f"run extract_{dataset} where the videos are, with the same settings, and copy all its "
                f"results; or {advice}",
            )
        log.warning("%s", printable(f"{views} will be extracted without {files}"))


def _loses_frames(project: Project, job: Job) -> bool:
    if project.records.has_other_settings(job) or not tracked(project.config.datasets[job.dataset]):
        return True
    return any(without_frames(project.config.results / shard, job.gone) for shard in job.results)
