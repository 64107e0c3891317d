"""Several splits of one's own table: what is planned, and what a change of one split makes again."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.datasets.manifest import Video
from cocon.evaluation.gate import Gate
from cocon.text.brace_paths import expanded
from tests.workflow.conftest import Workflow, document_with, jobs_in, with_keys, write_table

RECIPE = {
    "pretraining": {"stage1": {"batch_size": 4}, "stage2": {"batch_size": 4}, "validation_fraction": 0},
    "evaluation": {"pretrainings": ["random", "cocon"], "finetune_pretrainings": ["cocon"]},
}
TARGET = "eval_mine"
#: id, label and group
VIDEOS = [f"{label}{n},{label},g{n}" for label in "ab" for n in range(16)]
ROWS = [f"{video},{'train,test' if n % 16 < 8 else 'test,train'}" for n, video in enumerate(VIDEOS)]
COLUMNS = "label,group,split_1,split_2"


def document(**keys: Any) -> dict[str, Any]:
    return document_with(RECIPE, {"shards": 2, **keys}, views=["rgb", "flow"])


def prepared(folder: Path, **keys: Any) -> Workflow:
    project = Workflow(folder)
    write_table(folder, ROWS, COLUMNS)
    project.configure(document(**keys))
    return project


def after(project: Workflow, rows: list[str], columns: str = COLUMNS) -> dict[str, int]:
    """The plan with another table."""
    write_table(project.folder, rows, columns)
    try:
        return project.plan(TARGET)
    finally:
        write_table(project.folder, ROWS, COLUMNS)


@pytest.fixture(scope="module")
def each(tmp_path_factory: pytest.TempPathFactory) -> Workflow:
    """Finished; every split has encoders of its own, as by default."""
    project = prepared(tmp_path_factory.mktemp("each"))
    project.finish(TARGET)
    return project


@pytest.fixture(scope="module")
def together(tmp_path_factory: pytest.TempPathFactory) -> Workflow:
    """Finished; one pretraining on all videos."""
    project = prepared(tmp_path_factory.mktemp("all"), pretrain_split="all")
    project.finish(TARGET)
    return project


def changed(number: int, **values: str) -> list[str]:
    """The table with other values in one row."""
    row = dict(zip(("name", "label", "group", "first", "second"), ROWS[number].split(","), strict=True))
    return [*ROWS[:number], ",".join((row | values).values()), *ROWS[number + 1 :]]


#: of one split: two views, and their ensemble, by linear probe and retrieval, and by fine-tuning
JUDGED = {"evaluate_features": 4 + 4, "evaluate_finetuned": 2, "ensemble": 5}
FINETUNED = {"finetune": 2}
TRAINED = {"pretrain_stage1": 2, "pretrain_stage2": 1, "encoder": 2}
END = {"audit": 1, "summary": 1, "page": 1, TARGET: 1}
BOTH_JUDGED = {name: 2 * count for name, count in JUDGED.items()}
ONE_SPLIT = {"index": 2, "index_for_pretraining": 1, **TRAINED, "features": 2, **FINETUNED, **JUDGED, **END}


def test_every_split_has_encoders_of_its_own(tmp_path: Path) -> None:
    project = prepared(tmp_path)
    plan = project.plan(TARGET)
    output = project.shown("pretrain_mine")
    datasets = yaml.safe_dump(document(pretrain_split="all")["datasets"], default_flow_style=True).strip()
    once = project.plan("pretrain_mine", "--config", f"datasets={datasets}")
    twice = {name: 2 * count for name, count in {**JUDGED, **FINETUNED, **TRAINED}.items()}
    tables = {"index": 4, "index_for_pretraining": 2}  # of all, of either, and of any split
    shards, random = {"extract": 4}, {"initialise": 2}
    assert plan == {**twice, **tables, **shards, **random, "features": 2 + 2 * 2, **END}
    for split, folder in (("1", "results/mine/pretrain"), ("2", "results/mine/split2/pretrain")):
        command = f"--manifest results/mine/pretraining_split{split}.csv"
        lines = [line for line in output.splitlines() if command in line and "--stage stage2" in line]
        assert len(lines) == 1
        assert f"--split {split} " in lines[0]
        assert f"--output-dir {folder}/cocon/together" in lines[0]
        tables = [line for line in output.splitlines() if f"pretraining_split{split}.csv > " in line]
        assert [f"--split {split} --for-pretraining" in line for line in tables] == [True]
    assert once == {"extract": 4, "index_for_pretraining": 1, **TRAINED, "pretrain_mine": 1}


@pytest.mark.thorough
def test_encoders_of_all_videos_are_trained_once(together: Workflow) -> None:
    folder = together.folder / "results" / "mine"
    assert not list(folder.glob("split*"))
    assert {path.name for path in folder.glob("pretraining*.csv")} == {"pretraining_all.csv"}
    assert len(list(folder.glob("evaluation/cocon/rgb/linear_split?.json"))) == 2
    shown = together.shown("--forcerun", "summary", "--", TARGET)
    rows = json.loads(shown.split("--leave-out '")[1].split("'")[0])
    left_out = Gate.of_rows(rows, [Video(str(n), "", "", "", {}) for n in range(len(ROWS))]).left_out
    assert [len(left_out[split]) for split in "12"] == [16, 16]


def test_untrained_encoders_have_seen_no_test_video(tmp_path: Path) -> None:
    project = prepared(tmp_path)
    recipe = RECIPE | {"evaluation": {"pretrainings": ["random"], "protocols": ["linear"]}}
    project.configure(document_with(recipe, {"shards": 2, "pretrain_split": "all"}, views=["rgb", "flow"]))
    assert "--leave-out" not in project.shown(TARGET)


@pytest.mark.parametrize(
    ("rows", "plan"),
    [
        # in split 2, what was tested is not: nothing of split 1, and no pretraining
        (changed(0, second="none"), {"index": 2, **JUDGED, **END}),
        # in split 2, one to learn from is left out
        (changed(8, second="none"), ONE_SPLIT),
        # in no split any more: features of all encoders are of one video less; split 1 had learned from it
        (changed(0, first="", second=""), ONE_SPLIT | BOTH_JUDGED | {"index": 4, "features": 6}),
        (ROWS[::-1], {}),
        (changed(0, label="b"), {"index": 3, **FINETUNED, **BOTH_JUDGED, **END}),
    ],
)
@pytest.mark.thorough
def test_a_change_of_one_split(each: Workflow, rows: list[str], plan: dict[str, int]) -> None:
    assert after(each, rows) == plan


@pytest.mark.parametrize(
    ("rows", "plan"),
    [
        (changed(0, second="none"), {"index": 2, **JUDGED, **END}),
        (changed(8, first="none"), {"index": 2, **JUDGED, **END}),
        (changed(0, label="b"), {"index": 3, **FINETUNED, **BOTH_JUDGED, **END}),
    ],
)
@pytest.mark.thorough
def test_encoders_of_all_videos_do_not_depend_on_splits(
    together: Workflow, rows: list[str], plan: dict[str, int]
) -> None:
    assert after(together, rows) == plan


@pytest.mark.thorough
def test_one_split_more(each: Workflow) -> None:
    rows = [f"{row},{'train' if number % 2 else 'test'}" for number, row in enumerate(ROWS)]
    assert after(each, rows, f"{COLUMNS},split_3") == ONE_SPLIT


@pytest.mark.thorough
@pytest.mark.parametrize("use_unlabelled", [False, True])
def test_a_second_split_evaluates_the_first_again_but_keeps_its_encoders(
    tmp_path: Path, use_unlabelled: bool
) -> None:
    """With ``use_unlabelled``, the features read no table, so only the split's own shows a change."""
    project = prepared(tmp_path, use_unlabelled=use_unlabelled)
    write_table(tmp_path, [row.rpartition(",")[0] for row in ROWS], "label,group,split")
    project.finish(TARGET)
    for rows in (ROWS, changed(0, label="b")):
        assert after(project, rows).items() >= (TRAINED | BOTH_JUDGED).items()


@pytest.mark.thorough
def test_folds(tmp_path: Path) -> None:
    plan = after(prepared(tmp_path, folds="leave_one_group_out"), VIDEOS, "label,group")
    assert (plan["pretrain_stage2"], plan["finetune"], plan["features"]) == (16, 32, 2 + 32)
    plan = after(prepared(tmp_path, folds=4, pretrain_split="all", splits=["1", "3"]), VIDEOS, "label,group")
    assert (plan["pretrain_stage2"], plan["finetune"], plan["features"]) == (1, 4, 4)


def test_one_video_for_pretraining_only_is_common_to_all_folds(tmp_path: Path) -> None:
    project = prepared(tmp_path, folds=4, pretrain_split="common")
    rows = [f"{video}," for video in VIDEOS] + [f"more{n},,,train" for n in range(4)]
    write_table(tmp_path, rows, "label,group,split")
    shown = project.shown(TARGET)
    assert jobs_in(shown)["pretrain_stage2"] == 1
    assert "--split common" in shown
    assert "--leave-out" not in shown


@pytest.mark.thorough
def test_an_ablation_is_of_all_splits_and_seeds(tmp_path: Path) -> None:
    project = prepared(tmp_path)
    few = {"dataset": "mine", "seeds": 2, "pretrainings": ["random", "cpc_sync", "cmc"]}
    of_two_classes = {"recipes.r.evaluation.relations": {"neighbours": 1, "shared": 1}}
    project.configure(with_keys(document(), of_two_classes | {"ablations.few": few}))
    shown = project.shown("ablation_few")
    plan = jobs_in(shown)
    project.configure(document() | {"ablations": {"few": few | {"splits": ["2"]}}})
    second = project.plan("ablation_few")
    project.configure(document(pretrain_split="all") | {"ablations": {"few": few}})
    assert "sees all test clips of split 1" in project.fail("--dry-run", "ablation_few")
    trained = 2 * 2  # seeds and splits
    assert (plan["pretrain_stage1"], plan["pretrain_stage2"]) == (2 * trained, 2 * trained)
    # Random encoders are the same for all splits, and there are two views.
    assert (plan["initialise"], plan["features"]) == (2 * 2, 2 * 2 + 2 * 2 * trained)
    assert (plan["relations"], plan["neighbours"], plan["frame_size"]) == (3 * trained, 3 * trained, 2)
    patterns = shown.split("cocon ablation --metrics ")[1].split(" --")[0].replace("'", "").split()
    for folder in ("split2/evaluation/{cpc_sync,cmc}", "evaluation/random"):
        wanted = "results/mine/seed1/" + folder + "/{rgb,flow,ensemble}/{linear,retrieval}_split2.json"
        assert set(expanded([wanted])) <= set(expanded(patterns))
    assert (second["pretrain_stage2"], second["evaluate_features"], second["frame_size"]) == (4, 3 * 2 * 4, 1)


def test_an_ablation_of_a_split_that_is_not_there(tmp_path: Path) -> None:
    project = prepared(tmp_path)
    few = {"dataset": "mine", "pretrainings": ["random"], "splits": ["3"]}
    project.configure(document() | {"ablations": {"few": few}})
    assert "mine is not evaluated on a split '3'" in project.fail("--dry-run", "ablation_few")
