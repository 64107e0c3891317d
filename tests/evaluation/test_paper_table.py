"""``cocon table`` on ablations and evaluations of 40 videos, of which the first so many are right."""

import json
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.evaluation.ablation import AblationResult, read_ablation
from cocon.evaluation.metrics import Task
from cocon.evaluation.paper_table.layout import Wishes, paper_table
from cocon.evaluation.scores import ClassScores, write_result
from cocon.files import read_json, write_json
from tests.evaluation.conftest import run

PAPER = {"kind": "hmdb51", "pretrained_on": "ucf101", "layers": [2, 2, 2, 2], "pixels": 128, "views": 4}


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def ablation(
    name: str,
    right: dict[str, int],
    *,
    kind: str = "hmdb51",
    recipe: str = "paper",
    seeds: int = 2,
    split: str = "1",
    **keys: Any,
) -> str:
    """Write an ablation of fine-tuning; the ensemble and each further seed add one right video."""
    labels = np.arange(40) % 2
    metrics = []
    for pretraining, (more, view), seed in product(right, enumerate(("rgb", "ensemble")), range(seeds)):
        answers = np.where(np.arange(40) < right[pretraining] + more + seed, labels, 1 - labels)
        task = Task(kind, pretraining, view, "finetune", split, seed)
        probabilities = np.eye(2, dtype=np.float32)[answers]
        scores = ClassScores(
            task, [f"{kind}/{n}" for n in range(40)], ("a", "b"), labels, probabilities, 40, 0.5
        )
        metrics.append(f"{name}/{pretraining}_{view}_{seed}.json")
        write_result(scores, Path(metrics[-1]), groups={})
    source = f"ucf101_{recipe}"
    tested = {f"{kind}_{recipe}": {"kind": kind, "recipe": recipe, "based_on": kind, "pretrain_on": source}}
    settings = {
        "ablations": {name: {"dataset": f"{kind}_{recipe}"}},
        "datasets": tested | {source: {"kind": "ucf101", "recipe": recipe, "based_on": "ucf101"}},
        "recipes": {recipe: keys},
    }
    options = ["--settings", json.dumps(settings), "--setting", json.dumps(PAPER | {"kind": kind})]
    assert run("ablation", "--metrics", *metrics, *options, "--output", f"{name}.json", "--csv", "a.csv") == 0
    return f"{name}.json"


def markdown(*arguments: str) -> tuple[str, list[str]]:
    """The caption of the command's table, and its lines without the rule."""
    assert run("table", *arguments, "--output", "t.md") == 0
    caption, table, *_ = Path("t.md").read_text(encoding="utf-8").split("\n\n")
    head, _, *rows = table.splitlines()
    return caption, [head, *rows]


def test_recipes_are_rows_and_datasets_are_columns() -> None:
    files = [
        ablation("a", {"random": 10, "cocon": 20}),
        ablation("b", {"cmc_sync": 30, "random": 12}, recipe="ours", seeds=1),
        ablation("c", {"cocon": 24}, kind="ucf101"),
    ]
    caption, lines = markdown(*files, "--columns", "rgb")
    assert lines == [
        "| Pretraining | Recipe | HMDB51 | UCF101 |",
        "| Random weights | paper | 26.2 ± 1.8 | \N{EN DASH} |",
        "| CoCon | paper | 51.2 ± 1.8 | 61.3 ± 1.8 |",
        "| Random weights | ours | 30.0 | \N{EN DASH} |",
        "| CMC + sync | ours | **75.0** | \N{EN DASH} |",
        "| Chance |  | 50.0 | 50.0 |",
    ]
    assert caption == (
        "Accuracy in %: Fine-tuning, top-1, RGB. Mean ± standard deviation of 2 seeds, on split 1; a row "
        "without ± has one seed. Pretrained on UCF101."
    )


def test_rows_and_columns_are_chosen_ordered_and_named() -> None:
    files = [ablation("a", {"random": 10, "cocon": 20}), ablation("b", {"cocon": 30}, recipe="ours")]
    _, lines = markdown(*files, "--rows", "ours:Ours", "random:None", "--columns", "ensemble:All", "rgb")
    assert lines[:3] == [
        "| Pretraining | All | RGB |",
        "| Ours | **78.8** ± 1.8 | **76.2** ± 1.8 |",
        "| None | 28.7 ± 1.8 | 26.2 ± 1.8 |",
    ]


def test_a_difference_between_ablations_is_that_within_one() -> None:
    together = read_ablation(Path(ablation("a", {"random": 10, "cocon": 20})))
    (paired,) = next(cell for cell in together.cells if cell.pretraining == "cocon").comparisons
    apart = [ablation("b", {"random": 10}), ablation("c", {"cocon": 20})]
    caption, lines = markdown(*apart, "--columns", "rgb", "--reference", "random", "--intervals")
    assert lines[3] == rf"| difference | +25.0\* [{100 * paired.low:+.1f}, {100 * paired.high:+.1f}] |"
    assert "its difference to Random weights" in caption


def test_the_caption_says_if_each_recipe_has_its_own_reference() -> None:
    files = [
        ablation("a", {"random": 10, "cocon": 20}),
        ablation("b", {"random": 16, "cpc": 20}, recipe="ours"),
    ]
    caption, lines = markdown(*files, "--columns", "rgb", "--reference", "random")
    assert [line[16:23] for line in lines if "difference" in line] == ["| +25.0", "| +10.0"]
    assert "difference to Random weights with the same recipe," in caption
    assert "difference to CoCon with recipe paper," in markdown(*files, "--reference", "cocon")[0]


def test_of_two_ablations_with_one_row_that_with_more_seeds_counts() -> None:
    files = [ablation("a", {"cocon": 20}, seeds=1), ablation("b", {"cocon": 20}, seeds=3)]
    assert markdown(*files, "--columns", "rgb")[1][1] == "| CoCon | 52.5 ± 2.5 |"


def test_published_figures_of_the_same_setting_follow_and_are_never_bold() -> None:
    caption, lines = markdown(ablation("a", {"random": 4, "cocon": 8}), "--published")
    assert lines[2].startswith("| CoCon | **21.")
    assert lines[-2:] == [
        "| Random initialisation (Rai et al. 2021) | 20.6 | \N{EN DASH} |",
        "| CoCon (Rai et al. 2021) | 38.4 | 52.0 |",
    ]
    assert "published figures" in caption


@pytest.mark.parametrize(
    ("other", "options", "message"),
    [
        ({}, "--rows cpc", "there is no row 'cpc'\n  hint: join some of these words by /: cocon, "),
        ({}, "--columns rgb/R@5", "there is no column 'rgb/R@5'"),
        ({"recipe": "ours"}, "--rows cocon:Ours", "gives 2 rows one title"),
        ({"seed": 1}, "", "but with different settings"),
        ({"recipe": "ours", "split": "2"}, "", "test on different splits of HMDB51: 1 and 2"),
        ({}, "--output t.pdf", "end its name with .tex or .md"),
        ({}, "--intervals", "name it with --reference"),
    ],
)
def test_what_does_not_fit_gets_a_sentence(
    other: dict[str, Any], options: str, message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    files = [ablation("a", {"cocon": 20}), ablation("b", {"cocon": 20}, **other)]
    assert run("table", *files, *options.split()) == 2
    assert message in capsys.readouterr().err


def test_an_ablation_without_hits_or_setting_has_its_figures(capsys: pytest.CaptureFixture[str]) -> None:
    document = read_json(Path(ablation("a", {"random": 10, "cocon": 20})))
    cells = [{key: value for key, value in cell.items() if key != "hits"} for cell in document["cells"]]
    write_json(Path("a.json"), {"cells": cells, "rows": [], "relations": []})
    assert markdown("a.json")[1][2] == "| CoCon | **51.2** ± 1.8 | **53.8** ± 1.8 |"
    assert run("table", "a.json", "--reference", "random") == 2
    assert "--forcerun compare" in capsys.readouterr().err
    assert run("table", "a.json", "--published") == 2


def test_readme_has_the_table_of_our_runs(repository: Path) -> None:
    readme = (repository / "README.md").read_text(encoding="utf-8")
    columns = readme.split("--columns ")[1].splitlines()[0].split()
    files = sorted(repository.glob("benchmarks/miniature/ablation_hmdb51*.json"))
    assert run("table", *map(str, files), "--columns", *columns, "--output", "t.md") == 0
    assert Path("t.md").read_text(encoding="utf-8").split("\n\n")[1] in readme
    caption = Path("t.md").read_text(encoding="utf-8").split("\n\n")[0]
    assert "With the recipe improved, the features include the encoders' inner stages" in caption


def test_the_stored_hits_give_the_stored_means(repository: Path) -> None:
    ablations: list[AblationResult] = list(map(read_ablation, repository.glob("benchmarks/miniature/*.json")))
    assert paper_table(ablations, Wishes()).rows
    for stored in ablations:
        for cell in stored.cells:
            by_split = [np.mean(list(hits.values())) for hits in stored.hits_of(cell).values()]
            assert np.mean(by_split) == pytest.approx(cell.mean, abs=1e-6)


def summary(name: str, right: dict[str, int], splits: dict[str, str], **setting: Any) -> str:
    """Write the results of an evaluation with these splits by protocol; each split adds one right video."""
    labels = np.arange(40) % 2
    metrics = []
    for pretraining, protocol in product(right, splits):
        for split in splits[protocol]:
            answers = np.where(np.arange(40) < right[pretraining] + int(split), labels, 1 - labels)
            task = Task(name, pretraining, "rgb", protocol, split)
            ids = [f"{split}/{n}" for n in range(40)]
            scores = ClassScores(task, ids, ("a", "b"), labels, np.eye(2, dtype=np.float32)[answers], 40, 0.5)
            metrics.append(f"{name}/evaluation/{pretraining}/rgb/{protocol}_split{split}.json")
            write_result(scores, Path(metrics[-1]), groups={})
    options = ["--setting", json.dumps(PAPER | setting), "--output", f"{name}/summary.json", "--csv", "a.csv"]
    assert run("summary", "--metrics", *metrics, *options) == 0
    return f"{name}/summary.json"


def test_two_evaluations_give_one_table_with_the_published_figures() -> None:
    splits = {"finetune": "123"}
    paper = summary("hmdb51", {"random": 8, "cocon": 18}, splits, source={"recipe": "r18_128"})
    ours = summary("hmdb51_improved", {"cmc_sync": 28}, splits, source={"recipe": "ours"}, framed_by="pose")
    caption, lines = markdown(paper, ours, "--published", "--columns", "hmdb51/finetune/rgb")
    assert lines[1:] == [
        "| Random weights | r18 128 | 25.0 ± 2.5 |",
        "| CoCon | r18 128 | 50.0 ± 2.5 |",
        "| CMC + sync | ours | **75.0** ± 2.5 |",
        "| Chance |  | 50.0 |",
        "| Random initialisation (Rai et al. 2021) |  | 20.6 |",
        "| CoCon (Rai et al. 2021) |  | 38.4 |",
    ]
    assert (
        "Pretrained on UCF101. With the recipe ours, the crops of all views follow the view pose" in caption
    )
    assert run("table", paper, ours, "--published", "--output", "t.tex") == 0
    assert "38.4" in Path("t.tex").read_text(encoding="utf-8")


def test_evaluations_are_paired_and_their_protocols_may_have_other_splits() -> None:
    """Neither summary names its recipe."""
    splits = {"linear": "123", "finetune": "1"}
    paper = summary("hmdb51", {"cocon": 18}, splits, converted=["They are frames."])
    caption, lines = markdown(paper, summary("ours", {"cmc_sync": 20}, splits), "--reference", "cocon")
    assert lines[2].startswith("| CMC + sync | ours |")
    assert lines[3].count("+5.0") == 2
    for words in ("split 1 of HMDB51 (Fine-tuning)", "3 of HMDB51 (Linear probe)", "They are frames."):
        assert words in caption


def test_the_caption_names_a_checkpoint_of_an_evaluation() -> None:
    path = summary("hmdb51", {"cocon": 18, "theirs": 30}, {"linear": "1"})
    write_json(Path(path), read_json(Path(path)) | {"checkpoints": ["theirs"]})
    caption, _ = markdown(path)
    assert caption.count("trained elsewhere") == 1
    assert "theirs was trained elsewhere, maybe on the test videos." in caption


@pytest.mark.parametrize(
    ("document", "words"), [({"rows": []}, "no accuracy"), ({"cells": []}, "summary.json")]
)
def test_a_file_without_accuracies_is_refused(document: dict, words: str, capsys) -> None:
    write_json(Path("other.json"), document)
    assert run("table", "other.json") == 2
    assert words in capsys.readouterr().err
