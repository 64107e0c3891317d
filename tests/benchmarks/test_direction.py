"""``benchmarks/direction.py`` on made-up features."""

import json
from pathlib import Path

import pytest

from benchmarks.direction import main
from cocon.datasets.manifest import write_manifest
from cocon.features.clips.table import write_features
from tests.classifiers.clips.test_direction import clips


def test_it_compares_both_kinds_of_features_with_the_choice(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("logging.disable", lambda level: None)  # it would silence later tests
    features, videos = clips(classes=4, directed=2)
    write_features(tmp_path / "features" / "cmc_sync" / "skeleton.h5", features["skeleton"])
    write_manifest(tmp_path / "manifest.csv", videos)
    main([str(tmp_path), "--folds", "2", "--classes", "c0", "c1", "--per-class", "8"])
    figures = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert figures["as the labels choose"] == figures["without it"] == [100, 100]
    assert sum(figures["with the mirror image"]) < 200
