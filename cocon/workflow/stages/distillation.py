"""The job that distils poses or masks into MobileNet's keypoint head; see :mod:`cocon.student`.

Its arguments are the wildcards of its rule. It is kept or repeated as a pretraining is, which
:mod:`cocon.workflow` describes.
"""

from dataclasses import replace

from cocon.config.schema import COMMON
from cocon.registry.views import MOBILENET
from cocon.versions import STAGES
from cocon.workflow.jobs import IsForced, Job
from cocon.workflow.project import Project
from cocon.workflow.stages.training_data import TrainingData


def teach(project: Project, dataset: str, run: str) -> Job:
    """Return the job that trains MobileNet's keypoint head on the videos of a run's pretraining.

    Where the encoders come from elsewhere or stay untrained, it learns from the videos that no split tests.
    """
    config = project.config
    paths = project.paths
    teacher = config.views_of(dataset).teacher_of_student
    split = paths.pretrained_on(dataset, run) if config.pretrains_itself(dataset) else COMMON
    seed = paths.seed_of(run)
    outputs = [paths.student(dataset, run), paths.distillation_log(dataset, run)]
    log = outputs[-1]
    data = TrainingData(project, dataset, split, [teacher, MOBILENET], log)
    depends = {"version": STAGES["teach"], "views": [teacher], "split": split, "seed": seed, **data.depends()}
    depends.pop("labels", None)  # they may choose the encoders, but never the student
    training = project.job(
        log,
        f"distilled {MOBILENET} of {dataset}",
        {
            "videos": data.table,
            "shards": [*paths.shards(dataset, teacher), *paths.shards(dataset, MOBILENET)],
            "start": [],
        },
        depends,
        stage="teach",
        views=[teacher],
        split=split,
        seed=seed,
        shard_count=config.shard_count(dataset),
    )
    training = replace(training, is_training=True)

    def ignored_inputs(is_forced: IsForced) -> tuple[str, ...]:
        """Hide the table and the shards, unless the training runs again for another reason."""
        if not data.outlasts_change_of_videos(training, outputs):
            return ()
        if is_forced(["teach"], outputs) or data.is_made_again(is_forced):
            return ()
        return ("videos", "shards")

    return replace(training, ignored_inputs=ignored_inputs)
