"""The batch that the workflow gives to a pretraining."""

import json

from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.stages.encoders import pretrain_stage2
from tests.workflow.conftest import DEMO, config_with


def training(subjects: int, gpus: int = 1) -> Job:
    """Return stage 2 of the paper's recipe, on twenty videos of each subject."""
    demo = DEMO | {"train_subjects": subjects, "takes": 2}
    config = config_with(datasets={"demo": demo}, jobs={"pretrain_stage2": {"gpus": gpus}})
    return pretrain_stage2(Project(config), "demo", "", "cocon")


def global_batch(job: Job) -> int | None:
    settings = json.loads(job.options[job.options.index("--settings") + 1])
    return settings["pretraining"]["stage2"]["global_batch_size"]


def test_the_papers_batch_is_the_same_job_on_one_two_and_four_gpus() -> None:
    assert global_batch(training(8)) == 64
    assert training(8) == training(8, gpus=2) == training(8, gpus=4)
    assert training(8).depends != training(8, gpus=3).depends


def test_too_few_videos_get_single_batches() -> None:
    assert global_batch(training(3)) is None
