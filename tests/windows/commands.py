"""``python -m tests.windows.commands FOLDER``: makes models on Linux, and keeps what the commands give there.

test_installed.py runs the same commands on Windows, and compares. This file needs no package of ours.
"""

import shutil
import subprocess
import sys
import sysconfig
import tarfile
from pathlib import Path

#: A folder whose name has a space, and letters outside the code page of Western Europe.
PROJECT = "my vidéos 動画"
#: The commands that need no torch, by the file that they write. The model of `clips` is made by today's code.
COMMANDS = {
    "labels.csv": "cocon predict clips/ --model results/clips/model",
    "timeline.csv": "cocon predict new/day.mp4 --model results/rec/model --timeline",
    "tracks.csv": "cocon predict tracks/ --model results/tracks/model --timeline",
    "embedded.npz": "cocon embed clips/ --model results/clips/model",
    "found.csv": "cocon search clips/wave/1.mp4 --in results/clips -k 1",
}
#: The same for a model of clips of 0.13.0, which has no ONNX files.
WITH_TORCH = {"earlier.csv": "cocon predict clips/ --model earlier_model"}

_RELEASES = Path(__file__).parents[1] / "releases"


def run(command: str | list[str], folder: Path, status: int = 0) -> subprocess.CompletedProcess[str]:
    """Run a program of this Python's environment, and assert its exit status."""
    name, *arguments = command.split() if isinstance(command, str) else command
    program = shutil.which(name, path=sysconfig.get_path("scripts"))
    assert program, f"{name} is not installed"
    done = subprocess.run(
        [program, *arguments], cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8"
    )
    assert done.returncode == status, done.stderr
    assert "Traceback" not in done.stderr, done.stderr
    return done


def make(folder: Path) -> None:
    for release in ("0.12.0", "0.13.0"):
        with tarfile.open(_RELEASES / f"{release}.tar.xz") as archive:
            archive.extractall(folder, filter="data")
    project = folder / PROJECT
    (project / "results").mkdir(parents=True)
    for name in ("new", "tracks", "results/rec", "results/tracks"):
        (folder / "0.12.0" / name).rename(project / name)
    for name in ("clips", "short.yaml"):
        (folder / "0.13.0" / name).rename(project / name)
    (folder / "0.13.0/results/clips/model").rename(project / "earlier_model")
    run("cocon run clips/ --configfile short.yaml --published-models none", project)
    for output, command in (COMMANDS | WITH_TORCH).items():
        run(f"{command} --output linux/{output}", project)
    for unused in (folder / "0.12.0", folder / "0.13.0", project / ".snakemake"):
        shutil.rmtree(unused)


if __name__ == "__main__":
    make(Path(sys.argv[1]))
