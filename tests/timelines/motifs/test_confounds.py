import pytest

from cocon.timelines.motifs.confounds import confound_warning
from cocon.timelines.motifs.result import Bout

FOUR = dict.fromkeys(["ida/1", "ida/2", "max/1", "max/2"], 100.0)


@pytest.mark.parametrize(
    ("recorded", "in_motif", "expected"),
    [
        (FOUR, {"ida/1": 9, "max/1": 1}, "90 % of m occurs in the recording 'ida/1'"),
        (FOUR, {"max/1": 5, "max/2": 5}, "100 % of m occurs in the folder 'max'"),
        (FOUR, {"ida/1": 6, "max/1": 4}, ""),
        (FOUR, {}, ""),
        ({"only": 100}, {"only": 10}, ""),
        ({"long": 900, "short": 100}, {"long": 10}, ""),
        ({"long": 900, "short": 100}, {"short": 10}, "100 % of m occurs in the recording 'short'"),
    ],
)
def test_a_source_is_named_if_the_others_lack_the_motif(
    recorded: dict[str, float], in_motif: dict[str, float], expected: str
) -> None:
    bouts = [Bout(recording, 0, seconds, 1) for recording, seconds in in_motif.items()]
    assert confound_warning("m", bouts, recorded, {}).partition(":")[0] == expected
