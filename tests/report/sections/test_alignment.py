from pathlib import Path

from cocon.report.inputs import Inputs
from cocon.report.sections import alignment
from tests.report.conftest import HOSTILE
from tests.report.page import shown


def test_pairs_are_of_one_class_and_of_two_groups(inputs: Inputs) -> None:
    page = shown(alignment, inputs)
    assert page.texts("small") == [
        "box/box_s04 · box/box_s05",
        f"{HOSTILE} · wave/wave_s05",
        f"box/box_s04 · {HOSTILE}",
    ]
    assert page.texts("strong") == ["rgb", "flow", "mask", "pose"] * 3
    for caption in page.all("figcaption"):
        low, high = map(float, caption.texts("span")[0].split(" to "))
        assert -1 <= low <= high <= 1
        assert caption.texts("span")[1] == "8 \N{MULTIPLICATION SIGN} 8 blocks", "of 3 frames, among 10"
    assert all(len(heatmap.all(".heat")) > 1 for heatmap in page.all(".heatmap"))
    assert [len(film) for film in page.all(".film")] == [9] * 6
    assert not shown(alignment, Inputs(inputs.results, views=["flow"])).all("img"), "flow is no picture"


def test_encoders_may_lie_elsewhere(results: Path, tmp_path: Path) -> None:
    page = shown(alignment, Inputs(results, encoders=tmp_path))
    assert [str(tmp_path) in sentence.text for sentence in page] == [True] * 4
