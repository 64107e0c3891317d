import json
from pathlib import Path

import pytest

from benchmarks import parts
from cocon.timelines.classifier.fit import Effort
from cocon.timelines.recordings.events import write_events
from tests.timelines.evaluation.test_protocol import made_up


def test_a_view_of_noise_adds_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(parts, "FULL", Effort(400, 100, 16))
    rows, features = made_up("ab", noise={"rgb": 30, "flow": 0.15})
    write_events(tmp_path / "events.csv", rows)
    for view, own in features.items():
        own.write(tmp_path / "instants" / f"{view}.npz")
    parts.main([str(tmp_path), "--seeds", "2", "--full"])
    gains = json.loads(capsys.readouterr().out.splitlines()[-1])["gains"][str(tmp_path)]
    assert gains.keys() == {"all", *parts.OF_DECODING, *parts.OF_FITTING, "rgb", "flow"} - {"sources"}
    assert gains["rgb"][0] < 1 < 15 < gains["flow"][0]
    assert gains["invariant"] == [0, 0, 0] != gains["k-means"]
