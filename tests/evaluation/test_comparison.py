"""What a summary says of its pretraining beside CPC, and beside another run."""

import json
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.relations import agreement_on_classes
from cocon.evaluation.summary import read_summary
from cocon.features.clips.table import write_features
from cocon.report.inputs import Inputs
from cocon.report.sections import accuracy
from tests.evaluation.conftest import features_of, make_features, run
from tests.report.page import shown

CLASSES = "abcd"
VIDEOS = [
    Video(
        f"{label}/{role}{number}", Path(f"{label}{role}{number}.mp4"), label, f"{role}{number}", {"1": role}
    )
    for label in CLASSES
    for role in ("train", "test")
    for number in range(10)
]
#: Class means, of which the first two are related; the same with other classes; and with only two means.
A_NEAR_B = np.array([[2, 1, 0, 0], [1, 2, 0, 0], [0, 0, 1, 0], [0, 0, 0, 1]])
C_NEAR_D = A_NEAR_B[::-1]
A_IS_B = np.eye(4)[[0, 0, 2, 2]]


def summarised(folder: Path, means: dict[str, tuple[np.ndarray, np.ndarray]], *options: object) -> None:
    """Evaluate the class means of rgb and flow, by pretraining, and summarise them in a folder."""
    manifest = ["--manifest", folder / "manifest.csv"]
    write_manifest(folder / "manifest.csv", VIDEOS)
    linear = ["--protocol", "linear", *manifest, "--split", 1]
    for pretraining, by_view in means.items():
        metrics = folder / "evaluation" / pretraining
        inputs = []
        for view, means_CD in zip(("rgb", "flow"), by_view, strict=True):
            file = folder / "features" / pretraining / f"{view}.h5"
            write_features(
                file, replace(make_features(VIDEOS, means_CD, 0, view=view), pretraining=pretraining)
            )
            assert (
                run(
                    "evaluate", *linear, "--features", file, "--output", metrics / view / "linear_split1.json"
                )
                == 0
            )
            inputs.append(f"{view}={metrics / view / 'linear_split1.npz'}")
        assert (
            run("ensemble", *linear, "--inputs", *inputs, "--output", metrics / "ensemble/linear_split1.json")
            == 0
        )
    files = ["--output", folder / "summary.json", "--csv", folder / "summary.csv"]
    rows = folder.glob("evaluation/*/*/*.json")
    assert (
        run("summary", "--metrics", *rows, *manifest, "--features", folder / "features", *files, *options)
        == 0
    )


def test_the_verdict_says_what_the_cooperation_gave(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    summarised(tmp_path, {"cpc": (A_IS_B, C_NEAR_D), "cocon": (A_NEAR_B, A_NEAR_B)})
    said = " ".join(capsys.readouterr().out.split())
    assert "Beside cpc, in which every view learns alone, with the same budget:" in said
    assert "Linear probe, top-1, rgb 50.0 100.0 +50.0 +" in said
    assert "Linear probe, top-1, all views 100.0 100.0 +0.0 " in said
    # Both have cosines of 0 but for one pair of classes, or for two: r = 2 / sqrt(10).
    assert "a correlation of 1.00 in cocon, and of 0.63 in cpc." in said

    page = shown(accuracy, Inputs(tmp_path))
    assert page.texts("h3")[0].startswith("Beside cpc")
    assert ["Linear probe, top-1, rgb", "50.0", "100.0", "+50.0"] in [row[:4] for row in page.rows()]
    assert any("0.63 in cpc" in text for text in page.texts("p"))


def test_a_run_without_a_rival_compares_nothing(tmp_path: Path) -> None:
    for name in ("cpc", "cocon"):
        summarised(tmp_path / name, {name: (A_NEAR_B, A_NEAR_B)}, "--beside", tmp_path / "unfinished.json")
        assert read_summary(tmp_path / name / "summary.json").comparisons == []


def test_another_run_is_paired_by_its_scores(tmp_path: Path) -> None:
    summarised(tmp_path / "paper", {"cpc": (A_NEAR_B, A_NEAR_B), "cocon": (A_IS_B, A_IS_B)})
    beside = ("--beside", tmp_path / "paper" / "summary.json")
    summarised(tmp_path / "ours", {"cmc_sync": (A_NEAR_B, C_NEAR_D)}, *beside)
    [comparison] = read_summary(tmp_path / "ours" / "summary.json").comparisons
    assert comparison.title == "Beside eval_paper, another recipe on the same frames"
    assert [row[:4] for row in comparison.table()] == [
        ["%", "paper (cocon)", "this run (cmc_sync)", "difference"],
        ["Linear probe, top-1, rgb", "50.0", "100.0", "+50.0"],
        ["Linear probe, top-1, all views", "50.0", "100.0", "+50.0"],
    ]
    assert comparison.agreements == pytest.approx((1, -0.2))

    (tmp_path / "paper/evaluation/cocon/rgb/linear_split1.npz").unlink()
    summarised(tmp_path / "ours", {"cmc_sync": (A_NEAR_B, C_NEAR_D)}, *beside)
    [comparison] = read_summary(tmp_path / "ours" / "summary.json").comparisons
    assert [compared.title for compared in comparison.accuracies] == ["Linear probe, top-1, all views"]


def test_what_untrained_encoders_gain_by_another_recipe_stands_beside_the_difference(tmp_path: Path) -> None:
    summarised(tmp_path / "paper", {"random": (A_IS_B, A_IS_B), "cocon": (A_IS_B, A_IS_B)})
    beside = ("--beside", tmp_path / "paper" / "summary.json")
    summarised(tmp_path / "loss", {"random": (A_IS_B, A_IS_B), "cmc": (A_NEAR_B, A_NEAR_B)}, *beside)
    [comparison] = read_summary(tmp_path / "loss" / "summary.json").comparisons
    assert (comparison.untrained, comparison.on_untrained) == ([], "")

    setting = {"kind": "folder", "pretrained_on": "folder", "layers": [1] * 4, "pixels": 32, "views": 2}
    framed = ("--setting", json.dumps(setting | {"framed_by": "pose"}))
    summarised(tmp_path / "crops", dict.fromkeys(("random", "cmc"), (A_NEAR_B, A_NEAR_B)), *beside, *framed)
    page = shown(accuracy, Inputs(tmp_path / "crops"))
    assert ["Linear probe, top-1, rgb, untrained", "50.0", "100.0", "+50.0"] in [r[:4] for r in page.rows()]
    said = " ".join(page.texts("p"))
    assert "The recipes differ in more than their pretraining." in said
    assert "follow the view pose, so the figures of rgb need that view as well." in said


@pytest.mark.parametrize(
    "views",
    [[A_NEAR_B], [A_NEAR_B[:3], C_NEAR_D[:3]], [A_NEAR_B, np.ones((4, 4))]],
    ids=["one view", "three classes", "a collapsed view"],
)
def test_some_agreements_are_not_defined(views: list[np.ndarray]) -> None:
    tables = [features_of(list(CLASSES[: len(x_ND)]), x_ND) for x_ND in views]
    assert agreement_on_classes(tables, {name: name for name in CLASSES}) is None
