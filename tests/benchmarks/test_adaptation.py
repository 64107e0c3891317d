"""``benchmarks/adaptation.py`` on made-up features."""

import json
from pathlib import Path

import numpy as np
import pytest

from benchmarks.adaptation import main
from tests.classifiers.clips.places import filmed


def test_it_measures_another_place_and_the_same(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("logging.disable", lambda level: None)  # it would silence later tests
    for seed, place in enumerate(["side", "above"]):
        clips = filmed([24, 24, 24], seed, elsewhere=place == "above")
        np.savez(tmp_path / place, labels=clips.labels_N, groups=clips.groups_N, **clips.x)
    main(["model", str(tmp_path), "--pairs", "side:above", "--seeds", "0"])
    figures = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert figures["changed"]["side:above"]["no labels"] > 40
    assert figures["changed"]["side:above"]["clips with the remark, %"] == 100
    assert figures["unchanged"]["side"]["only one class"] == 0
