"""What a paper takes from an ablation: any reference, tables as LaTeX and Markdown, and figures."""

import json
from itertools import product
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.ablation import read_ablation
from cocon.evaluation.ablation_tables import format_ablation
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, write_result
from cocon.files import write_json, write_text
from cocon.report.ablation_figures import sweep_charts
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
        rows = [row | {"sync/rgb-flow": row["epoch"]} for row in rows]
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


def test_the_table_for_a_paper_has_a_column_per_swept_key_and_says_its_setting() -> None:
    settings = {
        "ablations": {"few": {"dataset": "demo"}},
        "datasets": {"demo": {"recipe": "r", "pretrain_on": "other"}},
        "recipes": {"r": {"clip": {"framing": "persons"}}},
    }
    assert ablation("--latex", "ablation_few.tex", "--settings", json.dumps(settings)) == 0
    assert run("ablation", "--show", "a.json", "--markdown", "a.md") == 0
    latex = Path("ablation_few.tex").read_text(encoding="utf-8")
    assert latex.count(r"\begin{table}") == 1
    assert r"R\&D\_50\% & 10\% & \textbf{77.5}\,{\scriptsize{}$\pm3.5$} & -- \\" in latex
    assert r"\label{tab:few}" in latex
    assert "Pretrained on other. The crops of all views follow the view pose." in latex
    markdown = Path("a.md").read_text(encoding="utf-8")
    assert "| Pretraining | Labels | RGB | Flow |" in markdown
    assert "| CoCon | all | 72.5 ± 3.5 | 72.5 ± 3.5 |\n| R\\&D\\_50% | all | **87.5**" in markdown
    assert markdown.count("| difference |  | +15.0 |  |") == 3, "each row to CoCon with the same labels"


def test_a_caption_names_a_part_of_the_classes_and_rows_from_elsewhere() -> None:
    settings = {
        "ablations": {"few": {"dataset": "demo", "pretrainings": ["cocon", GIVEN]}},
        "datasets": {"demo": {"classes": ["a", "b"], "checkpoints": {GIVEN: {}, "unused": {}}}},
    }
    assert ablation("--latex", "a.tex", "--settings", json.dumps(settings)) == 0
    caption = next(line for line in Path("a.tex").read_text("utf-8").splitlines() if r"\caption" in line)
    assert "on demo (2 classes)" in caption
    assert r"R\&D\_50\% was trained elsewhere" in caption
    assert "unused" not in caption


@pytest.mark.parametrize(
    ("sizes", "shown"), [((1, 1), "10 (1)"), ((4, 12), "10 (4 to 10)"), ((10, 12), "10")]
)
def test_no_row_claims_more_labels_than_there_are(sizes: tuple[int, int], shown: str) -> None:
    Path("sweep.json").write_text(Path("sweep.json").read_text().replace("10%", "10"))
    names = [(f"{label}{n}", label) for label, size in zip("ab", sizes, strict=True) for n in range(size)]
    write_manifest(
        Path("m.csv"), [Video(name, Path(name), label, "", {"1": "train"}) for name, label in names]
    )
    assert ablation("--manifest", "m.csv", "--markdown", "a.md") == 0
    markdown = Path("a.md").read_text("utf-8")
    assert f"| CoCon | {shown} |" in markdown
    assert ("fewer videos" in markdown) == (shown != "10")
    assert shown in drawn("linear")


@pytest.mark.parametrize(("second", "tables"), [(GIVEN, 1), ("labels=all", 2), (f"{GIVEN} labels=all", 2)])
def test_no_table_only_negates_an_earlier_one(second: str, tables: int) -> None:
    assert ablation("--references", "cocon", second) == 0
    assert format_ablation(read_ablation(Path("a.json"))).count("difference to") == tables


def drawn(figure: str, *options: str) -> set[str]:
    """The texts of a figure."""
    assert run("curves", "--ablation", "a.json", "--figure", figure, *options, "--output", "a.svg") == 0
    return {text.text or "" for text in ElementTree.parse("a.svg").iterfind(".//{*}text")}


def test_the_accuracy_is_drawn_over_the_labels() -> None:
    assert ablation() == 0
    assert {*AMOUNTS, "CoCon", GIVEN, "RGB", "Flow", "Training labels per class"} <= drawn("linear")
    rgb, flow = sweep_charts(read_ablation(Path("a.json")), "linear").panels
    assert (len(rgb.lines), flow.lines[0].y) == (2, pytest.approx([0.525, 0.625, 0.725]))
    assert run("curves", "--ablation", "a.json", "--figure", "finetune", "--output", "a.svg") == 2


def test_a_shared_training_is_drawn_once_and_needs_no_probe() -> None:
    assert ablation() == 0
    curve, term = read_ablation(Path("a.json")).trainings
    assert (curve.training, curve.steps, curve.means, curve.runs) == ("cocon", [10, 20], [8.5, 4.5], 2)
    assert (term.measure, term.view, term.means) == ("sync", "rgb-flow", [1, 2])
    assert {"CoCon: loss"} == {text for text in drawn("training") if ":" in text}
    assert {"CoCon: L_sync", "rgb-flow"} <= drawn("training", "--panels", "cocon/L_sync")
