from pathlib import Path

from cocon.timelines.recordings.events import Event, read_events, write_events


def test_a_label_is_no_formula_and_is_read_back(tmp_path: Path) -> None:
    events = [Event("@home/a", 0.0, 1.5, "=1+1", "train", "g")]
    write_events(tmp_path / "events.csv", events)
    assert (tmp_path / "events.csv").read_text().splitlines()[1].startswith("'@home/a,0.0,1.5,'=1+1,")
    assert read_events(tmp_path / "events.csv") == events
