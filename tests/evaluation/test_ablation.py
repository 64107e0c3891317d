import json
from collections.abc import Callable
from itertools import product
from pathlib import Path
from statistics import stdev

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.ablation import AGREEMENT, COSINE, NEAR, AblationCell, read_ablation
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, write_result
from cocon.files import read_json, write_json, write_text
from cocon.versions import __version__
from tests.evaluation.conftest import run
from tests.tables import read_csv

VIDEOS = [f"{label}/{n}" for label in ("jump", "run") for n in range(20)]
#: how many of each class are right
RIGHT = {"random": 10, "cpc": 10, "cocon": 17, "cmc": 20}
ALL = "seed{0,1}/{random,cpc,cocon,cmc}/linear{1,2}.json"
Tables = Callable[..., list[str]]


@pytest.fixture(autouse=True)
def results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """In the working folder four pretrainings, two seeds, two splits, two classes.

    Of each class the first so many videos are right: one fewer with seed 1, two fewer in split 2.
    """
    monkeypatch.chdir(tmp_path)
    labels = np.repeat([0, 1], 20)
    for (pretraining, right), seed, split in product(RIGHT.items(), (0, 1), "12"):
        hits = np.tile(np.arange(20) < right - 2 * int(split == "2") - seed, 2)
        probabilities = np.eye(2, dtype=np.float32)[np.where(hits, labels, 1 - labels)]
        task, folder = (
            Task("demo", pretraining, "rgb", "linear", split, seed),
            Path(f"seed{seed}/{pretraining}"),
        )
        scores = ClassScores(task, VIDEOS, ("jump", "run"), labels, probabilities, 40, 0.5)
        write_result(scores, folder / f"linear{split}.json", groups={})
        head = {"pretraining": pretraining, "seed": seed, "split": split}
        write_json(folder / f"relations{split}.json", head | {"agreeing": 4 + 2 * seed, "chance": 0.5})
        rgb = {"same": 0.5 + seed / 10, "other": 0.2, "share": 0.6, "chance": 0.1, "n": 40}
        flow = {"same": None, "other": 0.1, "share": None, "chance": None, "n": 0}
        write_json(folder / f"neighbours{split}.json", head | {"views": {"rgb": rgb, "flow": flow}})


def ablation(*arguments: str) -> int:
    return run("ablation", "--output", "a.json", "--csv", "a.csv", "--metrics", *arguments)


@pytest.fixture
def tables(capsys: pytest.CaptureFixture[str]) -> Tables:
    """Runs the command, and returns the lines that ``--show`` prints of its file, with single blanks."""

    def lines(*arguments: str) -> list[str]:
        assert ablation(*arguments) == 0
        assert capsys.readouterr().out.startswith("Accuracy in %")
        assert run("ablation", "--show", "a.json") == 0
        return [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]

    return lines


def cells(measure: str = "linear") -> dict[str, AblationCell]:
    """What was written of a measure, by pretraining."""
    return {cell.pretraining: cell for cell in read_ablation(Path("a.json")).cells if cell.measure == measure}


def test_means_over_splits_and_then_over_seeds(tables: Tables) -> None:
    lines = tables(ALL, "--relations", ALL.replace("linear", "relations"))
    found = cells()["cocon"]
    # Seed 0: 17/20 and 15/20; seed 1: 16/20 and 14/20.
    assert found.mean == pytest.approx((16 + 15) / 2 / 20)
    assert found.sd == pytest.approx(stdev([16 / 20, 15 / 20]))
    assert found.sd_splits == pytest.approx(stdev([16.5 / 20, 14.5 / 20]))
    assert (found.splits, found.seeds, found.n) == (("1", "2"), (0, 1), 80)
    assert lines[0] == "Linear probe, top-1, % (mean ± standard deviation of 2 seeds; means over splits 1, 2)"
    assert lines[1] == "pretraining rgb n classes agreeing"
    assert {"cocon 77.5 ±3.5 80 5.0 ±1.4", "chance 50.0 0.5"} <= set(lines)
    assert [row["pretraining"] for row in read_json(Path("a.json"))["rows"]][3:5] == ["random", "cpc"]
    assert [row["measure"] for row in read_csv(Path("a.csv"))] == ["linear"] * 4 + [AGREEMENT] * 4


@pytest.mark.parametrize(
    ("metrics", "over", "row"),
    [
        ("seed0/cocon/linear1.json", "one seed", "cocon 85.0 40"),
        ("seed0/cocon/linear{1,2}.json", "mean ± standard deviation of 2 splits", "cocon 80.0 ±7.1 80"),
        ("seed{0,1}/cocon/linear1.json", "mean ± standard deviation of 2 seeds", "cocon 82.5 ±3.5 40"),
    ],
)
def test_the_deviation_is_of_what_there_are_several(
    tables: Tables, metrics: str, over: str, row: str
) -> None:
    title, _, _, *rows = tables(metrics)
    assert (title, rows) == (f"Linear probe, top-1, % ({over})", [row, "chance 50.0"])


def test_columns_that_exceed_the_terminal_continue_below(
    tables: Tables, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "36")
    lines = tables(ALL, "--relations", ALL.replace("linear", "relations"))
    assert {"pretraining rgb n", "cocon 77.5 ±3.5 80"} <= set(lines)
    assert {"pretraining classes agreeing", "cocon 5.0 ±1.4"} <= set(lines)


def test_the_table_has_the_warnings_of_its_trainings_its_settings_and_its_version(tables: Tables) -> None:
    write_text(Path("seed1/pretrain/cpc/log.jsonl"), '{}\n{"findings": ["different videos look alike"]}\n')
    write_text(Path("pretrain/stage1/rgb.log.jsonl"), '{"findings": ["L_cpc ends at chance"]}\n')
    logs = ["{seed1/,}pretrain/{cpc,random}/log.jsonl", "pretrain/stage1/rgb.log.jsonl"]
    assert tables(ALL, "--logs", *logs, "--settings", '{"seed": 7}')[-2:] == [
        "Warning: stage1 rgb: L_cpc ends at chance",
        "Warning: cpc: different videos look alike",
    ]
    document = read_json(Path("a.json"))
    assert (document["settings"], document["versions"]["cocon"]) == ({"seed": 7}, __version__)
    origins = {(row["version"], row["settings"]) for row in read_csv(Path("a.csv"))}
    assert origins == {(__version__, document["settings_fingerprint"])}


def test_a_warning_of_many_runs_is_said_once(tables: Tables) -> None:
    for seed, name in product((0, 1), ("cpc", "cocon")):
        findings = [
            f"L_cpc ends at {seed}.5",
            *(["rgb has collapsed"] if (seed, name) == (1, "cocon") else []),
        ]
        write_text(Path(f"seed{seed}/pretrain/{name}/log.jsonl"), json.dumps({"findings": findings}))
    lines = tables(ALL, "--logs", "seed{0,1}/pretrain/{cpc,cocon}/log.jsonl")
    assert [line for line in lines if line.startswith("Warning")] == [
        "Warning: cpc: L_cpc ends at 0.5 (likewise in 3 more runs, of cpc, cocon)",
        "Warning: cocon: rgb has collapsed",
    ]


def test_two_test_groups_are_among_the_warnings(tables: Tables) -> None:
    videos = [Video(name, Path(name), "x", f"person{n % 2}", {"1": "test"}) for n, name in enumerate(VIDEOS)]
    write_manifest(Path("manifest.csv"), videos)
    last_line = tables(ALL, "--manifest", "manifest.csv")[-1]
    (warning,) = read_json(Path("a.json"))["warnings"]
    assert "only two groups" in warning
    assert {row["groups"] for row in read_csv(Path("a.csv"))} == {"2"}
    assert last_line == f"Warning: {warning}"


def test_every_row_is_compared_with_random_cmc_cpc_and_cocon(tables: Tables) -> None:
    videos = [Video(name, Path(name), "x", f"person{n % 5}", {"1": "test"}) for n, name in enumerate(VIDEOS)]
    write_manifest(Path("manifest.csv"), videos)
    lines = tables(ALL, "--manifest", "manifest.csv")
    comparisons = {(name, one.reference): one for name, cell in cells().items() for one in cell.comparisons}
    assert set(comparisons) == {
        (name, other) for name in RIGHT for other in {"random", "cmc", "cpc", "cocon"} - {name}
    }
    same, better = comparisons["cpc", "random"], comparisons["cocon", "random"]
    assert (same.difference, same.low, same.p, same.clear) == (0, -same.high, 1, False)
    assert better.difference == pytest.approx(7 / 20)
    assert better.sd == pytest.approx(0)
    assert (better.n, better.groups) == (80, 5)
    assert better.low > 0
    # Five people: their signs are all the same with probability 2 / 2**5.
    assert better.p == pytest.approx(2 / 2**5, abs=0.01)
    assert not better.clear, "five people are too few"
    assert comparisons["random", "cmc"].difference == pytest.approx(-10 / 20)
    assert any("difference to random on the same test videos, points" in line for line in lines)
    assert any(line.startswith("cocon +35.0 [+") and not line.endswith("*") for line in lines)
    (row,) = [row for row in read_csv(Path("a.csv")) if row["pretraining"] == "cocon"]
    assert float(row["random_difference"]) == pytest.approx(7 / 20)
    assert (row["random_clear"], row["n"], row["splits"]) == ("0", "80", "1 2")
    assert float(row["ci95_low"]) < float(row["mean"]) < float(row["ci95_high"])
    assert float(row["cmc_difference"]) == pytest.approx(-3 / 20)


def test_without_groups_every_video_counts(tables: Tables) -> None:
    assert any(line.endswith("]*") for line in tables(ALL))
    assert cells()["cocon"].comparisons[0].groups == 40, "a video of two splits is one"


def test_without_scores_nothing_is_compared(capsys: pytest.CaptureFixture[str]) -> None:
    Path("seed1/cpc/linear2.npz").unlink()
    assert ablation(ALL) == 0
    assert not any(cell.comparisons for cell in cells().values())
    assert "linear2.npz: pairwise comparisons are left out" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("seed{0,1}/cpc/linear1.json seed0/cmc/linear1.json", "cmc/rgb, linear has the seeds (0,)"),
        ("seed0/cpc/linear{1,2}.json seed0/cmc/linear1.json", "cmc/rgb, linear has the splits ('1',)"),
        ("seed0/cmc/linear{1,2}.json seed1/cmc/linear1.json", "has no results for a split of some seed"),
        (f"{ALL} --relations seed0/cpc/linear1.json", "linear1.json is not a file of relations"),
        (f"{ALL} --relations seed0/cpc/linear1.npz", "hint: run `cocon relations` for it"),
        (f"{ALL} --neighbours seed0/cpc/relations1.json", "relations1.json is not a file of neighbours"),
        (f"{ALL} --sizes seed0/cpc/linear1.json", "linear1.json is not a file of sizes"),
    ],
)
def test_files_that_do_not_fit(arguments: str, message: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert ablation(*arguments.split()) == 2
    assert message in capsys.readouterr().err


def test_another_document_is_no_ablation(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("ablation", "--show", "seed0/cpc/linear1.json") == 2
    assert "linear1.json is not a file of an ablation" in capsys.readouterr().err


def test_the_size_of_frames_stands_there_where_it_differs(tables: Tables) -> None:
    for split, sizes, top1 in (("1", 3, 0.5), ("2", 1, 0.7)):
        write_json(Path(f"sizes{split}.json"), {"split": split, "sizes": sizes, "top1": top1, "n": 40})
    assert "frame size 60.0 80" in tables(ALL, "--sizes", "sizes{1,2}.json")
    assert tables(ALL, "--sizes", "sizes2.json") == tables(ALL)


def test_what_the_encoders_have_seen_is_said(tables: Tables) -> None:
    said = "Pretraining included test videos, without their labels (transductive): all of split 2."
    assert tables(ALL, "--seen", '{"2": [40, 40]}')[-1].startswith(said)


def test_how_alike_the_videos_of_a_class_are(tables: Tables) -> None:
    lines = tables(ALL, "--neighbours", "seed{0,1}/cocon/neighbours{1,2}.json")
    assert {"cocon 0.55 ±0.07 (0.20)", "cocon 60.0 ±0.0", "chance 10.0"} <= set(lines)
    assert (cells(NEAR)["cocon"].n, cells(COSINE)["cocon"].view) == (80, "rgb")


def test_relations_and_ablations_of_earlier_versions_are_read(tables: Tables) -> None:
    write_json(Path("r.json"), {"pretraining": "cocon", "seed": 0, "agreeing": 4, "chance": 0.5})
    assert "cocon 85.0 40 4.0" in tables("seed0/cocon/linear1.json", "--relations", "r.json")
    known = ("measure", "pretraining", "view", "mean", "sd", "chance", "seeds")
    old = [{key: cell[key] for key in known} for cell in read_json(Path("a.json"))["cells"]]
    write_json(Path("a.json"), {"cells": old, "rows": [], "relations": []})
    assert run("ablation", "--show", "a.json") == 0
    assert cells()["cocon"].mean == 0.85


def test_a_sweep_compares_each_variant_with_the_first(capsys: pytest.CaptureFixture[str]) -> None:
    """The variants share the results of random; with the second one, cocon is right about every video."""
    labels = np.repeat([0, 1], 20)
    task = Task("demo", "cocon", "rgb", "linear", "1", 0)
    scores = ClassScores(task, VIDEOS, ("jump", "run"), labels, np.eye(2, dtype=np.float32)[labels], 40, 0.5)
    write_result(scores, Path("better/linear1.json"), groups={})
    variants = [
        {"label": "x=2", "metrics": ["seed0/{random,cocon}/linear1.json"]},
        {"label": "x=1", "metrics": ["seed0/random/linear1.json", "better/linear1.json"]},
    ]
    write_json(Path("sweep.json"), {"variants": variants})
    assert run("ablation", "--sweep", "sweep.json", "--output", "a.json", "--csv", "a.csv") == 0
    assert run("ablation", "--show", "a.json") == 0
    assert "difference to x=2 on the same" in capsys.readouterr().out
    *others, better = read_csv(Path("a.csv"))
    assert [row["first_variant_difference"] for row in others] == ["", "", ""]
    assert (better["pretraining"], better["variant"]) == ("cocon", "x=1")
    assert float(better["first_variant_difference"]) == pytest.approx(3 / 20)
    assert 0 < float(better["first_variant_low"]) < 3 / 20 < float(better["first_variant_high"])
    assert float(better["random_difference"]) == pytest.approx(10 / 20)
