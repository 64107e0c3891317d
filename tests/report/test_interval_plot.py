from __future__ import annotations

import re
from xml.etree import ElementTree

import pytest

from cocon.report.headline import AccuracyCell, interval_plot


def test_interval_plot_places_values_between_their_limits() -> None:
    cell = AccuracyCell(0.5, half_width=0.1, n=80, coverage=1.0, chance=0.1)
    svg = interval_plot({"cocon": {"rgb": cell}}, ["rgb"], 0.1)
    ElementTree.fromstring(svg)
    group = re.search(r'<g class="dot dot-cocon">.*?</g>', svg)[0]
    low, high = (float(x) for x in re.search(r'<line x1="([\d.]+)" x2="([\d.]+)"', group).groups())
    centre = float(re.search(r"translate\(([\d.]+)", group)[1])
    assert centre == pytest.approx((low + high) / 2, abs=0.1)
    chance = float(re.search(r'class="chance" x1="([\d.]+)"', svg)[1])
    assert chance < low
