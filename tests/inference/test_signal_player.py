import base64
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
import pytest

from cocon.inference.outputs.result import Result
from cocon.inference.outputs.signal_player import played
from cocon.inference.outputs.timeline_files import write_page
from cocon.inference.timeline import WindowScores
from cocon.signals.clock import SignalFile
from cocon.timelines.prediction.scores import Segment

if TYPE_CHECKING:
    from playwright.sync_api import Page


@pytest.fixture
def result(tmp_path: Path) -> Result:
    """A point that goes to the right for 6 s, and is lost at 1.1 s."""
    path, times_12 = tmp_path / "a.csv", np.array([[0.0, 6.0]])
    path.write_text("frame,</script>_x,</script>_y" + "".join(f"\n{n},{n},5" for n in range(60) if n != 11))
    scores = WindowScores(("walk",), times_12, np.ones((1, 1)), times_12, np.zeros((0, 1, 1)), 0.5)
    signals = {"tracks": SignalFile(path, 10)}
    return Result("a", path, over_time=scores, segments=[Segment(5, 6, "walk", 1)], signals=signals)


def test_the_page_holds_the_samples_of_its_time(result: Result) -> None:
    (view,) = played(result, 1, 1.2)
    assert np.frombuffer(base64.b64decode(view["milliseconds"]), "<u4").tolist() == [0, 100, 200]
    stored_N2 = np.frombuffer(base64.b64decode(view["values"]), "<u2").reshape(3, 2)
    assert stored_N2[1, 0] == 0xFFFF
    np.testing.assert_allclose(
        view["box"][:2] + stored_N2[::2] / 0xFFFE * view["box"][2:], [[10, 5], [12, 5]], atol=0.01
    )


@pytest.mark.browser
def test_without_a_video_the_page_plays_the_points(tab: "Page", result: Result, tmp_path: Path) -> None:
    from playwright.sync_api import expect

    place = """({width, height}) => {
        const {data} = document.querySelector("canvas").getContext("2d").getImageData(0, 0, width, height);
        return data.findIndex(Boolean) / 4 % width / width;
    }"""
    write_page(tmp_path / "a.html", result)
    tab.goto((tmp_path / "a.html").as_uri())
    tab.get_by_role("slider").fill("0.5")
    early = tab.locator("canvas").evaluate(place)
    tab.locator("[data-start='5.000']").click()
    assert 0 < early < 0.5 < tab.locator("canvas").evaluate(place)
    tab.get_by_text("Play", exact=True).click()
    expect(tab.locator("#controls")).to_have_text("Play6.0 s", timeout=30_000)
    expect(tab.locator("#fault")).to_be_hidden()
