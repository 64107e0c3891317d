import re
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Recipe, Relations
from cocon.evaluation.relations import relate
from cocon.report.inputs import Inputs
from cocon.report.sections import nearest_classes
from cocon.report.sections.nearest_classes import draw_tree
from cocon.report.settings import ReportSettings
from tests.report.page import parsed, shown


def test_the_classes_that_all_views_share_are_named(inputs: Inputs) -> None:
    page = shown(nearest_classes, inputs)
    assert "at least 1 of its 2 nearest classes are the same in all 4 views" in page.texts(".prose")[0]
    assert sorted(row[0] for row in page.rows(1)) == ["box", "jump", "walk", "wave"]
    for name, shared, *views in page.all("tbody")[1]:
        assert [len(set(view.texts("bdi")) - {name.text}) for view in views] == [2] * 4
        assert [len(view.all(".common")) for view in views] == [int(shared.text)] * 4
    assert [row[0] for row in page.rows(0)] == ["random", "stage1", "cocon"]
    assert page.rows(0)[-1][1] == f"{sum(row[1] != '0' for row in page.rows(1))} of 4"
    assert "published" not in page.texts("th"), "the paper counts 4 of 5"


@pytest.mark.parametrize(
    ("network", "same"),
    [
        ({}, True),
        ({"dropout": 0.5}, True),
        ({"encoder": "s3d"}, False),
        ({"views": {"rgb": {"width": 8}}}, False),
    ],
)
def test_the_papers_count_stands_beside_its_networks_only(
    inputs: Inputs, network: dict[str, object], same: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    few = Relations(neighbours=2, shared=1)
    monkeypatch.setattr(nearest_classes, "relate", lambda split, features, _: relate(split, features, few))
    inputs.settings = ReportSettings(kind="ucf101", recipe=Recipe(network=network))
    assert shown(nearest_classes, inputs).rows()[-1][3:] == ["41"] * same


def test_too_few_classes_are_a_sentence(results: Path) -> None:
    (sentence,) = shown(nearest_classes, Inputs(results))
    assert "4 classes have test videos in all views" in sentence.text


def test_the_most_alike_are_joined_first() -> None:
    tree = parsed(draw_tree(np.array([[1, 0.1, 0.9], [0.1, 1, 0.2], [0.9, 0.2, 1]]), ["a", "<far>", "c"]))
    assert tree.texts(".axis").index("<far>") != 1
    assert tree.texts(".branch") == ["0.900", "0.150"]  # the mean of .1 and .2
    corners = [float(re.search(r"H([\d.]+)V", branch.get("d"))[1]) for branch in tree.all(".branch")]
    assert corners[1] < corners[0]  # later joints stand further from the names


def test_400_classes_have_a_tree() -> None:
    x = np.random.default_rng(0).normal(size=(400, 8))
    x /= np.linalg.norm(x, axis=1, keepdims=True)
    svg = draw_tree(x @ x.T, [f"class {number}" for number in range(400)])
    assert svg.count('class="branch"') == 399
    assert len(svg) < 200_000


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("noise", [0.0, 1e-17, 1e-16, 1e-12])
@pytest.mark.parametrize("classes", [2, 5])
def test_classes_that_are_all_the_same_have_a_tree(classes: int, noise: float) -> None:
    cosines = 1 - noise * np.random.default_rng(0).random((classes, classes))
    svg = draw_tree(cosines, [str(number) for number in range(classes)])
    assert len(parsed(svg).all(".branch")) == classes - 1
    assert "nan" not in svg
