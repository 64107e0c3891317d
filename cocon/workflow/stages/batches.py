"""Decides whether a data set is pretrained with the paper's global batch, which is the default.

``batch_size`` is only an upper limit, which each training lowers to its videos. Records note the limit, so
finished encoders stay when a few videos leave.
"""

from functools import lru_cache

from cocon.config.schema import Pretraining
from cocon.data.training_videos import check_batches
from cocon.datasets.manifest import Video
from cocon.datasets.splits import limited_to, pretraining_splits, with_labels_to_choose_by
from cocon.errors import DatasetError
from cocon.workflow.project import Project


@lru_cache
def pretraining_of(project: Project, dataset: str) -> Pretraining:
    """Return the settings to pretrain with. They lack the default global batch unless all splits fill it.

    Raises:
        CoConError: the videos cannot be listed, or a global batch cannot be divided among the processes.
    """
    config = project.config
    settings = config.recipe_of(dataset).pretraining
    jobs = config.jobs
    processes = {"stage1": jobs.pretrain_stage1.processes, "stage2": jobs.pretrain_stage2.processes}
    for split in pretraining_splits(config.datasets[dataset], project.lists.videos(dataset)):
        try:
            check_batches(rows_of_split(project, dataset, split), split, settings, config.seed, processes)
        except DatasetError:  # a training that is planned is checked again
            return settings.without_default_global_batch()
    return settings


def rows_of_split(project: Project, dataset: str, split: str) -> list[Video]:
    """Return the rows of the table that the pretraining of a split reads."""
    videos = project.lists.pretrained(dataset)
    if not project.lists.splits_independent(dataset):
        return videos
    return limited_to(with_labels_to_choose_by(project.config.datasets[dataset], videos), split)
