"""What a run says about the size of a user's own data set."""

import re
from pathlib import Path

import cv2
import numpy as np
import pytest

from cocon.config.schema import Config
from cocon.planning import size
from cocon.planning.size import Size
from cocon.workflow.project import Project
from tests.workflow.conftest import MINE, Workflow, shipped_with_few_shards, with_keys

DOCUMENT = with_keys(shipped_with_few_shards(), {"datasets.mine": MINE | {"recipe": "small"}})


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def size_of(lengths: list[int]) -> Size:
    """Write a project whose clips last so many seconds."""
    Path("videos").mkdir()
    rows = ["video,label,split"]
    for number, seconds in enumerate(lengths):
        writer = cv2.VideoWriter(f"videos/{number}.mp4", cv2.VideoWriter.fourcc(*"mp4v"), 2, (16, 16))
        for _ in range(2 * seconds):
            writer.write(np.full((16, 16, 3), 5 * number, np.uint8))
        writer.release()
        rows.append(f"{number}.mp4,{'ab'[number % 2]},{'test' if number < 2 else 'train'}")
    Path("table.csv").write_text("\n".join(rows))
    return Size(Project(Config.model_validate(DOCUMENT)), "mine")


def test_a_dry_run_gives_the_size_and_names_an_uncut_recording(tmp_path: Path) -> None:
    workflow = Workflow(tmp_path)
    size_of([3] * 12 + [7200])
    workflow.configure(DOCUMENT)
    output = workflow.run("--dry-run", "eval_mine", "--cores", "1")
    assert re.search(
        r"mine: 2.0 hours of video; expect roughly \d+ min on 1 core, and \S+ GB of disk", output
    )
    assert (
        "1 clip far longer than the usual 3.0 s, with 99 % of all frames: videos/12.mp4 (2 hours)" in output
    )


def estimate_of(workflow: Workflow, **keys: object) -> tuple[int, float]:
    """The trainings and the hours of an ablation with long pretrainings."""
    length = {"steps": None, "epochs": 1_000_000}
    changes = {f"recipes.small.pretraining.{stage}": length for stage in ("stage1", "stage2")}
    ablation = {"dataset": "mine", "seeds": 1, "pretrainings": ["cocon"], "protocols": ["linear"], **keys}
    workflow.configure(with_keys(DOCUMENT, {**changes, "ablations.a": ablation, "device": "cpu"}))
    output = workflow.run("--dry-run", "ablation_a", "--cores", "1")
    assert output.count("expect roughly") == 1
    ((trainings, days),) = re.findall(r"has (\d+) trainings; expect roughly (\S+) days", output)
    return int(trainings), float(days)


def test_an_ablation_counts_its_seeds_and_what_its_variants_share_once(tmp_path: Path) -> None:
    workflow = Workflow(tmp_path)
    size_of([3] * 12)
    trainings, days = estimate_of(workflow)
    assert estimate_of(workflow, seeds=3) == (3 * trainings, pytest.approx(3 * days, rel=0.1))
    swept = estimate_of(workflow, sweep={"pretraining.stage2.epochs": [1_000_000, 4_000_000]})
    assert swept == (trainings + 1, pytest.approx(3 * days, rel=0.1))


@pytest.mark.parametrize("lengths", [[1, 1, 1, 30], [200, 300, 400, 900]])
def test_clips_of_ordinary_variety_are_not_named(lengths: list[int]) -> None:
    assert size_of(lengths).warning_of_long_clips() == ""


def test_a_sample_stands_for_many_clips_and_misses_no_large_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(size, "_MEASURED", 3)
    found = size_of([2] * 17 + [600] * 3 + [2] * 10)
    assert found.seconds == pytest.approx(27 * 2 + 1800)
    assert "videos/17.mp4 (10 min)" in found.warning_of_long_clips()


def test_a_damaged_file_counts_as_empty() -> None:
    found = size_of([20, 20, 20])
    Path("videos/0.mp4").write_text("no video")
    assert found.line("eval", None, 1).startswith("mine: 40 s of video")


@pytest.mark.parametrize(("clips", "gpus", "is_advised"), [(4, 1, True), (4, 0, False), (3, 1, False)])
def test_many_clips_on_a_gpu_are_pointed_to_the_large_recipe(
    monkeypatch: pytest.MonkeyPatch, clips: int, gpus: int, is_advised: bool
) -> None:
    monkeypatch.setattr(size, "_MANY_CLIPS", 4)
    assert ("--recipe large" in size_of([1] * clips).advice_on_recipe(gpus)) == is_advised
