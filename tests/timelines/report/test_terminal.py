"""The ending of a run on recordings."""

from pathlib import Path

import pytest

from cocon.evaluation.intervals import wilson_interval
from cocon.files import write_json, write_text
from cocon.timelines.classifier.fit import Effort
from cocon.timelines.evaluation import protocol
from cocon.timelines.recordings.events import write_events
from cocon.timelines.report.terminal import read_ending
from tests.timelines.evaluation.test_protocol import made_up


@pytest.mark.thorough
def test_the_interval_rests_on_the_groups(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Two test recordings are right, and in the third the annotator has swapped two classes."""
    monkeypatch.setattr(protocol, "FULL", Effort(900, 300, 16))
    rows, instants = made_up("abcde")
    other = {"groom": "rear", "rear": "groom"}
    rows = [row._replace(split="test") if row.recording in "cde" else row for row in rows]
    rows = [row._replace(label=other.get(row.label, row.label)) if row.group == "e" else row for row in rows]
    evaluation, _ = protocol.train(rows, instants, framing="whole")
    write_text(tmp_path / "events/events.json", evaluation.model_dump_json())
    write_events(tmp_path / "events.csv", rows)
    write_json(tmp_path / "summary.json", {"rows": []})

    monkeypatch.setenv("COLUMNS", "80")
    ending = read_ending(tmp_path)
    assert max(map(len, f"{ending.tables}\n{ending.format()}".splitlines())) <= 80
    accuracy, _, weakest = ending.figures
    value = evaluation.delivered.figures.frame_accuracy
    assert value == pytest.approx(1 - 8.6 / 40 / 3, abs=0.02)
    assert accuracy.startswith(
        f"Frame accuracy: {100 * value:.1f} % on 39 events in 6 min 0 s of 3 recordings"
    )
    assert "; 3 groups; saying always background gives 7" in accuracy
    low, high = map(int, accuracy.partition("interval ")[2].partition(";")[0].split(" to "))
    assert low < 100 * value < high
    assert low < 100 * wilson_interval(30 * value, 30)[0], "3,600 frames tell less than 30 independent ones"
    assert weakest.startswith(("The weakest class is 'groom'", "The weakest class is 'rear'"))
