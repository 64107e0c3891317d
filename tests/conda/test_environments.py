"""Projects in the conda environments that `make test-conda` has created in .venv-conda."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from benchmarks.video_files import moving, write
from cocon.files import read_json
from cocon.files.weights import WEIGHTS
from cocon.shards import Shard
from tests import tiny
from tests.workflow.conftest import FEW_VIDEOS, REPOSITORY, document_with

pytestmark = [pytest.mark.conda, pytest.mark.timeout(1500)]
ENVIRONMENTS = REPOSITORY / ".venv-conda"
#: read by every Python that starts; it acts in the environments of backends alone
SITECUSTOMIZE = """
import os, sys
if os.path.basename(os.path.dirname(sys.prefix)) == "backends":
    import pytest
    from tests.conda import random_weights
    random_weights.use(pytest.MonkeyPatch())
    print(sys.prefix, file=open("prefixes", "a"), flush=True)
"""


def activated(environment: str, command: str, folder: Path, **variables: str) -> str:
    """The output of a shell command after `conda activate`."""
    hook, prefix = ENVIRONMENTS / "base/etc/profile.d/conda.sh", ENVIRONMENTS / environment
    done = subprocess.run(
        ["bash", "-c", f'. "$0" && conda activate "$1" && {command}', hook, prefix],
        cwd=folder,
        env=os.environ | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def test_environment_yml_is_whole_and_has_the_newest_python(tmp_path: Path) -> None:
    assert activated("cocon", "python --version", tmp_path).startswith("Python 3.14.")
    assert "No broken requirements" in activated("cocon", "pip check", tmp_path)
    # so that the hints' `pip install -e '.[extra]'` puts nothing on top of conda's packages
    extras = f"pip install --dry-run --editable {shlex.quote(f'{REPOSITORY}[all]')}"
    assert len(activated("cocon", extras, tmp_path).partition("Would install")[2].split()) == 1


def test_a_project_runs_in_environment_yml(tmp_path: Path) -> None:
    document = {"datasets": {"demo": tiny.DEMO | {"train_subjects": 1}}, "recipes": {"tiny": tiny.RECIPE}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(document))
    activated("cocon", "cocon run eval_demo --cores 2", tmp_path, COCON_PRELOAD="")
    results = tmp_path / "results" / "demo"
    assert (results / "report.html").is_file()
    assert read_json(results / "summary.json")


def test_backends_run_in_their_environments_while_base_is_active(tmp_path: Path) -> None:
    """The project is in a venv, as `make` installs it; base is active, as after `conda init`."""
    (tmp_path / "videos").mkdir()
    for name in "ab":
        write(tmp_path / "videos" / f"{name}.mp4", moving(2, 64, 80))
    (tmp_path / "table.csv").write_text("video,label,split\na.mp4,x,train\nb.mp4,x,test\n")
    extraction = {
        "mask": {"backend": "detectron2", "detectron2": {"frame_short_side": 64, "persons": 2}},
        "pose": {"backend": "mmpose", "mmpose": {"model": "rtmpose-t", "detector": "frame", "score": 0}},
    }
    document = document_with(FEW_VIDEOS | {"extraction": extraction}, views=["mask", "pose"])
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(document))
    (tmp_path / "sitecustomize.py").write_text(SITECUSTOMIZE)
    (tmp_path / "weights").mkdir()
    for weights in WEIGHTS.values():  # without the random ones a job fails on these, and downloads nothing
        (tmp_path / "weights" / weights.filename).touch()
    command = [Path(sys.executable).with_name("cocon"), "run", "extract_mine", "--cores", "1"]
    command += ["--sdm", "conda", "--conda-prefix", ENVIRONMENTS / "backends"]
    command += ["--conda-not-block-search-path-envvars"]  # for sitecustomize.py
    path = os.pathsep.join(map(str, [tmp_path, ENVIRONMENTS / "pytest"]))
    activated("base", shlex.join(map(str, command)), tmp_path, PYTHONPATH=path, COCON_CACHE=str(tmp_path))
    used = {Path(prefix) for prefix in (tmp_path / "prefixes").read_text().splitlines()}
    assert used == {(ENVIRONMENTS / name).resolve() for name in ("detectron2", "mmpose")}
    for view in extraction:
        shard = Shard(tmp_path / "results" / "mine" / "shards" / view / "00000.h5")
        assert [video.frames for video in shard.videos.values()] == [2, 2]
        assert shard.read("a", [0, 1]).any()
