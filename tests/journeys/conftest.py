"""A user with a fresh clone, a venv, conda's base active, and empty caches of weights and verdicts.

The journeys replace the hardware, the hosts, the sizes, the CUDA builds and the trained weights, and waive
the agreement with MoveNet. Packages that this machine has already downloaded are not downloaded again.
"""

import contextlib
import os
import shutil
import subprocess
import sysconfig
import venv
from collections.abc import Iterator, Mapping, Sequence
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.files import read_json
from tests import tiny, warm
from tests.http_server import serving
from tests.journeys.hosts import Hosts
from tests.workflow.conftest import REPOSITORY, with_keys

CONDA = REPOSITORY / ".venv-conda"
GPU_RULES = ("extract", "pretrain_stage1", "pretrain_stage2", "finetune")
_STAGE = {"epochs": 1, "batch_size": 1, "global_batch_size": 2}
_RECIPE = tiny.RECIPE | {
    "extraction": {
        "rgb": {"short_side": 36},
        "flow": {"short_side": 36, "compute_short_side": 36, "tvl1": {"warps": 1, "iterations": 2}},
        # A smaller crop could miss the little that random weights find.
        "mask": {"short_side": 32, "detectron2": {"frame_short_side": 32, "persons": 1}},
        "pose": {
            "short_side": 32,
            "sigma": 3,
            "mmpose": {"detector": "frame", "score": 0},
        },
    },
    "pretraining": {"stage1": _STAGE, "stage2": _STAGE, "validation_fraction": 0},
    "evaluation": {
        "protocols": ["finetune"],
        "finetune_pretrainings": ["cocon"],
        "finetune": {"epochs": 1, "batch_size": 2},
    },
}
_DATASET = {"shards": 1, "splits": ["1"]}
_SIZES = {"datasets.hmdb51": _DATASET, "datasets.ucf101": _DATASET, "recipes.r18_128": _RECIPE}
#: With README's eight cores, each training would start seven workers for its two clips.
_THREADS = {f"jobs.{rule}.threads": 2 for rule in GPU_RULES}


def torch_version() -> str:
    """Return the version of conda's torch that this machine has downloaded for Detectron2."""
    (package,) = CONDA.glob("backends/conda-meta/pytorch-[0-9]*.json")
    return read_json(package)["version"]


class User:
    """Types commands in a clone below the folder ``home``."""

    def __init__(self, home: Path, hosts: Hosts) -> None:
        self.clone = home / "cocon"
        self.results = self.clone / "results"
        self.venv = home / "venv"
        self.packages = Path(sysconfig.get_path("purelib", "venv", {"base": self.venv}))
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("COCON_")}
        self.environment = inherited | {
            "COCON_CACHE": str(home / "cache"),
            "CONDA_PINNED_PACKAGES": f"pytorch={torch_version()}=cpu*",
            "CONDA_PKGS_DIRS": str(CONDA / "packages"),
            "PIP_NO_COMPILE": "0",  # to pip, 0 means --no-compile
            "PYTHONUSERBASE": str(home / "local"),
        }
        self._clone()
        hosts.redirect(self.clone)
        self.edit("view_extractors/scoring/check.py", "_MIN_AGREEMENT = 0.7", "_MIN_AGREEMENT = -1.0")
        self.edit("view_extractors/scoring/check.py", "_MAX_FRAMES = 12", "_MAX_FRAMES = 4")
        self.configure(_SIZES | _THREADS)
        self._make_venv(hardware=home / "local/lib/python3.12/site-packages")

    def type(self, command: str, *, fails: bool = False, **variables: str) -> str:
        """Return the output of a shell command, which is also kept in ``terminal.log``."""
        start = f'. "{CONDA}/base/etc/profile.d/conda.sh"; conda activate base; . "{self.venv}/bin/activate"'
        terminal = self.clone.with_name("terminal.log")
        with terminal.open("w") as stream:
            status = subprocess.call(
                ["bash", "-c", f"{start}; {command}"],
                cwd=self.clone,
                env=self.environment | variables,
                stdout=stream,
                stderr=stream,
            )
        output = terminal.read_text()
        assert bool(status) == fails, output[-10_000:]
        return output

    def follow_readme(self, command: str) -> str:
        assert command in (self.clone / "README.md").read_text()
        return self.type(command)

    @contextlib.contextmanager
    def forked_jobs(self) -> Iterator[None]:
        """Replace the venv's ``cocon`` by a client of fork_server.py. Afterwards it starts Python again."""
        program = [str(Path(__file__).with_name("fork_server.py"))]
        python = self.venv / "bin/python"
        with warm.server_in(python, program, {"cocon": "cocon"}, **self.environment) as clients:
            shutil.copy(clients / "cocon", self.venv / "bin")
            yield

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.clone / name).read_text()
        assert old in text
        (self.clone / name).write_text(text.replace(old, new))

    def configure(self, keys: Mapping[str, Any]) -> None:
        file = self.clone / "config.yaml"
        file.write_text(yaml.safe_dump(with_keys(yaml.safe_load(file.read_text()), keys)))

    def assert_table_of(self, views: Sequence[str]) -> None:
        rows = read_json(self.results / "hmdb51/summary.json")["rows"]
        measured = {(row["pretraining"], row["protocol"], row["view"], row["n"]) for row in rows}
        assert measured == {("cocon", "finetune", view, 2) for view in (*views, "ensemble")}

    def tried_on_gpu(self) -> set[str]:
        machines = read_json(self.results / "hmdb51/trial.json")["machines"]
        return {job for machine in machines if "gpu" in machine for job in machine["jobs"]}

    def _clone(self) -> None:
        """Copy what a clone would have if all changes were committed, apart from the tests."""
        command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", ":!tests"]
        for name in subprocess.check_output(command, cwd=REPOSITORY, text=True).splitlines():
            if (REPOSITORY / name).exists():
                (self.clone / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(REPOSITORY / name, self.clone / name, follow_symlinks=False)

    def _make_venv(self, hardware: Path) -> None:
        """Make a venv that sees the libraries of the tests' own, so that pip has little to install."""
        shutil.copytree(REPOSITORY / "tests/simulated_gpu/simulated_cuda", hardware / "simulated_cuda")
        shutil.copy(Path(__file__).with_name("usercustomize.py"), hardware)
        venv.create(self.venv, symlinks=True, with_pip=True)
        lines = [CONDA / "cpu-torch", sysconfig.get_path("purelib"), hardware, "import usercustomize"]
        (self.packages / "journey.pth").write_text("".join(f"{line}\n" for line in lines))
        # Its program must start this venv's Python.
        self.type(f"pip install --ignore-installed --no-deps snakemake=={version('snakemake')}")


@pytest.fixture(scope="module")
def user(tmp_path_factory: pytest.TempPathFactory) -> Iterator[User]:
    with serving() as server:
        hosts = Hosts(server, CONDA / "weights", tmp_path_factory.mktemp("hosts"))
        yield User(tmp_path_factory.mktemp("home"), hosts)
