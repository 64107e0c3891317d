"""What a paper takes from an ablation: any reference, tables as LaTeX and Markdown, and figures."""

import json
from itertools import product
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pytest

from cocon.evaluation.ablation import read_ablation
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, write_result
from cocon.files import write_json, write_text
from tests.evaluation.conftest import run
from tests.tables import read_csv

#: Somebody else's encoder, of rgb alone and without a log.
GIVEN = "R&D_50%"
#: Of 20 videos, how many are right with 1 label; each of the further amounts adds two.
RIGHT = {"cocon": 10, GIVEN: 13}
AMOUNTS = ("1", "10%", "all")


@pytest.fixture(autouse=True)
def sweep(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """``sweep.json`` in the working folder: two seeds, and three amounts of labels that share the logs."""
    monkeypatch.chdir(tmp_path)
    labels = np.arange(20) % 2
    videos = list(map(str, range(20)))
    variants = []
    for number, amount in enumerate(AMOUNTS):
        metrics = []
        for (name, view), seed in product([("cocon", "rgb"), ("cocon", "flow"), (GIVEN, "rgb")], (0, 1)):
            answers = np.where(np.arange(20) < RIGHT[name] + 2 * number + seed, labels, 1 - labels)
            task = Task("demo", name, view, "linear", "1", seed)
            scores = ClassScores(
                task, videos, ("a", "b"), labels, np.eye(2, dtype=np.float32)[answers], 20, 0.5
            )
            metrics.append(f"{number}/{seed}/{name}/{view}.json")
            write_result(scores, Path(metrics[-1]), groups={})
        values = {"label": f"labels={amount}", "values": {"labels": amount}}
        variants.append(values | {"metrics": metrics, "logs": [f"seed{{0,1}}/{{cocon,{GIVEN}}}/log.jsonl"]})
    write_json(Path("sweep.json"), {"variants": variants})
    for seed in (0, 1):
        rows = [{"epoch": epoch, "step": 10 * epoch, "loss": 8 / epoch + seed} for epoch in (1, 2)]
        write_text(Path(f"seed{seed}/cocon/log.jsonl"), "\n".join(map(json.dumps, rows)))


def ablation(*options: str) -> int:
    return run("ablation", "--sweep", "sweep.json", "--output", "a.json", "--csv", "a.csv", *options)


@pytest.mark.parametrize(
    ("reference", "expected"),
    [
        (GIVEN, {f"cocon labels={amount}": -3 for amount in AMOUNTS}),
        ("labels=all", {f"{name} labels={AMOUNTS[n]}": 2 * n - 4 for name in RIGHT for n in (0, 1)}),
        (
            f"{GIVEN} labels=10%",
            {f"cocon labels={amount}": 2 * n - 5 for n, amount in enumerate(AMOUNTS)}
            | {f"{GIVEN} labels=1": -2, f"{GIVEN} labels=all": 2},
        ),
    ],
)
def test_a_pretraining_a_variant_or_a_row_is_the_reference(reference: str, expected: dict[str, int]) -> None:
    assert ablation("--references", reference) == 0
    cells = [cell for cell in read_ablation(Path("a.json")).cells if cell.view == "rgb"]
    found = {cell.row_name: 20 * paired.difference for cell in cells for paired in cell.comparisons}
    assert found == pytest.approx(expected)
    differences = [column for column in read_csv(Path("a.csv"))[0] if column.endswith("_difference")]
    assert differences == [f"{reference}_difference"]


def test_an_unknown_reference_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert ablation("--references", "labels=3") == 2
    assert "the table has no 'labels=3'" in capsys.readouterr().err


def test_the_tables_for_a_paper_have_a_column_per_swept_key_and_say_their_setting() -> None:
    settings = {
        "ablations": {"few": {"dataset": "demo"}},
        "datasets": {"demo": {"recipe": "r", "pretrain_on": "other"}},
        "recipes": {"r": {"clip": {"framing": "persons"}}},
    }
    assert ablation("--latex", "a.tex", "--settings", json.dumps(settings)) == 0
    assert run("ablation", "--show", "a.json", "--markdown", "a.md") == 0
    latex = Path("a.tex").read_text(encoding="utf-8")
    assert r"R\&D\_50\% & 10\% & 77.5\,{\scriptsize$\pm3.5$} & -- & 20 \\" in latex
    assert r"\label{tab:few:linear:cocon}" in latex
    assert "Tested on demo, pretrained on other. The crops of all views follow the view pose." in latex
    markdown = Path("a.md").read_text(encoding="utf-8")
    assert "| pretraining | labels | rgb | flow | n |" in markdown
    assert "| cocon | all | 72.5 ± 3.5 | 72.5 ± 3.5 | 20 |" in markdown
    assert r"| R\&D\_50% | all | +15.0 [" in markdown


def test_a_caption_names_a_part_of_the_classes_and_rows_from_elsewhere() -> None:
    settings = {
        "ablations": {"few": {"dataset": "demo", "pretrainings": ["cocon", "theirs"]}},
        "datasets": {"demo": {"classes": ["a", "b"], "checkpoints": {"theirs": {}, "unused": {}}}},
    }
    assert ablation("--latex", "a.tex", "--settings", json.dumps(settings)) == 0
    caption = next(line for line in Path("a.tex").read_text("utf-8").splitlines() if r"\caption" in line)
    assert "Tested on demo (2 of its classes). The row theirs was trained elsewhere" in caption
    assert "unused" not in caption


@pytest.mark.parametrize(("second", "tables"), [(GIVEN, 1), ("labels=all", 2), (f"{GIVEN} labels=all", 2)])
def test_no_table_only_negates_an_earlier_one(second: str, tables: int) -> None:
    assert ablation("--references", "cocon", second, "--markdown", "a.md") == 0
    assert Path("a.md").read_text("utf-8").count("difference to") == tables


def drawn(figure: str) -> tuple[list[str], list[int]]:
    """The texts of a figure, and the number of points of each line."""
    assert run("curves", "--ablation", "a.json", "--figure", figure, "--output", "a.svg") == 0
    root = ElementTree.parse("a.svg")
    lines = [len(line.attrib["points"].split()) for line in root.iterfind(".//{*}polyline")]
    return [text.text or "" for text in root.iterfind(".//{*}text")], lines


def test_the_accuracy_is_drawn_over_the_labels() -> None:
    assert ablation() == 0
    texts, lines = drawn("linear")
    assert {*AMOUNTS, *RIGHT, "rgb", "flow", "training labels per class"} <= set(texts)
    assert lines == [3, 3, 3]
    assert run("curves", "--ablation", "a.json", "--figure", "finetune", "--output", "a.svg") == 2


def test_a_shared_training_is_drawn_once_and_needs_no_probe() -> None:
    assert ablation() == 0
    (curve,) = read_ablation(Path("a.json")).trainings
    assert (curve.training, curve.steps, curve.means, curve.runs) == ("cocon", [10, 20], [8.5, 4.5], 2)
    texts, lines = drawn("training")
    assert "cocon: loss" in texts
    assert lines == [2]
