import json
import math
from pathlib import Path

import pytest

from cocon.config.schema import Recipe
from cocon.files import write_json, write_text
from cocon.registry.pretrainings import PRETRAININGS
from cocon.report.inputs import Inputs
from cocon.report.sections import accuracy
from cocon.report.settings import ReportSettings
from tests.report.page import ROW, shown, summarised


def test_splits_are_averaged_and_their_intervals_combined(tmp_path: Path) -> None:
    second = {"split": "2", "top1": 0.7, "ci95": [0.6, 0.8], "n": 70}
    page = shown(accuracy, summarised(tmp_path, [{}, second, {"pretraining": "random", "top1": 0.2}]))
    assert page.rows() == [
        ["random", "20.0±10.0", "80", "100.0"],
        ["cocon", "60.0±7.1 sd 14.1", "150", "100.0"],
    ]
    assert [float(cell.get("data-value")) for cell in page.all(".best")] == [pytest.approx(0.6)]
    assert page.texts(".figure") == [
        "60.0 %±7.1 Linear probe, rgb alone random initialisation 20.0 %, chance 10 %"
    ]
    (plot,) = page.all(".intervals")
    zero, *_, one = (float(tick.get("x")) for tick in plot.all(".tick"))
    _, interval, mark = plot.all(".dot-random")[0]
    places = [interval.get("x1"), mark.get("transform").split("(")[1].split()[0], interval.get("x2")]
    places.append(plot.all(".chance")[0].get("x1"))
    assert [(float(x) - zero) / (one - zero) for x in places] == pytest.approx([0.1, 0.2, 0.3, 0.1])


def test_what_pretraining_has_seen_is_said(tmp_path: Path) -> None:
    (one_split,) = shown(accuracy, summarised(tmp_path, [{}])).texts(".prose")
    assert "Mean over the splits" not in one_split
    rows = [ROW | {"split": str(split)} for split in range(1, 11)]
    write_json(tmp_path / "summary.json", {"rows": rows, "seen": {"2": [30, 60]}})
    splits, seen = shown(accuracy, Inputs(tmp_path)).texts(".prose")
    assert "Mean over the splits 1 to 10;" in splits
    assert seen.endswith("without their labels: 30 of 60 of split 2.")


def test_the_best_figure_stands_in_for_the_usual_ones(tmp_path: Path) -> None:
    rows = [{"protocol": "finetune", "top1": 0.9}, {}, {"view": "flow", "top1": 0.6}]
    page = shown(accuracy, summarised(tmp_path, rows, pretraining="other"))
    assert page.texts(".figure") == ["60.0 %±10.0 Linear probe, flow, cocon chance 10 %"]


def test_published_figures_stand_beside_those_of_the_same_protocol(tmp_path: Path) -> None:
    assert "Published figures" not in shown(accuracy, summarised(tmp_path, [{}])).texts("h3")
    page = shown(accuracy, Inputs(tmp_path, settings=ReportSettings(kind="hmdb51")))
    assert [row[:2] for row in page.rows(1)] == [["Linear probe", "CoCLR"]]
    assert page.texts(".note")[-1].endswith("Sources: Han et al. 2020, arXiv 2010.09709.")


@pytest.mark.parametrize(
    ("protocol", "standardise", "heading"),
    [
        ("retrieval", True, "Retrieval (standardised): R@1"),
        ("retrieval", False, "Retrieval: R@1"),
        ("mine", True, "mine (standardised)"),
        ("linear", True, "Linear probe"),
        ("unknown", True, "unknown"),
    ],
)
def test_standardised_retrieval_says_so(
    tmp_path: Path, protocol: str, standardise: bool, heading: str
) -> None:
    keys = {"standardise": standardise}
    recipe = Recipe(evaluation={"retrieval": keys, "own": {"mine": {"like": "retrieval", **keys}}})
    rows = [{"protocol": protocol, "view": "ensemble"}]
    page = shown(accuracy, summarised(tmp_path, rows, settings=ReportSettings(recipe=recipe)))
    assert page.texts("h3") == [heading]
    assert page.texts(".label")[0].startswith(f"{heading.removesuffix(': R@1')}, ensemble")
    assert ("compare the plain mean" in page.texts(".prose")[-1]) == ("standardised" in heading)


def test_every_pretraining_has_a_mark_and_a_name_from_the_least_to_the_most_trained(tmp_path: Path) -> None:
    names = [*PRETRAININGS, "another"]
    inputs = summarised(tmp_path, [{"pretraining": name} for name in sorted(names)])
    (legend,) = shown(accuracy, inputs).all(".legend")
    assert legend.texts("span") == [*names, "chance"]
    titles = [f"{known.title}: {known.description}" for known in PRETRAININGS.values()]
    assert [entry.get("title") for entry in legend] == [*titles, None, None]
    marks = [(dot.get("class"), dot[0].get("d")) for dot in legend.all(".dot")]
    assert len(set(marks)) == len(names)
    looks = [("hollow" in style, path) for style, path in marks[2:-1]]
    assert len(set(looks)) == len(looks), "two presets that look alike"


DAMAGED_ROWS = [[], [ROW, ROW | {"view": ["rgb"]}], [ROW | {"top1": 10**400}], [ROW | {"top1": math.nan}], 3]


@pytest.mark.parametrize(
    "text", ["[]", "[" * 10_000, *(json.dumps({"rows": rows}) for rows in DAMAGED_ROWS)], ids=len
)
def test_a_damaged_summary_is_a_sentence(tmp_path: Path, text: str) -> None:
    write_text(tmp_path / "summary.json", text)
    (sentence,) = shown(accuracy, Inputs(tmp_path))
    assert sentence.text.startswith(f"The summary {tmp_path}/summary.json ")
