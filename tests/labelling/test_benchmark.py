"""``benchmarks/few_labels.py`` on a small project."""

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from benchmarks.few_labels import CURVES, SUGGESTED, main
from benchmarks.marked_minutes import Simulation, at_budgets
from cocon.timelines.recordings.events import write_events
from tests.labelling.conftest import TRUTH, Results
from tests.timelines.evaluation.test_protocol import made_up


def test_it_prints_and_draws_the_curves(
    results: Results, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("logging.disable", lambda level: None)  # it would silence later tests
    results.label(list(TRUTH))
    results.label(list(TRUTH)[2::4], "test")
    main([str(results.folder), "--labels", "5", "10", "--seeds", "1", "--picture", str(tmp_path / "a.svg")])
    found = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert found[SUGGESTED]["10"] == found["all"]["60"] == 100
    assert found["equally many per class"]["5"] > found["random"]["5"], "random labels miss classes"
    lines = ElementTree.parse(tmp_path / "a.svg").findall("{*}polyline")
    assert [len(line.attrib["points"].split()) for line in lines] == [2] * len(CURVES)
    main([str(results.folder), "--labels", "10", "--seeds", "1", "--folds"])
    ((count, top1),) = json.loads(capsys.readouterr().out.splitlines()[-1])["all"].items()
    assert (int(count), top1) == (45, 100), "three quarters of the 60 training videos"


def test_for_recordings_it_counts_marked_seconds_of_the_training_groups(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("logging.disable", lambda level: None)
    rows, features = made_up("abc", seconds=80)
    simulation = Simulation(rows, features, 0)
    (marked,) = at_budgets(simulation.suggested(), [40])
    assert len({(event.recording, event.start // 4) for event in marked}) == 10
    assert not {event.recording for event in marked} & set(simulation.tested.offsets)
    write_events(tmp_path / "events.csv", rows)
    features["flow"].write(tmp_path / "instants/flow.npz")
    main([str(tmp_path), "--labels", "60", "--seeds", "1"])
    figures = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert figures["suggested excerpts"]["60"] > 0.85 > figures["one class per excerpt"]["60"]
