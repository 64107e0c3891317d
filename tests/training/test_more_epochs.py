"""A training whose epochs are raised continues, and ends as if it had been that long from the start."""

from pathlib import Path
from typing import Any

import pytest

from cocon.training.pretrain import PretrainJob
from tests.training.small import Job, assert_same_result, interrupt, run, spy


def stage(epochs: int) -> dict[str, int]:
    """Return a stage with one step in each epoch."""
    return {"epochs": epochs, "batch_size": 10}


def trained_epochs(job: PretrainJob) -> list[int]:
    epochs = []
    with pytest.MonkeyPatch.context() as patch:
        spy(patch, "training_step", lambda trainer, _: epochs.append(trainer.epoch + 1))
        run(job)
    return epochs


def test_a_finished_training_is_continued(job: Job, tmp_path: Path) -> None:
    keys = {"validation_fraction": 0.2, "result": "best"}
    run(job(stage1=stage(1), **keys))
    longer = job(stage1=stage(3), **keys)
    assert trained_epochs(longer) == [2, 3]
    straight = job("straight", stage1=stage(3), state=tmp_path / "other", **keys)
    run(straight)
    assert_same_result(longer, straight)
    assert [path.name for path in longer.state.rglob("step_*")] == ["step_000000003.pt"]


def test_a_stopped_training_takes_any_length_that_it_has_not_passed(job: Job) -> None:
    interrupt(job(stage1=stage(500)), 2)
    assert trained_epochs(job(stage1=stage(1))) == [1]
    assert trained_epochs(job(stage1=stage(3))) == [3]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({"schedule": "cosine"}, {"schedule": "cosine"}),
        ({"schedule": "step"}, {"schedule": "step"}),
        ({}, {"weight_decay": 0.1}),
        ({"stage1": stage(2)}, {}),
    ],
)
def test_any_other_training_starts_anew(job: Job, first: dict[str, Any], second: dict[str, Any]) -> None:
    run(job(**{"stage1": stage(1)} | first))
    assert trained_epochs(job(stage1=stage(2), **second)) == [1, 2]


def test_a_damaged_checkpoint_of_a_finished_training_is_passed_over(job: Job) -> None:
    run(job(stage1=stage(1)))
    checkpoint = next(job().state.rglob("step_*"))
    content = bytearray(checkpoint.read_bytes())
    middle = len(content) // 2
    content[middle : middle + 500] = b"x" * 500
    checkpoint.write_bytes(content)
    assert trained_epochs(job(stage1=stage(2))) == [1, 2]


def test_a_training_of_edited_code_is_not_continued_but_one_of_another_release_is(
    job: Job, monkeypatch: pytest.MonkeyPatch
) -> None:
    code = {"release": "1.0.0", "cocon/losses": "original"}
    monkeypatch.setattr("cocon.training.pretrain.training_code", lambda *_: code)
    run(job(stage1=stage(1)))
    interrupt(job(stage1=stage(3)), 1)
    code["cocon/losses"] = "edited"
    assert trained_epochs(job(stage1=stage(3))) == [1, 2, 3]
    code["release"] = "1.1.0"
    assert trained_epochs(job(stage1=stage(3))) == [3]
