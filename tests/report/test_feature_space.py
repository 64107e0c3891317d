import re
from xml.etree import ElementTree

import numpy as np
import pytest

from cocon.report.feature_space import COLOURS, collapsed, colours, compare, draw_cosines, draw_map, embed


def test_groups_stay_groups_and_places_repeat() -> None:
    rng = np.random.default_rng(0)
    labels = np.repeat([0, 1, 2], 8)
    x = 4 * np.eye(3, 12)[labels] + 0.1 * rng.normal(size=(24, 12))
    places = embed(x)
    np.testing.assert_array_equal(places, embed(x))
    assert places.min() >= 0
    assert places.max() <= 1
    distance = np.linalg.norm(places[:, None] - places[None], axis=-1)
    same = labels[:, None] == labels[None]
    assert distance[same].max() < distance[~same].min()


@pytest.mark.parametrize("n", [1, 2, 3])
def test_too_few_videos_for_tsne_are_put_in_a_row(n: int) -> None:
    places = embed(np.eye(n, 5))
    assert places.shape == (n, 2)
    assert np.isfinite(places).all()


def test_of_many_classes_some_are_coloured() -> None:
    assert colours(3) == ["class-0", "class-1", "class-2"]
    styles = colours(101)
    assert sorted(filter(None, styles)) == sorted(f"class-{number}" for number in range(COLOURS))
    assert styles[0] == "class-0"
    assert styles[100] == f"class-{COLOURS - 1}"


def test_every_class_is_one_path_of_its_videos() -> None:
    labels = np.array([0, 1, 1, 2])
    svg = draw_map(np.full((4, 2), 0.5), labels, ['<a>"', "b", "c"], ["class-0", "", "class-1"], "map")
    root = ElementTree.fromstring(svg)
    clouds = [element for element in root if element.get("data-class")]
    assert [cloud.get("data-class") for cloud in clouds] == ["b", '<a>"', "c"]  # grey ones below
    assert [len(re.findall("M", cloud.get("d") or "")) for cloud in clouds] == [2, 1, 1]


@pytest.mark.parametrize("n", [2, 4, 24])
@pytest.mark.parametrize("noise", [0.0, 1e-8])
def test_features_that_are_all_the_same_have_one_place(n: int, noise: float) -> None:
    x = 0.5 + noise * np.random.default_rng(0).normal(size=(n, 4))
    assert collapsed(x)
    np.testing.assert_array_equal(embed(x), np.full((n, 2), 0.5))


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("n", [2, 3, 4, 5, 20])
@pytest.mark.parametrize("dimensions", [1, 2, 5])
def test_duplicates_and_dimensions_without_variance_have_places(n: int, dimensions: int) -> None:
    x = np.random.default_rng(0).normal(size=(n, dimensions))
    half = np.where(np.arange(n)[:, None] < n // 2, 1.0, x)
    flat = np.ones((n, dimensions)) * np.arange(n)[:, None]
    for features in (x, half, flat, x[np.arange(n) % 2]):
        assert not collapsed(features)
        places = embed(features)
        assert places.shape == (n, 2)
        assert np.isfinite(places).all()
        assert (places.min(), places.max()) >= (0, 0)
        assert places.max() <= 1


def unit(x: np.ndarray) -> np.ndarray:
    return x / np.linalg.norm(x, axis=1, keepdims=True)


def test_separation_is_the_share_of_pairs_in_the_right_order() -> None:
    rng = np.random.default_rng(0)
    labels = rng.integers(0, 3, 20)
    x = unit(np.eye(3, 6)[labels] + 0.7 * rng.normal(size=(20, 6)))
    cosines = x @ x.T
    pairs = [(i, j) for i in range(20) for j in range(i)]
    same = [cosines[i, j] for i, j in pairs if labels[i] == labels[j]]
    other = [cosines[i, j] for i, j in pairs if labels[i] != labels[j]]
    expected = np.mean([(a > b) + 0.5 * (a == b) for a in same for b in other])
    assert compare(x, labels).separation == pytest.approx(expected)
    assert 0.6 < expected < 1


def test_shares_sum_to_one_and_lie_where_the_cosines_are() -> None:
    found = compare(np.eye(2)[[0, 0, 1]], np.array([0, 0, 1]))
    assert found.same.sum() == pytest.approx(1)
    assert found.other.sum() == pytest.approx(1)
    assert found.same[-1] == 1  # cosine 1
    assert found.other[100] == 1  # cosine 0
    assert found.separation == 1


@pytest.mark.parametrize("videos", [1, 3])
def test_one_class_has_nothing_to_be_told_apart_from(videos: int) -> None:
    found = compare(np.eye(videos), np.zeros(videos, int))
    assert np.isnan(found.separation)
    ElementTree.fromstring(draw_cosines([("cocon", found)], "view-rgb", "rgb"))


def test_the_axis_covers_the_cosines_and_names_are_escaped() -> None:
    found = compare(np.eye(2)[[0, 0, 1]], np.array([0, 0, 1]))
    svg = ElementTree.fromstring(draw_cosines([("<b>", found), ("cocon", found)], "view-rgb", "rgb"))
    rows = [element.text for element in svg if element.get("class") == "row"]
    assert rows == ["<b>", "cocon"]
    ticks = [float(element.text or "") for element in svg if element.get("class") == "tick"]
    assert ticks[0] == pytest.approx(0, abs=0.05)
    assert ticks[-1] == pytest.approx(1, abs=0.05)
    assert ticks == sorted(ticks)


@pytest.mark.parametrize("x", [1.0, 0.0, 0.1 + 1e-16 * np.arange(50).reshape(10, 5)])
def test_identical_features_do_not_separate_whatever_their_last_bits(x: np.ndarray | float) -> None:
    features = unit(np.broadcast_to(x, (10, 5))) if np.any(x) else np.zeros((10, 5))
    found = compare(features, np.arange(10) % 3)
    assert found.separation == 0.5
    ElementTree.fromstring(draw_cosines([("a", found)], "view-rgb", "cosines"))
