"""Which jobs share a GPU."""

import pytest

from cocon.config.load import load_settings
from cocon.planning.sharing import Sharing
from cocon.workflow.stages.resources import Gpus


def sharing(card_gb: int, cores: int = 8, *, has_bf16: bool = True, **jobs: dict) -> Sharing:
    """Of the paper's recipe on one card; 0 GB stands for a card that must not be shared."""
    config = load_settings(changes={"jobs": jobs})
    return Sharing(Gpus(config, 1, lambda: False, cores, 1000 * card_gb, has_bf16))


@pytest.mark.parametrize(
    ("card_gb", "cores", "finetunings", "first_stages"),
    [(0, 8, 1, 1), (6, 8, 1, 1), (12, 8, 2, 1), (40, 8, 4, 2), (80, 8, 4, 4), (80, 4, 2, 2), (80, 2, 1, 1)],
)
def test_small_trainings_share_as_far_as_memory_and_cores_allow(
    card_gb: int, cores: int, finetunings: int, first_stages: int
) -> None:
    shares = sharing(card_gb, cores)
    assert shares.of_finetuning("hmdb51", "finetune", "rgb").jobs_per_gpu == finetunings
    assert shares.of_pretraining("ucf101", "stage1", "rgb").jobs_per_gpu == first_stages
    assert shares.of_pretraining("ucf101", "stage2").jobs_per_gpu == 1


def test_float32_takes_more_of_a_card() -> None:
    in_half, in_float32 = (sharing(16, has_bf16=has_bf16) for has_bf16 in (True, False))
    assert in_half.of_finetuning("hmdb51", "finetune", "rgb").jobs_per_gpu == 4
    assert in_float32.of_finetuning("hmdb51", "finetune", "rgb").jobs_per_gpu == 2


def test_threads_that_are_set_stay_and_limit_the_jobs() -> None:
    assert sharing(80, finetune={"threads": 3}).of_finetuning("hmdb51", "finetune", "pose")[:2] == (2, 3)
    assert sharing(80, finetune={"threads": 8}).of_finetuning("hmdb51", "finetune", "pose")[:2] == (1, 8)


def test_a_cluster_keeps_one_job_for_each_gpu() -> None:
    shares = Sharing(Gpus(load_settings(), 0, lambda: True))
    assert shares.of_extraction("ucf101", "flow").jobs_per_gpu == 1
    assert shares.of_pretraining("ucf101", "stage1", "pose").jobs_per_gpu == 1
    assert shares.of_finetuning("hmdb51", "finetune", "pose").jobs_per_gpu == 1
