"""All long work shows the same bar on a terminal, and lines elsewhere."""

import pytest

from cocon.text.progress import READING, Bar, progress_of
from cocon.training.log import Reporter

pytestmark = pytest.mark.usefixtures("as_program")


@pytest.fixture
def on_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.text.progress.has_bars", lambda: True)


def drawn_lines(capsys: pytest.CaptureFixture[str]) -> list[str]:
    return [line.rstrip() for line in capsys.readouterr().err.split("\r") if line]


@pytest.mark.usefixtures("on_terminal")
def test_a_bar_shows_its_amounts_and_leaves_nothing_behind(capsys: pytest.CaptureFixture[str]) -> None:
    with Bar("reading", unit="frames") as bar:
        bar.expect(40)
        bar.show(10)
        bar.note("5 frames/s")
        bar.rename("writing")
    first, *_, last, cleared = drawn_lines(capsys)
    assert first.startswith("reading:   0 % |")
    assert last.startswith("writing:  25 % |")
    assert "| 10/40 frames, " in last
    assert last.endswith(" left, 5 frames/s")
    assert cleared == ""


@pytest.mark.usefixtures("on_terminal")
def test_a_resumed_epoch_begins_at_its_step(capsys: pytest.CaptureFixture[str]) -> None:
    assert list(Reporter("rgb").steps("ab", epoch=0, epochs=3, done=6, total=8)) == ["a", "b"]
    first, *_ = drawn_lines(capsys)
    assert first.startswith("rgb epoch 1/3:  75 % |")
    assert "| 6/8 steps, " in first


def test_without_a_terminal_a_loop_gives_ten_lines(capsys: pytest.CaptureFixture[str]) -> None:
    assert list(progress_of(range(50), 50, READING)) == list(range(50))
    assert capsys.readouterr().err.splitlines() == [f"read {done} of 50 videos" for done in range(5, 51, 5)]
