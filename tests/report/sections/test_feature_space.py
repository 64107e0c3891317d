from dataclasses import replace

import numpy as np
import pytest

from cocon.report.inputs import Inputs
from cocon.report.sections import feature_space
from cocon.report.sections.feature_space import collapsed, colours, compare, draw_cosines, draw_map, embed
from cocon.training.class_similarity import unit_rows
from tests.report.page import parsed, shown


def test_test_videos_are_shown_and_compared_with_random(inputs: Inputs) -> None:
    page = shown(feature_space, inputs)
    assert page.texts("strong") == ["rgb", "flow", "mask", "pose", "ensemble"] * 2
    assert page.texts(".choice") == ["box", "jump", "walk", "wave"]
    assert [cloud.get("d").count("M") for cloud in page.all(".cloud")] == [2] * 4 * 5
    assert page.texts(".row") == ["random", "cocon"] * 5
    trained, untrained = page.texts("span")[-1].removeprefix("separation ").split(", random ")
    assert float(trained) > 0.9 > float(untrained)


def test_the_ensemble_is_the_weighted_mean_of_the_cosines(inputs: Inputs) -> None:
    tables = inputs.features("cocon", inputs.views)
    features = feature_space.unit_features(inputs, tables, ["box/box_s04", "walk/walk_s05"])
    *views, ensemble = (first @ second for first, second in features.values())
    assert ensemble == pytest.approx(np.average(views, weights=[2, 2, 1, 1]))


def test_test_videos_of_one_class_have_no_separation(inputs: Inputs) -> None:
    for video in filter(inputs.is_test, inputs.videos):
        inputs.videos[video] = replace(inputs.videos[video], label="box")
    page = shown(feature_space, inputs)
    assert "there is no separation" in page.texts(".missing")[-1]
    assert not any("separation" in caption for caption in page.texts("figcaption"))


def test_groups_stay_groups_and_places_repeat() -> None:
    rng = np.random.default_rng(0)
    labels = np.repeat([0, 1, 2], 8)
    x = 4 * np.eye(3, 12)[labels] + 0.1 * rng.normal(size=(24, 12))
    places = embed(x)
    np.testing.assert_array_equal(places, embed(x))
    distance = np.linalg.norm(places[:, None] - places[None], axis=-1)
    same = labels[:, None] == labels[None]
    assert distance[same].max() < distance[~same].min()


def test_of_many_classes_some_are_coloured() -> None:
    assert colours(3) == ["class-0", "class-1", "class-2"]
    styles = colours(101)
    assert sorted(filter(None, styles)) == sorted(f"class-{number}" for number in range(12))
    assert (styles[0], styles[100]) == ("class-0", "class-11")


def test_every_class_is_one_path_of_its_videos() -> None:
    styles = {'<a>"': "class-0", "b": "", "c": "class-1"}
    clouds = parsed(draw_map(np.full((4, 2), 0.5), np.array([0, 1, 1, 2]), styles, "map")).all(".cloud")
    found = [(cloud.get("data-class"), cloud.get("d").count("M")) for cloud in clouds]
    assert found == [("b", 2), ('<a>"', 1), ("c", 1)]  # grey ones below


@pytest.mark.parametrize("n", [1, 2, 4, 24])
@pytest.mark.parametrize("noise", [0.0, 1e-8])
def test_features_that_are_all_the_same_have_one_place(n: int, noise: float) -> None:
    x = 0.5 + noise * np.random.default_rng(0).normal(size=(n, 4))
    assert collapsed(x)
    np.testing.assert_array_equal(embed(x), np.full((n, 2), 0.5))


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("n", [2, 3, 4, 5, 20])
@pytest.mark.parametrize("dimensions", [1, 2, 5])
@pytest.mark.thorough
def test_duplicates_and_dimensions_without_variance_have_places(n: int, dimensions: int) -> None:
    x = np.random.default_rng(0).normal(size=(n, dimensions))
    half = np.where(np.arange(n)[:, None] < n // 2, 1.0, x)
    flat = np.ones((n, dimensions)) * np.arange(n)[:, None]
    for features in (x, half, flat, x[np.arange(n) % 2]):
        assert not collapsed(features)
        places = embed(features)
        assert places.shape == (n, 2)
        assert 0 <= places.min() <= places.max() <= 1


def test_separation_is_the_share_of_pairs_in_the_right_order() -> None:
    rng = np.random.default_rng(0)
    labels = rng.integers(0, 3, 20)
    x = unit_rows(np.eye(3, 6)[labels] + 0.7 * rng.normal(size=(20, 6)))
    cosines = x @ x.T
    pairs = [(i, j) for i in range(20) for j in range(i)]
    same = [cosines[i, j] for i, j in pairs if labels[i] == labels[j]]
    other = [cosines[i, j] for i, j in pairs if labels[i] != labels[j]]
    expected = np.mean([(a > b) + 0.5 * (a == b) for a in same for b in other])
    assert compare(x, labels).separation == pytest.approx(expected)
    assert 0.6 < expected < 1


def test_shares_lie_where_the_cosines_are_and_the_axis_covers_them() -> None:
    found = compare(np.eye(2)[[0, 0, 1]], np.array([0, 0, 1]))
    assert found.same.sum() == found.same[-1] == 1  # cosine 1
    assert found.other.sum() == found.other[100] == 1  # cosine 0
    assert found.separation == 1
    svg = parsed(draw_cosines({"<b>": found, "cocon": found}, "view-rgb", "rgb"))
    assert svg.texts(".row") == ["<b>", "cocon"]
    assert svg.texts(".tick") == ["0.00", "0.25", "0.50", "0.75", "1.00"]
    assert "nan" not in draw_cosines({"no pairs": compare(np.eye(1), np.zeros(1))}, "view-rgb", "rgb")


@pytest.mark.parametrize("x", [1.0, 0.0, 0.1 + 1e-16 * np.arange(50).reshape(10, 5)])
def test_identical_features_do_not_separate_whatever_their_last_bits(x: np.ndarray | float) -> None:
    assert compare(unit_rows(np.broadcast_to(x, (10, 5))), np.arange(10) % 3).separation == 0.5
