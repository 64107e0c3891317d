"""A figure fits a column, in each format and in a user's style."""

import re
from pathlib import Path

import matplotlib.style
import pytest
from matplotlib.text import Text

from cocon.errors import ConfigError
from cocon.report.paper_figure import _STYLE, Charts, Line, Panel, check_format, drawn, write_figure

NAMES = ("Random weights", "_mine $x$", "CMC + sync")
LINES = [Line(name, [0, 1, 2], [0.1 * n, 0.5, 0.6], [0.01] * 3) for n, name in enumerate(NAMES)]
VIEWS = ("ensemble", "rgb", "flow", "mask", "pose")
PANELS = [Panel(view, LINES, frozenset([view]), chance=0.05, is_usual=view != "pose") for view in VIEWS]
CHARTS = Charts(PANELS, "A caption.", "Training labels per class", "Top-1 (%)", ["1", "10%", "all"])


def test_all_text_is_legible_and_within_a_column() -> None:
    with matplotlib.style.context(_STYLE):
        figure = drawn(CHARTS)
        figure.draw_without_rendering()
    assert figure.get_figwidth() == 3.25
    assert min(text.get_fontsize() for text in figure.findobj(Text) if text.get_text()) >= 7
    box = figure.get_tightbbox()
    assert box is not None
    assert 0 <= box.x0 < box.x1 <= 3.25
    assert [text.get_text() for text in figure.legends[0].get_texts()] == list(NAMES)
    assert list(figure.axes[0].lines[1].get_ydata()) == pytest.approx([10, 50, 60])


@pytest.mark.parametrize(("suffix", "start"), [("pdf", b"%PDF"), ("png", b"\x89PNG"), ("svg", b"<?xml")])
def test_the_suffix_chooses_the_format_and_the_bytes_repeat(
    tmp_path: Path, suffix: str, start: bytes
) -> None:
    one, two = (tmp_path / f"{name}.{suffix}" for name in "ab")
    for path in (one, two):
        write_figure(path, CHARTS.choose(["rgb"]))
    assert one.read_bytes().startswith(start)
    assert one.read_bytes() == two.read_bytes()
    assert b"/Type3" not in one.read_bytes()


def test_panels_are_chosen_and_named() -> None:
    assert [panel.title for panel in CHARTS.choose([]).panels] == list(VIEWS[:4])
    assert [panel.title for panel in CHARTS.choose(["pose:Poses", "rgb"]).panels] == ["Poses", "rgb"]
    with pytest.raises(ConfigError, match="there is no panel 'depth'"):
        CHARTS.choose(["depth"])


def test_a_style_goes_on_top_of_ours(tmp_path: Path) -> None:
    (tmp_path / "wide.mplstyle").write_text("figure.figsize: 6.75, 1.6\n")
    write_figure(tmp_path / "a.svg", CHARTS.choose([]), [str(tmp_path / "wide.mplstyle")])
    assert re.search(r'width="486pt" height="1\d\d', (tmp_path / "a.svg").read_text()), "one row"
    with pytest.raises(ConfigError, match="there is no style"):
        write_figure(tmp_path / "b.svg", CHARTS, ["wider.mplstyle"])
    with pytest.raises(ConfigError, match=r"cannot be written as a\.jpg"):
        check_format(tmp_path / "a.jpg")
