import json
from pathlib import Path

import pytest

from cocon.files import write_text
from cocon.registry.pretrainings import TERMS
from cocon.report.inputs import Inputs
from cocon.report.sections import curves
from tests.report.page import Node, shown, summarised


def drawn(results: Path, lines: list[dict[str, float]]) -> Node:
    write_text(results / "pretrain/cmc/log.jsonl", "\n".join(map(json.dumps, lines)))
    return shown(curves, Inputs(results, views=["rgb", "flow"]))


def test_both_stages_are_shown_despite_an_unfinished_line(inputs: Inputs) -> None:
    first, second = shown(curves, inputs)
    assert first.texts("summary") == ["Stage 1: every view alone 12 epochs"]
    assert first.all(".chart")[0].get("aria-label") == "rgb, flow, mask, pose"
    assert second.texts("summary") == ["Stage 2: all views together, cocon 12 epochs"]
    assert second.texts("strong") == ["L_cpc", "Accuracy", "L_sync", "L_sim", "Total loss", "Learning rate"]
    assert second.texts(".note")[0].startswith("Dotted: validation")


@pytest.mark.parametrize(
    ("names", "missing"),
    [
        (["random"], ["No encoder was trained"]),
        (["random", "cmc"], ["no stage-2 log"]),
        (["random", "stage1"], ["no stage-1 log"]),
        (["random", "cocon"], ["no stage-1 log", "no stage-2 log"]),
    ],
)
def test_only_logs_that_there_should_be_are_missed(
    names: list[str], missing: list[str], tmp_path: Path
) -> None:
    said = shown(curves, summarised(tmp_path, [{"pretraining": name} for name in names])).texts(".missing")
    assert all(expected in sentence for expected, sentence in zip(missing, said, strict=True))


def test_every_term_of_every_preset_has_a_curve(tmp_path: Path) -> None:
    page = drawn(tmp_path, [{"epoch": epoch, **{f"{term}/rgb": epoch for term in TERMS}} for epoch in (1, 2)])
    assert set(page.texts("strong")) == {term.title for term in TERMS.values()}
    assert not page.all(".missing"), "cmc has no stage 1"


def test_lines_are_by_term_view_and_validation_and_probes_have_their_own(tmp_path: Path) -> None:
    first = {"epoch": 1, "cpc/rgb": 2.0, "validation/cpc/rgb": 2.5, "linear/rgb": 0.2, "data_seconds": 1.0}
    chosen = {"group_knn/mean": 0.35, "group_knn/flow": 0.2, "group_knn/rgb": 0.5}
    page = drawn(tmp_path, [first, {"epoch": 2, **chosen}, {"epoch": 3, "linear/rgb": 0.6}])
    assert page.texts("strong") == ["Probe: linear", "L_cpc", "Probe: nearest neighbours of other groups"]
    charts = [json.loads(chart.get("data-chart"))["series"] for chart in page.all(".chart")]
    assert [[(line["name"], line["x"], line["text"]) for line in chart] for chart in charts] == [
        [("rgb", [1, 3], ["20 %", "60 %"])],
        [("rgb", [1], ["2"]), ("rgb, validation", [1], ["2.5"])],
        [("rgb", [2], ["50 %"]), ("flow", [2], ["20 %"]), ("mean", [2], ["35 %"])],
    ]


def test_hostile_lines_are_passed_over(tmp_path: Path) -> None:
    lines = [
        '{"epoch": 1, "loss": 2.5}',
        '{"epoch": NaN, "loss": 1}',
        '{"epoch": 1e300, "loss": 1}',
        f'{{"epoch": {10**400}, "loss": 1}}',
        f'{{"epoch": 2, "loss": {10**400}}}',
        '{"epoch": 2, "loss": 1e300, "learning_rate": 5e-324}',
        "[" * 100_000,
        "3",
        '{"epoch": "x", "loss": "y"}',
        '{"epoch": 3, "loss": 2.0}',
    ]
    write_text(tmp_path / "pretrain/cmc/log.jsonl", "")
    assert "has no epoch yet" in shown(curves, Inputs(tmp_path)).texts(".missing")[0]
    (tmp_path / "pretrain/cmc/log.jsonl").write_bytes("\n".join(lines).encode() + b'\n{"epoch": 4, "\xff')
    assert shown(curves, Inputs(tmp_path)).texts("strong") == ["Total loss"]


def test_the_probe_comes_first_beside_the_untrained_encoders(tmp_path: Path) -> None:
    rows = [{"epoch": n, "loss": 9 - n, "linear/rgb": 0.2 + n / 10, "untrained/rgb": 0.2} for n in (0, 1, 2)]
    page = drawn(tmp_path, rows)
    assert page.texts("strong") == ["Probe: linear", "Total loss"]
    lines = json.loads(page.all(".chart")[0].get("data-chart"))["series"]
    assert [line["name"] for line in lines] == ["rgb", "rgb, untrained"]
    assert page.texts(".note") == []
