"""Two clones side by side."""

import os
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from benchmarks.against_clone import Side, side_by_side

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the sides are pinned to cores by taskset")


def side(folder: Path, program: str) -> Side:
    folder.mkdir()
    (folder / "work.py").write_text(program)
    return Side(folder, folder, sorted(os.sched_getaffinity(0)))


def test_each_clone_runs_its_own_code_and_gets_its_own_cpu_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    usage = SimpleNamespace(children_user=10.0, children_system=0.0)
    user_seconds = iter([5.0, 1.0])
    real_wait = subprocess.Popen.wait

    def wait(process: subprocess.Popen) -> int:
        """Count a child's time once it has been waited for, as the system does."""
        usage.children_user += next(user_seconds)
        usage.children_system += 1.0
        return real_wait(process)

    monkeypatch.setattr(subprocess.Popen, "wait", wait)
    monkeypatch.setattr("os.times", lambda: usage)
    busy = side(tmp_path / "busy", "print('busy')")
    idle = side(tmp_path / "idle", "print('idle')")
    figures = side_by_side([busy, idle], [sys.executable, "-m", "work"], "project")
    assert figures == {"this": 6.0, "other": 2.0, "ratio": 3.0}
    assert (busy.folder / "project/output.log").read_text() == "busy\n"
    assert (idle.folder / "project/output.log").read_text() == "idle\n"


def test_a_failed_side_gives_its_output_instead_of_a_ratio(tmp_path: Path) -> None:
    sides = [side(tmp_path / "sound", ""), side(tmp_path / "broken", "raise SystemExit('no videos')")]
    with pytest.raises(SystemExit, match="no videos"):
        side_by_side(sides, [sys.executable, "-m", "work"], "project")
