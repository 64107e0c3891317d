"""CPU time of whole commands, over that of another clone of CoCon, such as the last release.

    git worktree add ../former COMMIT
    python -m benchmarks.against_clone ../former clips --videos VIDEOS
    python -m benchmarks.against_clone ../former demo
    python -m benchmarks.against_clone ../former plan

clips  `cocon run` with its defaults on --clips of VIDEOS, which has a folder per class; then with five more.
       Run `cocon download` for the default models first, or one side pays for their conversion.
demo   `make demo` without the installation, and with no compiled kernels.
plan   the first `cocon run -n` on --clips tiny clips, and on ten times as many.

Both clones run at the same time in this environment, each on half of the cores, so that a change of the
machine's speed meets both. This needs Linux. The last line is one JSON object.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from cocon.files import videos_below
from tests.video_files import write

REPOSITORY = Path(__file__).resolve().parent.parent
RUN = (sys.executable, "-m", "cocon", "run", "videos")
CLASSES = 10
ADDED = 5

Figures = dict[str, dict[str, float]]


def cpu_seconds_of_children() -> float:
    """Return the CPU time of all child processes that have been waited for, and of theirs."""
    times = os.times()
    return times.children_user + times.children_system


def copy_clips(clips: Sequence[Path], source: Path, target: Path) -> None:
    for clip in clips:
        (target / clip).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source / clip, target / clip)


@dataclass(frozen=True)
class Side:
    """The ``code`` of one clone, which runs in a ``folder`` of its own on some ``cores``."""

    code: Path
    folder: Path
    cores: Sequence[int]

    def start(self, command: Sequence[str], project: str) -> subprocess.Popen[bytes]:
        """Start a command in the folder of a project; its output goes to ``output.log`` there."""
        folder = self.folder / project
        folder.mkdir(parents=True, exist_ok=True)
        environment = os.environ | {"PYTHONPATH": str(self.code), "NUMBA_CACHE_DIR": str(folder / ".numba")}
        environment.pop("PYTHONDONTWRITEBYTECODE", None)
        pinned = ["taskset", "--cpu-list", ",".join(map(str, self.cores))]
        words = [word.replace("{code}", str(self.code)) for word in command]
        with (folder / "output.log").open("a") as log:
            return subprocess.Popen([*pinned, *words], cwd=folder, env=environment, stdout=log, stderr=log)


def side_by_side(sides: Sequence[Side], command: Sequence[str], project: str) -> dict[str, float]:
    """Run a command with this clone and the other, and return the CPU seconds of all their processes."""
    processes = [side.start(command, project) for side in sides]
    seconds = []
    for process in processes:
        before = cpu_seconds_of_children()
        process.wait()
        seconds.append(cpu_seconds_of_children() - before)
    for side, process in zip(sides, processes, strict=True):
        if process.returncode:
            raise SystemExit((side.folder / project / "output.log").read_text()[-3000:])
    this, other = seconds
    return {"this": round(this, 1), "other": round(other, 1), "ratio": round(this / other, 2)}


def time_clips(sides: Sequence[Side], videos: Path, count: int) -> Figures:
    """Time a first run on evenly chosen clips, and the next one after five more."""
    all_clips = [path.relative_to(videos) for path in videos_below(videos)]
    total = min(count + ADDED, len(all_clips))
    clips = [all_clips[number * len(all_clips) // total] for number in range(total)]
    later = clips[:: total // ADDED][:ADDED]
    first = [clip for clip in clips if clip not in later]
    figures = {}
    for name, added in {"first run": first, "five more clips": later}.items():
        for side in sides:
            copy_clips(added, videos, side.folder / "clips/videos")
        figures[name] = side_by_side(sides, RUN, "clips")
    return figures


def time_demo(sides: Sequence[Side]) -> Figures:
    """Time each clone's ``make demo``, with the programs of this environment."""
    programs = Path(sys.executable).parent
    command = ["make", "--file", "{code}/Makefile", "--assume-old", ".venv/run", f"BIN={programs}", "demo"]
    return {"demo": side_by_side(sides, command, "demo")}


def write_tiny_clips(videos: Path, count: int) -> None:
    """Write clips of eight frames into a folder per class; each pans over other patches of colour."""
    generator = np.random.default_rng(0)
    for number in range(count):
        path = videos / f"class_{number % CLASSES}" / f"clip_{number:05}.mp4"
        path.parent.mkdir(parents=True, exist_ok=True)
        scene = cv2.resize(generator.integers(0, 256, (3, 4, 3), np.uint8), (64, 48))
        write(path, [np.roll(scene, shift, axis=1) for shift in range(8)], "mpeg4")


def time_plans(sides: Sequence[Side], count: int) -> Figures:
    """Time the first plan of so many clips and of ten times as many, and give each clone's growth."""
    figures = {}
    for clips in (count, 10 * count):
        project = f"plan_{clips}"
        ours, theirs = (side.folder / project / "videos" for side in sides)
        write_tiny_clips(ours, clips)
        shutil.copytree(ours, theirs)
        figures[f"plan of {clips} clips"] = side_by_side(sides, [*RUN, "-n"], project)
    few, many = figures.values()
    return figures | {"growth": {side: round(many[side] / few[side], 1) for side in ("this", "other")}}


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clone", type=Path, help="the folder of the other clone")
    parser.add_argument("case", choices=("clips", "demo", "plan"))
    parser.add_argument("--videos", type=Path, help="a folder with a folder of video files per class")
    parser.add_argument("--clips", type=int, help="default: 250, and 1000 for a plan")
    parser.add_argument("--keep", type=Path, help="a new folder for the projects; default: a temporary one")
    args = parser.parse_args(arguments)
    if args.case == "clips" and not args.videos:
        parser.error("the case clips needs --videos")
    if not (args.clone / "cocon/__init__.py").is_file():
        parser.error(f"{args.clone} is no clone of CoCon")
    cores = sorted(os.sched_getaffinity(0))
    half = max(1, len(cores) // 2)
    with tempfile.TemporaryDirectory() as temporary:
        folder = (args.keep or Path(temporary)).resolve()
        this = Side(REPOSITORY, folder / "this", cores[:half])
        other = Side(args.clone.resolve(), folder / "other", cores[-half:])
        if args.case == "clips":
            figures = time_clips([this, other], args.videos, args.clips or 250)
        elif args.case == "demo":
            figures = time_demo([this, other])
        else:
            figures = time_plans([this, other], args.clips or 1000)
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
