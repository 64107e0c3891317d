from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config.schema import Config, Recipe
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.paper import (
    SOURCES,
    Setting,
    cells_beside,
    published,
    wanted,
)
from cocon.workflow.stages.evaluated import setting_of

R18, R34 = (2, 2, 2, 2), (3, 4, 6, 3)
UCF = Setting(kind="ucf101", pretrained_on="ucf101", layers=R18, pixels=128, views=4)
TOP1 = {"1": 0.70, "2": 0.72, "3": 0.74}


def _result(pretraining: str, view: str, split: str, *, protocol: str = "finetune") -> Result:
    task = Task("mine", pretraining, view, protocol, split, 0)
    return Result(task, TOP1[split], (0.6, 0.8), 0.99, 3783, 1 / 101)


RESULTS = [
    *(_result("cocon", view, split) for view in ("rgb", "flow", "ensemble") for split in "123"),
    _result("random", "rgb", "1"),
    _result("stage1", "rgb", "1"),
    _result("cpc", "rgb", "1"),
    _result("cocon", "rgb", "1", protocol="linear"),
    _result("cocon", "rgb", "1", protocol="finetune_dpc"),
]


def _found(setting: Setting) -> dict[tuple[str, str], tuple[float, tuple[str, ...]]]:
    cells = cells_beside(RESULTS, setting)
    return {(c.published.model, c.published.judged): (c.published.accuracy, c.splits) for c in cells}


def test_only_cells_of_the_same_setting_that_ran_stand_beside() -> None:
    assert _found(UCF) == {
        ("random initialisation", "rgb"): (0.467, ("1",)),
        ("DPC", "rgb"): (0.606, ("1",)),
        ("CoCon", "rgb"): (0.705, ("1", "2", "3")),
        ("CoCon", "ensemble"): (0.824, ("1", "2", "3")),
    }
    kinetics = UCF.model_copy(update={"pretrained_on": "kinetics400", "views": 2})
    assert _found(kinetics)["CoCon", "rgb"] == (0.716, ("1", "2", "3"))
    large = kinetics.model_copy(update={"pixels": 224, "layers": R34})
    assert _found(large)["CoCon", "ensemble"] == (0.82, ("1", "2", "3"))
    assert ("random initialisation", "rgb") not in _found(large)
    others = [{"views": 3}, {"pixels": 112}, {"layers": (1, 1, 1, 1)}, {"kind": "demo"}, {"width": 32}]
    others += [{"features": 512}, {"encoder": "r2plus1d_18"}, {"encoder": "s3d"}]
    for other in others:
        assert ("CoCon", "rgb") not in _found(UCF.model_copy(update=other))


@pytest.mark.parametrize(
    ("network", "told", "cells"),
    [
        ({}, {}, 4),
        ({"width": 16}, {"width": 16}, 0),
        ({"features": 128}, {"features": 128}, 0),
        ({"encoder": "r2plus1d_18"}, {"encoder": "r2plus1d_18"}, 0),
        ({"views": {"rgb": {"encoder": "s3d"}}}, {"encoder": "s3d"}, 0),
        ({"views": {"flow": {"encoder": "s3d"}}}, {}, 4),
        (
            {"layers": [1, 1, 1, 1], "width": 16, "features": 128},
            {"layers": [1, 1, 1, 1], "width": 16, "features": 128},
            0,
        ),
    ],
)
def test_the_setting_of_a_data_set(network: Any, told: dict[str, Any], cells: int) -> None:
    """In the documents of results the setting has what differs from the published networks."""
    ucf101 = {"kind": "ucf101", "recipe": "r", "shards": 1, "videos": "v", "lists": "l"}
    config = Config.model_validate({"datasets": {"ucf": ucf101}, "recipes": {"r": {"network": network}}})
    setting = setting_of(config, "ucf")
    plain = {"kind": "ucf101", "pretrained_on": "ucf101", "layers": [2, 2, 2, 2], "pixels": 128, "views": 4}
    assert setting.model_dump(mode="json", exclude_defaults=True) == plain | told
    assert len(wanted(setting)) == cells


def test_what_fills_the_cells_of_a_setting() -> None:
    cocon = [("cocon", "rgb"), ("cocon", "ensemble")]
    assert wanted(UCF) == [("random", "rgb"), ("stage1", "rgb"), *cocon]
    # DPC has no figure on HMDB51 from UCF101, and random networks none at 224 px.
    assert wanted(UCF.model_copy(update={"kind": "hmdb51"})) == [("random", "rgb"), *cocon]
    large = {"pretrained_on": "kinetics400", "views": 2, "pixels": 224, "layers": R34}
    assert wanted(UCF.model_copy(update=large)) == [("stage1", "rgb"), *cocon]
    assert wanted(UCF.model_copy(update={"kind": "demo"})) == []


def test_the_ablation_stands_beside_split_1_of_two_views() -> None:
    two = [
        c for c in cells_beside(RESULTS, UCF.model_copy(update={"views": 2})) if "split 1" in c.published.note
    ]
    assert {(c.published.model, c.published.accuracy, c.splits, c.ours) for c in two} == {
        ("CPC", 0.637, ("1",), 0.70),
        ("CoCon", 0.678, ("1",), 0.70),
    }


def test_the_expectation_of_the_recipe_is_the_published_one(repository: Path) -> None:
    text = (repository / "config" / "paper.yaml").read_text()
    by_view = {
        f.judged: f"{100 * f.accuracy:.1f}"
        for f in published("ucf101", "finetune")
        if f.model == "CoCon" and f.views == 4
    }
    assert f"UCF101 RGB {by_view['rgb']} (" in text
    assert f"ensemble {by_view['ensemble']}, random initialisation" in text


@pytest.mark.parametrize("dataset", ["ucf101", "hmdb51"])
def test_figures_of_memdpc_are_credited_to_its_paper(dataset: str) -> None:
    (found,) = [figure for figure in published(dataset, "finetune") if figure.model == "MemDPC"]
    assert SOURCES[found.source] == "Han et al. 2020, arXiv 2008.01065"


def test_a_figure_belongs_to_one_data_set_and_protocol() -> None:
    assert {figure.accuracy for figure in published("hmdb51", "retrieval")} == {0.077, 0.232, 0.261}
    assert not any(figure.note for figure in published("hmdb51", "finetune"))


def test_the_values_that_paper_yaml_shows_are_the_defaults(repository: Path) -> None:
    # They are comments because a key that is set, such as epochs, excludes others that a user may set.
    text = (repository / "config" / "paper.yaml").read_text()
    comments = text.partition("config.default.yaml has all.\n")[2].partition("\n\n")[0]
    shown = yaml.safe_load("\n".join(line.removeprefix("  #") for line in comments.splitlines()))
    assert list(shown) == ["clip", "network", "pretraining", "evaluation"]
    assert Recipe.model_validate(shown).model_dump() == Recipe().model_dump()
