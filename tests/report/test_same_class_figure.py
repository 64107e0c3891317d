"""Several trainings in one figure, from logs whose numbers can be averaged by hand."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from cocon.cli import main
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.ablation_trainings import TrainingCurve
from cocon.files import write_text
from cocon.report.paper_figure import Charts
from cocon.report.same_class_figure import charts_of, curves_of, read_log

Write = Callable[..., Path]


@pytest.fixture
def write(tmp_path: Path) -> Write:
    """Write a log: ``shares[view]`` of epoch 0, 1, ... (None: not measured), of so many steps each."""

    def write(
        run: str, name: str, shares: dict[str, list[float | None]], steps: int = 10, chance: float = 0.25
    ) -> Path:
        rows = []
        for epoch in range(max(map(len, shares.values()))):
            row = {"epoch": epoch, "step": steps * epoch, "loss": 1.0, "knn/rgb": 0.9}
            found = {f"neighbours/{v}": s[epoch] for v, s in shares.items() if s[epoch] is not None}
            rows.append(row | found | ({"neighbours/chance": chance} if found else {}))
        path = tmp_path / run / "pretrain" / name
        write_text(path, "".join(json.dumps(row) + "\n" for row in rows))
        return path

    return write


def curves(*paths: Path) -> list[TrainingCurve]:
    return curves_of([read_log(path) for path in paths])


def test_means_and_deviations_over_runs(write: Write) -> None:
    one = write("", "nce/log.jsonl", {"rgb": [0.2, None, 0.4], "mask": [0.5, 0.5, 0.5]})
    two = write("seed1", "nce/log.jsonl", {"rgb": [0.4, None, 0.6], "mask": [0.5, 0.5, 0.5]}, steps=12)
    sd = pytest.approx([0.02**0.5, 0.02**0.5])
    assert curves(one, two) == [
        TrainingCurve("nce", "neighbours", "rgb", [0, 22], pytest.approx([0.3, 0.5]), sd, 2),
        TrainingCurve("nce", "neighbours", "mask", [0, 11, 22], [0.5, 0.5, 0.5], [0, 0, 0], 2),
    ]
    assert curves(two)[0] == TrainingCurve("nce", "neighbours", "rgb", [0, 24], [0.4, 0.6], [], 1)


def test_epochs_that_only_some_runs_have_measured_are_left_out(write: Write) -> None:
    one = write("", "nce/log.jsonl", {"rgb": [0.2, 0.3, 0.4]})
    two = write("seed1", "nce/log.jsonl", {"rgb": [0.2, None, 0.4, 0.5]})
    assert curves(one, two)[0].steps == [0, 20]
    with pytest.raises(ConfigError, match="the runs of nce have no measured epoch in common"):
        curves(two, write("seed2", "nce/log.jsonl", {"rgb": [None, 0.4]}))


def test_what_goes_on_from_stage_1_begins_after_its_steps(write: Write) -> None:
    rgb = write("", "stage1/rgb.log.jsonl", {"rgb": [0.2, 0.3]}, steps=7)
    mask = write("", "stage1/mask.log.jsonl", {"mask": [None, None]}, steps=9)
    cocon = write("", "cocon/log.jsonl", {"rgb": [0.3, 0.6], "mask": [0.3, 0.6]})
    cmc = write("", "cmc/log.jsonl", {"rgb": [0.1, 0.2, 0.3]})
    assert [(curve.training, curve.view, curve.steps) for curve in curves(cmc, cocon, rgb, mask)] == [
        ("stage1", "rgb", [0, 7]),
        ("cocon", "rgb", [7, 17]),
        ("cocon", "mask", [9, 19]),
        ("cmc", "rgb", [0, 10, 20]),
    ]
    with pytest.raises(ConfigError, match=r"cocon/log.jsonl continues from stage 1") as error:
        curves(cmc, cocon, rgb)
    assert str(mask) in error.value.hint
    own = write("seed1", "stage1/rgb.log.jsonl", {"rgb": [0.2, 0.3]}, steps=17)
    again = write("seed1", "cocon/log.jsonl", {"rgb": [0.3, 0.6]})
    assert curves(cocon, rgb, mask, own, again)[1].steps == [12, 22], "each run has a stage 1 of its own"


@pytest.mark.parametrize(
    ("name", "text", "error", "message"),
    [
        ("nce/rgb.log.jsonl", "{}", ConfigError, "cannot tell from the path which pretraining wrote"),
        ("stage1/log.jsonl", "{}", ConfigError, "cannot tell from the path which pretraining wrote"),
        ("nce/log.jsonl", "", DatasetError, "it has no row"),
        ("nce/log.jsonl", "what\n", DatasetError, "it has no row"),
        ("nce/log.jsonl", '{"epoch": 1}\n', DatasetError, "no entry 'step'"),
        ("nce/log.jsonl", '{"epoch": 1, "step": 2, "neighbours/rgb": 3}\n', DatasetError, "from 0 to 1"),
        ("nce/log.jsonl", '{"epoch": 1, "step": 2, "neighbours/rgb": "x"}\n', DatasetError, "from 0 to 1"),
    ],
)
def test_other_files_get_a_sentence(
    tmp_path: Path, name: str, text: str, error: type[Exception], message: str
) -> None:
    write_text(tmp_path / name, text)
    with pytest.raises(error, match=message):
        read_log(tmp_path / name)


def charts(*paths: Path) -> Charts:
    return charts_of(curves(*paths), [read_log(path) for path in paths])


def test_a_panel_per_view_with_a_line_per_pretraining(write: Write) -> None:
    logs = []
    for run, more in (("", 0.0), ("seed1", 0.1)):
        logs.append(write(run, "stage1/rgb.log.jsonl", {"rgb": [0.2, 0.3]}))
        logs.append(write(run, "stage1/mask.log.jsonl", {"mask": [0.2, 0.3]}))
        both = {view: [0.3 + more, 0.5 + more, 0.6 + more] for view in ("rgb", "mask")}
        logs.append(write(run, "cocon/log.jsonl", both, chance=0.2 + more))
        logs.append(write(run, "nce/log.jsonl", {view: [0.3, 0.2 + more] for view in both}))
        logs.append(write(run, "cmc/log.jsonl", {"rgb": [None, None]}))
    found = charts(*logs)
    assert found.caption == (
        "Same class among the 5 nearest videos: means of 2 runs, band: standard deviation; dotted: chance, "
        "25 %; not measured (see probe_every): cmc."
    )
    assert [panel.title for panel in found.panels] == ["RGB", "Mask"]
    stage1, cocon, nce = found.panels[0].lines
    assert (stage1.name, cocon.name, nce.name) == ("Stage 1", "CoCon", "NCE")
    assert (cocon.x, cocon.y) == ([10, 20, 30], pytest.approx([0.35, 0.55, 0.65]))
    assert cocon.around == pytest.approx(3 * [0.005**0.5])


def test_single_runs_have_no_band_and_nothing_measured_is_a_sentence(write: Write, tmp_path: Path) -> None:
    one = write("", "nce/log.jsonl", {"rgb": [0.2, 0.3]})
    none = write("seed1", "nce/log.jsonl", {"rgb": [None, None]})
    found = charts(one, none)
    assert found.caption.endswith(
        "one run each; dotted: chance, 25 %; not measured (see probe_every): nce (1 of 2 runs)."
    )
    assert not found.panels[0].lines[0].around
    assert main(["curves", "--logs", str(none), "--output", str(tmp_path / "a.svg")]) == 0
    assert "no run has been" in (tmp_path / "a.svg").read_text()


def test_on_the_command_line(write: Write, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for run, more in (("", 0.0), ("seed1", 0.1)):
        for name in ("nce", "cmc"):
            write(run, f"{name}/log.jsonl", {"rgb": [0.3, 0.5 + more]})
    pattern = f"{tmp_path}/{{,seed1/}}pretrain/{{nce,cmc}}/log.jsonl"
    assert main(["curves", "--logs", pattern, "--output", str(tmp_path / "a.svg")]) == 0
    said = "30.0 to 55.0 ± 7.1 % of the nearest videos are of the same class"
    assert capsys.readouterr().out.startswith(f"rgb, cmc: {said}\nrgb, nce: {said}\nSame class")
    missing = f"{tmp_path}/seed9/pretrain/nce/log.jsonl"
    assert main(["curves", "--logs", missing, "--output", str(tmp_path / "a.svg")]) == 2
    assert f"there is no log of a pretraining {missing}" in capsys.readouterr().err
