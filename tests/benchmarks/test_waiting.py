import json
from pathlib import Path

import pytest

from benchmarks.waiting import main
from cocon.video import duration
from tests.releases.archives import unpacked


@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_the_ratios_of_a_finished_model(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    project = unpacked("0.7.0", tmp_path)
    main([str(project / "new"), "--model", str(project / "results" / "rec"), "--repeats", "1"])
    rows = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert list(rows) == ["short", "long"]
    assert list(rows["long"]) == ["seconds", "cpu_seconds", "played", "ratio"]
    played = duration(project / "new" / "day.mp4")
    assert rows["long"]["ratio"] * rows["long"]["seconds"] == pytest.approx(played, rel=0.05)
