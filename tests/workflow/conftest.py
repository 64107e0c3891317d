import base64
import contextlib
import hashlib
import os
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config import merged
from cocon.config.load import load_config, stacked
from cocon.config.schema import Config
from cocon.datasets.registry import list_videos
from tests import warm

REPOSITORY = Path(__file__).parent.parent.parent
VIEWS = ("rgb", "flow", "mask", "pose")
DEMO = {"kind": "demo", "recipe": "r", "shards": 1}
MINE = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "videos", "table": "table.csv"}
#: a recipe for data sets of two or three videos
FEW_VIDEOS: dict[str, Any] = {
    "pretraining": {"stage1": {"batch_size": 1}, "stage2": {"batch_size": 1}, "validation_fraction": 0}
}
LONG_AGO = 1_600_000_000
#: a folder with another version of Snakemake for the tests to run; `make test-snakemake` sets it
OTHER_SNAKEMAKE = os.environ.get("COCON_TESTS_SNAKEMAKE")


def document_with(recipe: Any = None, mine: Any = None, **keys: Any) -> dict[str, Any]:
    """A configuration: its recipe `r`, keys of its data set `mine`, and keys of the top level."""
    return {"datasets": {"mine": MINE | (mine or {})}, "recipes": {"r": recipe or {}}, **keys}


def config_with(recipe: Any = None, mine: Any = None, **keys: Any) -> Config:
    return Config.model_validate(document_with(recipe, mine, **keys))


def with_keys(document: dict[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """A configuration with other values, by dotted key."""
    for path, value in values.items():
        for key in reversed(path.split(".")):
            value = {key: value}
        document = merged(document, value)
    return document


def write_video(folder: Path, name: str, content: bytes | None = None, time: int = LONG_AGO) -> None:
    """Without a content, it has five bytes that no video of another name has."""
    path = folder / "videos" / f"{name}.mp4"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(hashlib.sha256(name.encode()).digest()[:5] if content is None else content)
    os.utime(path, (time, time))


def write_table(folder: Path, rows: Iterable[str], columns: str = "label,split") -> None:
    """The table of `mine`, of rows like `a,x,train`, and for each a video that is always the same."""
    lines = [f"video,{columns}"]
    for row in rows:
        write_video(folder, row.partition(",")[0])
        lines.append(row.replace(",", ".mp4,", 1))
    (folder / "table.csv").write_text("\n".join(lines) + "\n")


def official_lists(folder: Path, place: str = "{}", takes: int = 1) -> None:
    """Those of all three public data sets in miniature: two classes, so many videos of each on each side."""
    lists: dict[tuple[str, str], str] = defaultdict(str)
    for n in range(takes):
        for split in "123":
            for number, label in enumerate(("Run", "Walk"), 1):
                name = f"{label}/v_{label}"
                lists["ucf101", f"trainlist0{split}.txt"] += f"{name}_g{n + 50}_c01.avi {number}\r\n"
                lists["ucf101", f"testlist0{split}.txt"] += f"{name}_g{n + 10}_c01.avi\r\n"
            for label in ("wave", "shake_hands"):
                for role, film in enumerate((f"A ({n}) & B's #2;", f"C{{{n}}}"), 1):
                    row = f"{film}_{label}_u_cm_np1_ba_med_0.avi {role} \n"
                    lists["hmdb51", f"{label}_test_split{split}.txt"] += row
        for name in ("train", "val"):
            lists.setdefault(("kinetics400", f"{name}.csv"), "label,youtube_id,time_start,time_end,split\n")
            rows = f"tai chi,-{name}{n:06},1,11,{name}\nusing segway,b_{name}{n:05},2,12,{name}\n"
            lists["kinetics400", f"{name}.csv"] += rows
    for (dataset, name), text in lists.items():
        (folder / place.format(dataset)).mkdir(parents=True, exist_ok=True)
        (folder / place.format(dataset) / name).write_text(text)


def shipped_with_few_shards() -> dict[str, Any]:
    """config.yaml with what it includes; the public data sets have one shard."""
    document = stacked([REPOSITORY / "config.yaml"])[0]
    del document["include"]
    for settings in document["datasets"].values():
        if settings["kind"] != "demo":
            settings["shards"] = 1
    return document


def stand_in_videos(folder: Path, datasets: Iterable[str]) -> None:
    """Put empty files where the lists of these data sets of a folder's config.yaml name videos."""
    with contextlib.chdir(folder):
        config = load_config(folder / "config.yaml")
        for video in (video for name in datasets for video in list_videos(config.datasets[name])):
            video.path.parent.mkdir(parents=True, exist_ok=True)
            video.path.touch()


class Workflow:
    """Runs Snakemake on a configuration in a folder of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.snakefile = REPOSITORY / "Snakefile"

    def configure(self, document: Mapping[str, Any]) -> None:
        (self.folder / "config.yaml").write_text(yaml.safe_dump(dict(document)))

    def command(self, *arguments: str) -> list[str]:
        program = [str(warm.folder() / "snakemake")]
        if OTHER_SNAKEMAKE:
            program = [
                "env",
                f"PYTHONPATH={OTHER_SNAKEMAKE}",
                "COCON_PRELOAD=1",
                sys.executable,
                "-m",
                "snakemake",
            ]
        base = [*program, "--snakefile", str(self.snakefile), "--directory", str(self.folder)]
        return [*base, "--cores", "2", "--nocolor", *arguments]

    def run(self, *arguments: str) -> str:
        """Standard output and error of a run that must succeed."""
        return self.fail(*arguments, status=0)

    def fail(self, *arguments: str, status: int = 1) -> str:
        """Standard output and error of a run that must end with ``status``."""
        command = self.command(*arguments)
        result = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=900)
        output = result.stdout + result.stderr
        assert result.returncode == status, output[-6000:]
        return output

    def run_without_privilege(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Run Snakemake so that it cannot write to read-only files, even if the tests run as root."""
        command = self.command(*arguments)
        if os.geteuid() == 0:  # root may write any file, and so would the server that forks our programs
            if not shutil.which("setpriv"):
                pytest.skip("it takes setpriv to give up the right of root to write every file")
            unprivileged = ["setpriv", "--bounding-set", "-dac_override"]
            command = [*unprivileged, sys.executable, "-m", "snakemake", *command[1:]]
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=900)

    def plan(self, *arguments: str) -> dict[str, int]:
        """Number of jobs by rule in a dry run."""
        output = self.shown(*arguments)  # without the commands, `cocon run` counts only stages
        return {} if "Nothing to be done" in output else jobs_in(output)

    def shown(self, *arguments: str) -> str:
        """The output of a dry run, with the shell commands."""
        return self.run("--dry-run", "--printshellcmds", *arguments)

    def lose(self, file: Path) -> None:
        """Remove a result and Snakemake's record of it."""
        name = base64.b64encode(bytes(file.relative_to(self.folder))).decode()
        (self.folder / ".snakemake" / "metadata" / name).unlink(missing_ok=True)
        shutil.rmtree(file) if file.is_dir() else file.unlink()

    def finish(self, *targets: str) -> None:
        """Make the project look finished to Snakemake: every file is there, with the records of its job."""
        rows = [line.split("\t") for line in self.run("--summary", *targets).splitlines() if "\t" in line]
        for name, *_ in rows[1:]:
            path = self.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if path.suffix:
                path.touch()
            else:
                path.mkdir(exist_ok=True)
        self.run("--touch", "--forceall", *targets)


def runs(output: str, command: str, *options: str) -> bool:
    """Whether a plan with its shell commands has one that begins like this and has these options."""
    found = " ".join(output.split()).split(command)[1:]
    return any(all(option in text.split(" > ")[0] for option in options) for text in found)


def started_jobs(folder: Path = Path()) -> str:
    """A line for each job of the last run in a folder, such as "Job 3: Listing ...", from Snakemake's log."""
    log = max((folder / ".snakemake/log").glob("*.log"))
    return "".join(re.findall(r"^Job \d+: .*\n", log.read_text(), re.M))


def jobs_in(output: str) -> dict[str, int]:
    """The table 'Job stats' of Snakemake's output, without the pass that works ahead of the extractions."""
    table = output[output.rindex("Job stats:") :]
    found = {name: int(count) for name, count in re.findall(r"^([\w.-]+) +(\d+)$", table, re.M)}
    found.pop("total")
    if found.pop("extract_in_one_pass", 0):
        assert found.keys() & {"extract", "extract_persons"}
    return found


@pytest.fixture
def workflow(tmp_path: Path) -> Workflow:
    return Workflow(tmp_path)


@pytest.fixture
def two_videos(workflow: Workflow) -> Workflow:
    """A workflow in which `mine` has one video to train on and one to test."""
    write_table(workflow.folder, ["a,x,train", "b,x,test"])
    return workflow
