import json
from collections.abc import Sequence
from pathlib import Path

import pytest

from benchmarks import growing
from tests.datasets.cases import put


def test_the_second_run_has_five_more_clips_and_a_renamed_class(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    for number in range(15):
        put(tmp_path / ("run" if number < 6 else "walk") / f"{number}.mp4")
    folders = []

    def run(project: Path, options: Sequence[str]) -> float:
        folders.append({path.name: len(list(path.iterdir())) for path in (project / "videos").iterdir()})
        assert options == ["--cores", "1"]
        return 100 / len(folders) ** 3

    monkeypatch.setattr(growing, "cpu_seconds_of_run", run)
    growing.main([str(tmp_path), "--cores", "1"])
    assert folders == [{"run": 4, "walk": 6}, {"run": 6, "walk_renamed": 9}]
    assert json.loads(capsys.readouterr().out)["ratio"] == 0.125
