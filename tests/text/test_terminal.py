import os
from pathlib import Path

import pytest

from cocon.text.terminal import duration, escaped_markdown, printable, say


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("\x1b[31mred\x07", r"\x1b[31mred\x07"),
        ("two\nlines\tand\rone", r"two\nlines\tand\rone"),
        ("\x7f\x9b2J", r"\x7f\x9b2J"),
        (os.fsdecode(b"bad\xff.mp4"), r"bad\xff.mp4"),
        ("\ud800", r"\ud800"),
        ("gpj.\u202eexe\u2028", r"gpj.\u202eexe\u2028"),
        ("läuft 走る رقص 👩‍🦯 e\u0301", "läuft 走る رقص 👩‍🦯 e\u0301"),
        (Path("a b/c'd"), "a b/c'd"),
    ],
)
def test_only_what_a_terminal_does_not_show_is_escaped(text: object, shown: str) -> None:
    assert printable(text) == shown


def test_line_ends_of_a_message_stay(capsys: pytest.CaptureFixture[str]) -> None:
    say("first\n  \x1b]0;title\x07")
    assert capsys.readouterr().out == "first\n  \\x1b]0;title\\x07\n"


@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        (0.04, "0.0 s"),
        (9.94, "9.9 s"),
        (59, "59 s"),
        (61, "1 min 1 s"),
        (3600, "1 h 0 min"),
        (7380, "2 h 3 min"),
        (3_600_000, "1,000 h"),
    ],
)
def test_durations(seconds: float, text: str) -> None:
    assert duration(seconds) == text


def test_markdown_neither_strikes_through_nor_makes_a_formula() -> None:
    assert escaped_markdown("0~2 s, 3~5 s, $5-$10") == r"0\~2 s, 3\~5 s, \$5-\$10"
