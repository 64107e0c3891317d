"""The report in a browser, on a phone and on a desktop."""

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from cocon.report.build import write_report
from cocon.report.inputs import Inputs
from tests.report.conftest import SETTINGS

if TYPE_CHECKING:
    from playwright.sync_api import Locator, Page

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def report(results: Path, tmp_path_factory: pytest.TempPathFactory) -> str:
    file = tmp_path_factory.mktemp("phone") / "report.html"
    write_report(Inputs(results, settings=SETTINGS), file)
    return file.as_uri()


def width_of(element: "Locator") -> float:
    return element.evaluate("element => element.getBoundingClientRect().width")


@pytest.mark.parametrize("width", [390, 1280])
def test_every_kind_of_picture_grows_when_it_is_enlarged(tab: "Page", report: str, width: int) -> None:
    tab.set_viewport_size({"width": width, "height": 700})
    tab.goto(report)
    for kind in (".matrix", ".chart", ".map", ".tree", ".heatmap", "button.still"):
        picture = tab.locator(kind).first
        button = picture if "button" in kind else tab.locator(f".enlargeable:has({kind}) .enlarge").first
        button.dispatch_event("click")
        assert width_of(tab.locator("dialog .stage > *")) > 1.2 * width_of(picture), kind
        assert width_of(tab.locator("dialog")) <= width
        tab.keyboard.press("Escape")


def test_the_menu_shows_that_it_goes_on_and_pairs_differ_in_colour(tab: "Page", report: str) -> None:
    tab.set_viewport_size({"width": 390, "height": 700})
    tab.goto(report)
    tab.wait_for_selector("nav .more")
    tab.evaluate("menu.scrollLeft = menu.scrollWidth")
    tab.wait_for_selector("nav .more", state="hidden")
    chart = tab.locator(".chart[aria-label*='\N{EN DASH}']").first
    for part, paint in ((".line", "stroke"), (".name", "fill")):
        colours = chart.locator(part).evaluate_all(f"all => all.map(one => getComputedStyle(one).{paint})")
        assert len(set(colours)) == len(colours) == 6


def test_a_tap_shows_the_values_of_a_curve_which_keeps_its_title(tab: "Page", report: str) -> None:
    def tap(chart: "Locator") -> None:
        chart.scroll_into_view_if_needed()
        tab.wait_for_timeout(200)  # scrolling hides the values
        for event in ("pointerdown", "pointerup", "pointerleave"):
            chart.dispatch_event(event, {"pointerType": "touch", "clientX": 150, "clientY": 300})

    tab.emulate_media(reduced_motion="reduce")
    tab.set_viewport_size({"width": 390, "height": 700})
    tab.goto(report)
    figure = tab.locator(".enlargeable:has(.chart)").first
    tap(figure.locator(".chart"))
    assert tab.locator(".tip").is_visible()
    figure.locator(".enlarge").click()
    assert not tab.locator(".tip").is_visible()
    assert tab.inner_text("dialog .caption") == figure.locator("strong").inner_text()
    tap(tab.locator("dialog .chart"))
    assert tab.inner_text("dialog .tip").startswith("epoch")
