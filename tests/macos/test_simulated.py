"""From a folder of clips to a prediction on a simulated Mac; see simulated/sitecustomize.py."""

import csv
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.releases.archives import unpacked

pytestmark = [pytest.mark.macos, pytest.mark.skipif(sys.platform != "linux", reason="simulated on Linux")]


def on_a_mac(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {
        "PYTHONPATH": str(Path(__file__).with_name("simulated")),
        "OMP_NUM_THREADS": "2",
    }
    del environment["COCON_PRELOAD"]
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True
    )


@pytest.mark.timeout(1800)
def test_a_folder_of_clips_gives_a_report_and_a_model(tmp_path: Path) -> None:
    earlier = unpacked("0.13.0", tmp_path / "earlier")
    (earlier / "clips").rename(tmp_path / "clips")
    for command in (
        f"run clips/ --configfile {earlier / 'short.yaml'} --published-models none",
        "predict clips/ --model results/clips/model --output labels.csv",
    ):
        done = on_a_mac(tmp_path, "-m", "cocon", *command.split())
        assert done.returncode == 0, done.stderr
    rows = list(csv.DictReader((tmp_path / "labels.csv").read_text().splitlines()))
    assert len(rows) == 8
    assert {row["label"] for row in rows} <= {"squat", "wave"}
    assert "arm64" in (tmp_path / "results/clips/report.html").read_text()


@pytest.mark.parametrize(
    ("code", "crashes"),
    [
        ("from sklearn.cluster import KMeans; KMeans(2).fit(x)", True),
        ("from cocon.timelines.motifs.clustering import k_means; k_means(x, 2, 0)", False),
        ("from cocon.report.sections.feature_space import embed; embed(x)", False),
    ],
    ids=["unguarded", "motifs", "report"],
)
def test_the_two_copies_of_openmp_do_not_both_start_threads(tmp_path: Path, code: str, crashes: bool) -> None:
    done = on_a_mac(tmp_path, "-c", f"import torch; x = torch.rand(400, 4).numpy(); {code}")
    assert (done.returncode, "simulated crash" in done.stderr) == (int(crashes), crashes), done.stderr
