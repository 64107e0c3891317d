import json
import math
from pathlib import Path

import pytest

from cocon.config.schema import Recipe
from cocon.files import read_json, write_json, write_text
from cocon.registry.pretrainings import PRETRAININGS
from cocon.report.inputs import Inputs
from cocon.report.sections import accuracy
from cocon.report.settings import ReportSettings
from tests.report.page import ROW, shown, summarised


def test_splits_are_averaged_and_their_intervals_combined(tmp_path: Path) -> None:
    second = {"split": "2", "top1": 0.7, "ci95": [0.6, 0.8], "n": 70}
    untrained = {"pretraining": "random", "top1": 0.2, "ci95": [0.1, 0.3]}
    page = shown(accuracy, summarised(tmp_path, [{}, second, untrained]))
    cells = ["rgb", "20.0 10.0\N{EN DASH}30.0", "60.0 52.9\N{EN DASH}67.1 sd 14.1"]
    assert page.rows() == [[*cells, "random: 20.0 % (10.0 to 30.0)cocon: 60.0 % (52.9 to 67.1)"]]
    assert [cell.get("title") for cell in page.all("tbody")[0].all("td")[:2]] == ["n = 80", "n = 150"]
    assert [row[-2:] for row in page.rows(1)] == [["80", "100.0"], ["70", "100.0"], ["80", "100.0"]]
    assert page.texts(".figure") == [
        "60.0 % Linear probe, top-1, rgb, pretraining cocon "
        "95 % interval 52.9 to 67.1, 150 test videos in splits 1, 2"
    ]
    assert page.texts(".baselines") == ["Baselines untrained encoders 20.0chance 10.0"]
    (plot,) = page.all(".intervals")
    assert [line.get("x1") for line in plot.all(".grid")] == ["0.0%", "25.0%", "50.0%", "75.0%", "100.0%"]
    _, interval, mark = plot.all(".dot-random")[0]
    places = [interval.get("x1"), mark.get("x"), interval.get("x2"), plot.all(".chance")[0].get("x1")]
    assert places == ["10.0%", "20.0%", "30.0%", "10.0%"]


def test_three_pretrainings_get_a_row_each_with_their_further_figures(tmp_path: Path) -> None:
    rows = [
        {"pretraining": "random", "top1": 0.45},
        {"pretraining": "cpc", "mean_class": 0.48},
        {"pretraining": "cocon", "top1": 0.55, "coverage": 0.9},
        {"pretraining": "cocon", "view": "ensemble", "weights": {"rgb": 1.0}},
    ]
    page = shown(accuracy, summarised(tmp_path, rows))
    assert page.all("thead")[0].texts("th")[3:] == ["mean per class", "coverage", "weight"]
    view, *by_pretraining = page.rows()
    assert view == ["rgb"]
    assert [[name, figure.split()[0], *further] for name, figure, _, *further in by_pretraining] == [
        ["random (untrained)", "45.0", "", "", ""],
        ["cpc", "50.0", "48.0", "", ""],
        ["cocon", "55.0", "", "90.0", "1.00"],
    ]
    assert [row[0] for row in page.rows(1)] == ["ensemble", "cocon"]


def test_test_videos_in_pretraining_are_named(tmp_path: Path) -> None:
    (one_split,) = shown(accuracy, summarised(tmp_path, [{}])).texts(".prose")
    assert "means over the splits" not in one_split
    rows = [ROW | {"split": str(split)} for split in range(1, 11)]
    write_json(tmp_path / "summary.json", {"rows": rows, "seen": {"10": [30, 60]}})
    page = shown(accuracy, Inputs(tmp_path))
    assert "means over the splits 1 to 9," in page.texts(".prose")[0]
    assert "30 of 60 of split 10. So the result is for splits 1 to 9 only" in page.texts(".origin")[0]
    assert len(page.rows(1)) == 10


def test_the_papers_experiment_leads_with_fine_tuning(tmp_path: Path) -> None:
    setting = {"kind": "hmdb51", "pretrained_on": "ucf101", "layers": [2, 2, 2, 2], "pixels": 128, "views": 4}
    rows = [ROW, ROW | {"protocol": "finetune", "top1": 0.45}]
    write_json(tmp_path / "summary.json", {"rows": rows, "setting": setting})
    page = shown(accuracy, Inputs(tmp_path))
    assert page.texts(".figure")[0].startswith("45.0 % Fine-tuning")
    assert page.texts(".parts") == ["Beside the paper rgb here 45.0rgb published 38.4"]


def test_the_delivered_result_stands_in_for_an_unknown_pretraining(tmp_path: Path) -> None:
    rows = [{"protocol": "finetune", "top1": 0.9}, {}, {"view": "ensemble", "top1": 0.6}]
    page = shown(accuracy, summarised(tmp_path, rows, pretraining="other"))
    assert page.texts(".figure")[0].startswith("60.0 % Linear probe, top-1, all views, pretraining cocon")


def test_notes_of_an_earlier_release_are_warnings_without_the_bookkeeping(tmp_path: Path) -> None:
    notes = ["cocon: L_cmc ends at 4.00", "random, linear: the ensemble is of flow, mask"]
    write_json(tmp_path / "summary.json", {"rows": [ROW], "notes": notes})
    assert shown(accuracy, Inputs(tmp_path)).texts(".warning") == [f"Warning: {notes[0]}"]


def test_published_figures_stand_beside_those_of_the_same_protocol(tmp_path: Path) -> None:
    assert "Published figures" not in shown(accuracy, summarised(tmp_path, [{}])).texts("h3")
    page = shown(accuracy, Inputs(tmp_path, settings=ReportSettings(kind="hmdb51")))
    assert [row[:2] for row in page.rows(1)] == [["Linear probe", "CoCLR"]]
    assert "note" not in page.all("thead")[1].texts("th")
    assert page.texts(".note")[-1].endswith("Sources: Han et al. 2020, arXiv 2010.09709.")


def test_differences_from_the_paper_stand_below_its_figures(tmp_path: Path) -> None:
    summarised(tmp_path, [{}])
    setting = {"kind": "hmdb51", "pretrained_on": "ucf101", "layers": [2, 2, 2, 2], "pixels": 128, "views": 4}
    setting["differences"] = ["clip.stride: 2 (paper: 3)"]
    write_json(tmp_path / "summary.json", read_json(tmp_path / "summary.json") | {"setting": setting})
    page = shown(accuracy, Inputs(tmp_path, settings=ReportSettings(kind="hmdb51")))
    assert page.texts(".differences")[0].endswith("paper (1) clip.stride: 2 (paper: 3)")
    assert "masks: They show persons." in page.texts(".on-purpose")[0]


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
    assert ("compare the plain mean" in page.texts(".prose")[-1]) == ("standardised" in heading)


def test_every_pretraining_has_a_mark_and_a_name_from_the_least_to_the_most_trained(tmp_path: Path) -> None:
    names = [*PRETRAININGS, "another"]
    inputs = summarised(tmp_path, [{"pretraining": name} for name in sorted(names)])
    legend = shown(accuracy, inputs).all("tbody")[0]
    assert legend.texts(".pretraining") == ["random (untrained)", *names[1:]]
    titles = [f"{known.title}: {known.description}" for known in PRETRAININGS.values()]
    assert [entry.get("title") for entry in legend.all(".pretraining")] == [*titles, None]
    marks = [(dot.get("class"), dot[0].get("d")) for mark in legend.all(".mark") for dot in mark]
    assert len(set(marks)) == len(names)
    looks = [("hollow" in style, path) for style, path in marks[:-1]]
    assert len(set(looks)) == len(looks), "two pretrainings that differ by their colour alone"


DAMAGED_ROWS = [[], [ROW, ROW | {"view": ["rgb"]}], [ROW | {"top1": 10**400}], [ROW | {"top1": math.nan}], 3]


@pytest.mark.parametrize(
    "text", ["[]", "[" * 10_000, *(json.dumps({"rows": rows}) for rows in DAMAGED_ROWS)], ids=len
)
def test_a_damaged_summary_is_a_sentence(tmp_path: Path, text: str) -> None:
    write_text(tmp_path / "summary.json", text)
    (sentence,) = shown(accuracy, Inputs(tmp_path))
    assert sentence.text.startswith(f"The summary {tmp_path}/summary.json ")


def test_accuracy_stands_beside_its_cost(tmp_path: Path) -> None:
    tradeoffs = {
        "all": {"views": ["flow", "xclip"], "cost": 0.77, "top1": 0.51},
        "delivered": {"views": ["flow"], "cost": 0.17, "top1": 0.5},
    }
    page = shown(accuracy, summarised(tmp_path, [{"view": "ensemble", "tradeoffs": tradeoffs}]))
    assert page.rows(1) == [
        ["all views", "flow, xclip", "0.77", "51.0"],
        ["the model", "flow", "0.17", "50.0"],
    ]
    assert page.texts(".label") == ["Linear probe, top-1, the model's views, pretraining cocon"]


def test_each_pretraining_is_explained_in_the_text(inputs: Inputs) -> None:
    notes = shown(accuracy, inputs).texts(".pretraining-note")
    assert [note.split()[0] for note in notes] == ["cocon", "random", "stage1"]


def test_the_top_says_what_pretraining_does_to_each_view(tmp_path: Path) -> None:
    figures = {"rgb": (0.17, 0.5), "flow": (0.47, 0.77), "ensemble": (0.89, 0.9)}
    rows = [
        {"view": view, "pretraining": pretraining, "top1": top1, "ci95": [top1 - 0.05, top1 + 0.05]}
        for view, pair in figures.items()
        for pretraining, top1 in zip(("random", "cocon"), pair, strict=True)
    ]
    sentence = shown(accuracy, summarised(tmp_path, rows)).texts(".prose")[0]
    assert sentence.endswith("of rgb alone from 17.0 to 50.0 %, of flow alone from 47.0 to 77.0 %.")
