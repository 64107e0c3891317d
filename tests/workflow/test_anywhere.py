"""``cocon run`` without a clone: installed from a wheel, in a folder with nothing but videos."""

import itertools
import os
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import numpy as np
import pytest
import yaml

from cocon.renderer.clip import write_video
from tests.tiny import RECIPE

#: what a wheel is made of
SOURCES = ("cocon", "view_extractors", "config", "workflow", "profiles")
FILES = ("pyproject.toml", "README.md", "LICENSE", "Snakefile", "config.yaml")
#: on top of the recipe `small`, so that it takes seconds
SETTINGS = {
    "views": ["rgb"],
    "recipes": {
        "small": {
            "clip": RECIPE["clip"],
            "network": RECIPE["network"],
            "evaluation": {"pretrainings": ["random"], "protocols": ["retrieval"], "bootstrap": 100},
        }
    },
}


def ended(*command: str | Path, folder: Path) -> str:
    """Standard output and error of a command that must succeed."""
    environment = os.environ | {"PYTHONPATH": "", "COCON_PRELOAD": ""}  # as users run it
    result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, (result.stdout + result.stderr)[-6000:]
    return result.stdout + result.stderr


@pytest.fixture(scope="module")
def installed(repository: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The programs of an environment with a wheel of this project, and the packages of this environment."""
    folder = tmp_path_factory.mktemp("installed")
    sources, environment = folder / "sources", folder / "environment"
    for name in SOURCES:
        ignored = shutil.ignore_patterns("__pycache__")
        shutil.copytree(repository / name, sources / name, symlinks=True, ignore=ignored)
    for name in FILES:
        shutil.copy(repository / name, sources)
    pip = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check"]
    ended(*pip, "wheel", "--no-deps", "--no-build-isolation", sources, folder=folder)
    shutil.rmtree(sources)
    ended(sys.executable, "-m", "venv", "--without-pip", environment, folder=folder)
    (wheel,) = folder.glob("*.whl")
    into = ("--python", environment / "bin" / "python")
    ended(*pip, *into, "install", "--no-deps", "--no-compile", wheel, folder=folder)
    (packages,) = environment.glob("lib/python*/site-packages")
    assert {path.parent.name for path in packages.glob("*/py.typed")} == {"cocon", "view_extractors"}
    (packages / "others.pth").write_text(sysconfig.get_path("purelib"))
    return environment / "bin"


def render(folder: Path) -> None:
    """Clips of a square that moves down, or to the right; their colours differ, as those of scenes do."""
    colours = itertools.product((120, 255), repeat=3)
    for action, step in (("falling", (3, 0)), ("sliding", (0, 3))):
        (folder / action).mkdir(parents=True)
        for start in range(4):
            frames = np.zeros((18, 96, 96, 3), np.uint8)
            colour = next(colours)
            for number, frame in enumerate(frames):
                row, column = (start * 5 + number * speed for speed in step)
                frame[row : row + 30, column : column + 30] = colour
            write_video(folder / action / f"{start}.mp4", frames)


@pytest.mark.e2e
def test_from_a_folder_of_videos_to_the_report(installed: Path, tmp_path: Path) -> None:
    render(tmp_path / "clips")
    (tmp_path / "tiny.yaml").write_text(yaml.safe_dump(SETTINGS))
    command = (
        installed / "cocon",
        "run",
        "clips/",
        "--published-models",
        "none",
        "--configfile",
        "tiny.yaml",
    )

    first = ended(*command, folder=tmp_path)
    assert "clips.csv: new, 8 videos of 2 classes, 6 to train and 2 to test" in first
    steps = re.findall(r"^\[(\d+)/(\d+)\] (.+) \(", first, re.M)
    assert steps[-1][0] == steps[-1][1]
    assert {text for *_, text in steps[-2:]} == {"Writing the report of clips", "Fitting the model of clips"}
    report = tmp_path / "results" / "clips" / "report.html"
    assert f"report: {report}\n" in first
    assert report.stat().st_size > 10_000
    assert f"model: {report.with_name('model')}\n" in first

    second = ended(*command, folder=tmp_path)
    assert "Writing" not in second
    assert f"report: {report}\n" in second
