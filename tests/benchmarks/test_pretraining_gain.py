import json
from pathlib import Path

import pytest

from benchmarks.pretraining_gain import main
from cocon.timelines.recordings.events import Event, write_events
from tests.timelines.motifs.test_discovery import BOUT, SCRIPTS, features_for


def test_clear_features_beat_noisy_ones(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    events = [
        Event(name, BOUT * place, BOUT * (place + 1), letter, "train", name)
        for name, script in SCRIPTS.items()
        for place, letter in enumerate(script)
    ]
    write_events(tmp_path / "events.csv", events)
    features_for(SCRIPTS)["rgb"].write(tmp_path / "instants/rgb.npz")
    features_for(SCRIPTS, noise=30)["rgb"].write(tmp_path / "instants/random/rgb.npz")
    main([str(tmp_path), "--splits", "1"])
    figures = json.loads(capsys.readouterr().out)
    for labels in ("few", "all"):
        assert figures["untrained"][labels][0] < 0.7 < figures["pretrained"][labels][0]
