import json
import shutil
from pathlib import Path

import pytest

from benchmarks.timeline import main
from tests.inference.project import CLASSES, Project, write_video


@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_it_scores_the_joined_recordings(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    project = Project.made_in(tmp_path / "results" / "colours", published=False)
    shutil.move(project.model(tmp_path / "model", ["rgb"]), project.folder)
    write_video(tmp_path / "new" / "a.mp4", [2] * 30)
    (tmp_path / "t.csv").write_text(f"video,start,end,label\na.mp4,0,1.8,{CLASSES[2]}\n", encoding="utf-8")
    main([str(project.folder / "model"), str(tmp_path / "new"), str(tmp_path / "t.csv")])
    rows = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert list(rows) == ["joined", "fast"]
    assert (rows["joined"]["frame_accuracy"], rows["joined"]["f1_at_50"]) == (0.6, 1), (
        "all of it is called blue"
    )
