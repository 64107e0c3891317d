"""What an archive costs: one more recording, ten times as many, and jobs in the place of one command.

    python -m benchmarks.archive [--recordings 200 2000] [--seconds 60] [--model FOLDER] [--jobs OPTIONS]

It writes recordings of drifting patterns, and makes their timelines and summary with one thread. Unless a
model is given, it trains a tiny one of RGB, beside which the fixed costs weigh most. `--jobs` is compared
with the plain command on the first number of recordings, by the clock; give it one job at a time, as in
`--jobs="--workflow-profile ONE_JOB"` with a profile that has `jobs: 1`. The last line is one JSON object.

Last run, on an AMD EPYC: one more recording among 200 cost 1.2 % of the first run. Through SLURM, a job of
ten minutes added 5.7 %, and one of five minutes 10.5 %, since the run notices a job's end up to 30 s late.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import yaml

from cocon.text.terminal import aligned

FPS = 10
SIDE = 96
TWO_STEPS = {"steps": 2, "min_epochs": 0}
TINY_RECIPE = {
    "clip": {"framing": "whole"},
    "network": {"width": 4, "features": 16},
    "pretraining": {"warmup_steps": 1, "stage1": TWO_STEPS, "stage2": TWO_STEPS},
    "evaluation": {"pretrainings": ["cpc"], "protocols": ["linear"]},
}


class Usage(NamedTuple):
    """The seconds of a command by the clock and on this machine's CPU, and the MB of its largest process."""

    seconds: float
    cpu_seconds: float
    peak_mb: float


def write_recording(path: Path, number: int, seconds: float, bout_seconds: float = 10) -> None:
    """Write a pattern of its own that drifts down and to the right in turns; an odd number begins right."""
    pattern = np.random.default_rng(number).integers(0, 255, (6, 6, 3), np.uint8)
    picture = cv2.resize(pattern, (SIDE, SIDE))
    path.parent.mkdir(parents=True, exist_ok=True)
    writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"mp4v"), FPS, (SIDE, SIDE))
    for frame in range(round(seconds * FPS)):
        writer.write(picture)
        picture = np.roll(picture, 2, axis=int(number + frame / FPS // bout_seconds) % 2)
    writer.release()


def usage_of(folder: Path, *arguments: str) -> Usage:
    """Run ``cocon`` in a folder; exits if it fails."""
    log = folder / "command.log"
    began = time.perf_counter()
    with log.open("w") as output:
        command = [sys.executable, "-m", "cocon", *arguments]
        process = subprocess.Popen(command, cwd=folder, stdout=output, stderr=output)
        _, process.returncode, usage = os.wait4(process.pid, 0)
    if process.returncode:
        raise SystemExit(log.read_text()[-3000:])
    return Usage(time.perf_counter() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6)


def tiny_model(folder: Path) -> Path:
    """Train a model that tells the two directions apart, and return its folder."""
    for number in range(12):
        write_recording(folder / "videos" / ("down", "right")[number % 2] / f"{number}.mp4", number, 2.4)
    settings = {"device": "cpu", "views": ["rgb"], "recipes": {"small": TINY_RECIPE}}
    (folder / "tiny.yaml").write_text(yaml.safe_dump(settings))
    options = "--configfile tiny.yaml --cores 1 --subjects other --published-models none"
    usage_of(folder, "run", "videos/", *options.split())
    return folder / "results" / "videos" / "model"


def measure(folder: Path, model: Path, counts: Sequence[int], seconds: float, jobs: str) -> dict[str, Usage]:
    """Return the usage of each command, by its title."""

    def predict(name: str, options: str = "") -> Usage:
        outputs = f"--timeline --output {name}.csv --summary {name}_bouts.csv --device cpu --threads 1"
        return usage_of(
            folder, "predict", "archive", "--model", str(model), *outputs.split(), *options.split()
        )

    def add_recordings(numbers: range) -> None:
        for number in numbers:
            write_recording(folder / "archive" / f"day{number:05}.mp4", number, seconds)

    add_recordings(range(counts[0]))
    usages = {"first": predict("first")}
    if jobs:
        usages["jobs"] = predict("jobs", jobs)
        if (folder / "jobs_bouts.csv").read_bytes() != (folder / "first_bouts.csv").read_bytes():
            raise SystemExit("the jobs have given another table")
    add_recordings(range(counts[0], counts[0] + 1))
    usages["one more"] = predict("first")
    if len(counts) > 1:
        add_recordings(range(counts[0] + 1, counts[-1]))
        usages["larger"] = predict("larger")
    return usages


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--recordings", type=int, nargs="+", default=[200, 2000], help="one or two numbers")
    parser.add_argument("--seconds", type=float, default=60, help="the duration of a recording")
    parser.add_argument("--model", type=Path, help="a model of videos")
    parser.add_argument("--jobs", default="--cores 1", help="options that ask for jobs; empty for none")
    args = parser.parse_args(arguments)
    # The nodes of a cluster see the working folder, but not always /tmp.
    with tempfile.TemporaryDirectory(prefix="archive-", dir=Path.cwd()) as name:
        folder = Path(name)
        model = args.model.absolute() if args.model else tiny_model(folder)
        usages = measure(folder, model, args.recordings, args.seconds, args.jobs)
    rows = [[title, *(f"{value:.1f}" for value in usage)] for title, usage in usages.items()]
    print(aligned([["", "s", "CPU s", "peak MB"], *rows]))
    first = usages["first"]
    ratios = {"one_more": usages["one more"].cpu_seconds / first.cpu_seconds}
    if "jobs" in usages:
        ratios["jobs"] = usages["jobs"].seconds / first.seconds
    if "larger" in usages:
        ratios["larger_time"] = usages["larger"].cpu_seconds / first.cpu_seconds
        ratios["larger_memory"] = usages["larger"].peak_mb / first.peak_mb
    print(json.dumps({"ratio": {name: round(ratio, 3) for name, ratio in ratios.items()}}))


if __name__ == "__main__":
    main()
