"""Programs written against 0.1.0, by its documents: each still does what it did."""

import subprocess
from pathlib import Path

import pytest

from tests import warm
from tests.releases.archives import unpacked

HERE = Path(__file__).parent


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpacked("0.1.0", tmp_path_factory.mktemp("project"))


def python(program: str, *arguments: object) -> str:
    """What a program prints; warnings go elsewhere."""
    command = warm.python("-c", program, *arguments)
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, cwd=HERE.parents[1]).stdout


def test_exported_encoders_embed_videos(project: Path) -> None:
    program = """
import pathlib, sys
from cocon import load_encoder
encoder = load_encoder(sys.argv[1], device="cpu")
videos = sorted(map(str, pathlib.Path(sys.argv[2]).rglob("*.mp4")))[:3]
print(encoder.views, encoder.embed(videos, threads=1).multi_view.shape)
"""
    assert python(program, project / "exported", project / "data") == "['rgb', 'pose'] (3, 32)\n"
