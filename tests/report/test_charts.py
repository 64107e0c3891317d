import itertools
import json
import math

import numpy as np
import pytest

from cocon.report.charts import Scale, Series, line_chart, shades, spread, ticks
from tests.report.page import parsed


@pytest.mark.parametrize(("low", "high"), [(0, 1), (0.013, 0.0131), (-3, 17), (2.5, 2.5), (0, 0), (1e4, 9e6)])
def test_ticks_are_round_and_cover_the_range(low: float, high: float) -> None:
    marks = ticks(low, high)
    assert marks[0] <= low
    assert marks[-1] >= high
    assert 2 <= len(marks) <= 8
    steps = {round(b - a, 9) for a, b in itertools.pairwise(marks)}
    assert len(steps) == 1


def test_spread_keeps_order_and_distance() -> None:
    assert spread([10, 11, 12, 90], 13, 0, 100) == [10, 23, 36, 90]
    assert spread([95, 96, 97], 13, 0, 100) == [74, 87, 100]
    assert spread([5, 6], 13, 0, 10) == [0, 13], "too little room"
    assert spread([], 13, 0, 100) == []


def test_a_falling_loss_goes_down_and_right_without_points_that_are_not_finite() -> None:
    series = [
        Series("rgb", [1, 2, 3, 4], [9, 4, math.nan, 1], "view-rgb"),
        Series("x", [1], [math.inf], "a"),
    ]
    (line,) = parsed(line_chart(series)).all(".line")
    (x0, y0), (x1, y1), (x2, y2) = line.points()
    assert x0 < x1 < x2
    assert y0 < y1 < y2
    assert line_chart(series[1:]) == ""


def test_validation_is_dotted_and_one_epoch_is_a_point() -> None:
    pair = Series("rgb–flow", [1, 2], [1, 2], "pair-0")
    others = [
        Series("rgb", [1, 2], [1, 2], "view-rgb", dashed=True),
        Series("rgb", [1], [2], "view-rgb"),
    ]
    svg = parsed(line_chart([pair, *others]))
    classes = [line.get("class") for line in svg.all("polyline") + svg.all("circle")]
    assert classes == ["line pair-0", "validation view-rgb", "point view-rgb"]


def test_a_logarithmic_axis_spaces_decades_evenly() -> None:
    svg = parsed(line_chart([Series("", [1, 2, 3], [1e-3, 1e-4, 1e-5], "view-all")], "log"))
    first, second, third = (y for _, y in svg.all(".line")[0].points())
    assert second - first == pytest.approx(third - second, abs=0.2)


@pytest.mark.parametrize(
    ("scale", "value", "text"),
    [("percent", 0.125, "12.5 %"), ("log", 1e-5, "1e-5"), ("number", 3.14159, "3.142")],
)
def test_names_are_escaped_and_the_hover_data_is_json(scale: Scale, value: float, text: str) -> None:
    (svg,) = parsed(line_chart([Series('<b>"&', [1], [value], "view-all")], scale))
    (line,) = json.loads(svg.get("data-chart"))["series"]
    assert svg.texts(".name") == [line["name"]] == ['<b>"&']
    assert line["text"] == [text]


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("scale", ["number", "percent", "log"])
@pytest.mark.parametrize(
    "values",
    [(3.0, 3.0), (3.0, 3.0000000000000004), (1e-300, 2e-300), (5e-324, 1.0), (9e99, 1.0), (1.0, 1e300)],
)
@pytest.mark.parametrize("x", [(1, 1), (1, 2), (-1, 1e9), (1, 1e300), (math.nan, 1)])
def test_ranges_of_zero_and_absurd_ones_have_a_chart(
    scale: Scale, values: tuple[float, float], x: tuple[float, float]
) -> None:
    svg = line_chart([Series("rgb", x, values, "view-rgb")], scale)
    assert "nan" not in svg
    assert parsed(svg).all(".chart") or max(values) > 1e100 or min(values) < 1e-100


def test_small_numbers_keep_their_ticks() -> None:
    assert ticks(1e-15, 2e-15) == [1e-15, 1.25e-15, 1.5e-15, 1.75e-15, 2e-15]


def test_stronger_values_have_stronger_shades_and_zero_has_none() -> None:
    squares = parsed(shades(np.array([[0, 0.31], [0.3, 1]]), cell=10, margin=5))
    found = [(square.get("style"), square.get("d").partition("h10")[0]) for square in squares]
    assert found == [("--level:0.3", "M5 15"), ("--level:0.4", "M15 5"), ("--level:1.0", "M15 15")]
