import pytest

from cocon.timelines.motifs.result import Bout, Motif
from cocon.timelines.report.motifs import choose_examples


@pytest.mark.parametrize(
    ("recordings", "expected"), [("aaaabcd", "abcd"), ("aaaab", "abaa"), ("a", "a"), ("", "")]
)
def test_examples_come_from_different_recordings_first(recordings: str, expected: str) -> None:
    bouts = [Bout(name, start, start + 1, score=1 - start / 10) for start, name in enumerate(recordings)]
    motif = Motif(name="motif_01", bouts=tuple(bouts), share=1, typical_seconds=1, alike=(), warning="")
    assert "".join(bout.recording for bout in choose_examples(motif)) == expected
