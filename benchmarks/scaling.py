"""How the time and the memory of each rule grow with the number of clips.

    python -m benchmarks.scaling [--clips 1000 10000] [--classes 20] [--width 17000] [--keep FOLDER]
    python -m benchmarks.scaling --stored 100000 [--jobs model audit]

For each number, this writes tiny clips into class folders, and runs all of `cocon run` on one core. The
encoders are tiny too, but their features together are as wide as those of the default model, so that the
later stages have their real size. "Asked" is the memory that a rule declares, which must exceed its peak.

With --stored, it runs a small project, gives it the shards and the random features of that many clips, and
repeats each job that reads or writes features. A job is named like its log. The last line is one JSON object.
"""

import argparse
import ast
import csv
import json
import os
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

import cv2
import numpy as np
import yaml

from benchmarks.enlarged_project import enlarge
from cocon.text.terminal import aligned

RUN = "run videos --subjects other --published-models none --cores 1 --configfile tiny.yaml"
VIEWS = ("rgb", "flow", "mask")
#: With temporal pooling, a view has this many numbers for each feature of its encoder.
POOLED = 5
SIDE = 32
FRAMES = 4
RESULTS = Path("results/videos")
#: The project that is enlarged has so many clips in each class.
CLIPS_PER_CLASS = 5
#: The rules that are repeated, in this order. The last one replaces the features that the others read.
RULES_WITH_FEATURES = ("model", "audit", "evaluate_features", "ensemble", "summary", "page", "features")
MB_PER_MIB = 2**20 / 1e6


@dataclass
class Cost:
    """The CPU seconds of all jobs of a rule, and the largest memory that one has used and has asked for."""

    seconds: float = 0.0
    peak_mb: float = 0.0
    asked_mb: int = 0


def write_clips(folder: Path, clips: int, classes: int) -> None:
    """Write drifting patterns, each a mixture of its class's pattern and one of its own."""
    generator = np.random.default_rng(0)
    of_classes = generator.uniform(0, 255, (classes, 6, 6, 3))
    for number in range(clips):
        label = number % classes
        tint = generator.uniform(0, 255, 3)
        mixture = 0.25 * of_classes[label] + 0.45 * generator.uniform(0, 255, (6, 6, 3)) + 0.3 * tint
        pattern = cv2.resize(mixture.astype(np.uint8), (SIDE, SIDE))
        path = folder / f"class{label}" / f"clip{number}.mp4"
        path.parent.mkdir(parents=True, exist_ok=True)
        writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"mp4v"), 10, (SIDE, SIDE))
        for frame in range(FRAMES):
            writer.write(np.roll(pattern, 2 * frame, label % 2))
        writer.release()


def write_settings(path: Path, width: int) -> None:
    """Write settings with tiny frames and encoders, whose features have about this width together."""
    extraction = {view: {"short_side": SIDE} for view in VIEWS}
    extraction["flow"]["compute_short_side"] = SIDE
    two_steps = {"steps": 2, "min_epochs": 0}
    recipe = {
        "extraction": extraction,
        "clip": {
            "blocks": 4,
            "frames_per_block": 1,
            "predicted_blocks": 1,
            "crop": dict.fromkeys(VIEWS, SIDE),
        },
        "network": {
            "views": {view: {"encoder": "convnet", "width": 4} for view in VIEWS},
            "features": width // (POOLED * len(VIEWS)),
        },
        "pretraining": {"warmup_steps": 1, "stage1": two_steps, "stage2": two_steps},
        "evaluation": {"pretrainings": ["cmc_sync"]},
    }
    path.write_text(yaml.safe_dump({"device": "cpu", "recipes": {"small": recipe}}))


def cost_of_command(project: Path, arguments: Sequence[str]) -> Cost:
    """Call ``cocon``, and return the CPU time of all its processes and the memory of the largest."""
    command = [sys.executable, "-m", "cocon", *arguments]
    log = project / "run.log"
    # Snakemake only samples its jobs, whereas the fork server knows their exact usage.
    environment = os.environ | {"COCON_PRELOAD": "1", "CUDA_VISIBLE_DEVICES": ""}
    with log.open("a") as output:
        process = subprocess.Popen(command, cwd=project, env=environment, stdout=output, stderr=output)
        _, process.returncode, usage = os.wait4(process.pid, 0)
    if process.returncode:
        raise SystemExit(log.read_text()[-3000:])
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024 * MB_PER_MIB)


def costs_of_rules(results: Path) -> dict[str, Cost]:
    """Add up Snakemake's extended benchmark files by rule."""
    costs: dict[str, Cost] = defaultdict(Cost)
    for file in sorted((results / "benchmarks").rglob("*.tsv"), key=os.path.getmtime):
        (row,) = csv.DictReader(file.read_text().splitlines(), delimiter="\t")
        if row["max_rss"] in ("NA", "-"):  # it has ended before the first sample
            continue
        cost = costs[row["rule_name"]]
        cost.seconds += float(row["cpu_time"])
        cost.peak_mb = max(cost.peak_mb, float(row["max_rss"]) * MB_PER_MIB)
        cost.asked_mb = max(cost.asked_mb, ast.literal_eval(row["resources"])["mem_mb"])
    return costs


def measure(project: Path, clips: int, classes: int, width: int) -> dict[str, Cost]:
    """Make a project, and return the costs of its first dry run, of each rule, and of all together."""
    write_clips(project / "videos", clips, classes)
    write_settings(project / "tiny.yaml", width)
    dry_run = cost_of_command(project, [*RUN.split(), "--dry-run"])
    run = cost_of_command(project, [*RUN.split(), "--benchmark-extended"])
    rules = costs_of_rules(project / RESULTS)
    rest = Cost(run.seconds - sum(cost.seconds for cost in rules.values()))
    total = Cost(dry_run.seconds + run.seconds, max(dry_run.peak_mb, run.peak_mb))
    return {"first dry run": dry_run, **rules, "Snakemake and imports": rest, "all": total}


def jobs_with_features(project: Path) -> dict[str, list[str]]:
    """Return the arguments of ``cocon`` in each job of the ``RULES_WITH_FEATURES`` that a project has run."""
    files = [file for file in (project / ".snakemake/metadata").rglob("*") if file.is_file()]
    records = [json.loads(file.read_text()) for file in files]
    records = [record for record in records if record["rule"] in RULES_WITH_FEATURES]
    records.sort(key=lambda record: (RULES_WITH_FEATURES.index(record["rule"]), record["log"]))
    jobs = {}
    for record in records:
        name = Path(record["log"][0]).relative_to(RESULTS / "logs").with_suffix("")
        words = shlex.split(record["shellcmd"])
        words = words[: words.index(">")]
        if "--" in words:  # the lease of a GPU precedes the job's own command
            words = words[words.index("--") + 1 :]
        jobs[name.as_posix()] = words[1:]
    return jobs


def measure_stored(
    project: Path, clips: int, classes: int, width: int, patterns: Sequence[str]
) -> dict[str, Cost]:
    """Make a project with stored features, and return the cost of each job whose name has a pattern in it."""
    write_clips(project / "videos", min(clips, CLIPS_PER_CLASS * classes), classes)
    write_settings(project / "tiny.yaml", width)
    cost_of_command(project, RUN.split())
    enlarge(project / RESULTS, clips)
    costs = {}
    for name, arguments in jobs_with_features(project).items():
        if any(pattern in name for pattern in patterns):
            cost = costs[name] = cost_of_command(project, arguments)
            print(f"{name}: {cost.seconds:,.1f} CPU s, {cost.peak_mb:,.0f} MB", flush=True)
    return costs


def table(costs: Mapping[int, Mapping[str, Cost]]) -> str:
    """Format the costs at two numbers of clips."""
    few, many = costs
    rows = [["rule", f"CPU s, {few:,}", f"{many:,}", "ratio", f"MB, {few:,}", f"{many:,}", "asked"]]
    for rule, large in costs[many].items():
        small = costs[few].get(rule, Cost())
        if small.seconds <= 0:
            continue
        times = (small.seconds, large.seconds, large.seconds / small.seconds)
        sizes = (small.peak_mb, large.peak_mb, large.asked_mb)
        rows.append([rule, *(f"{time:.1f}" for time in times), *(f"{mb:,.0f}" if mb else "" for mb in sizes)])
    return aligned(rows)


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    sizes = parser.add_mutually_exclusive_group()
    sizes.add_argument("--clips", type=int, nargs=2, default=[1000, 10_000], help="the two sizes")
    sizes.add_argument("--stored", type=int, metavar="CLIPS", help="one size, without extracting that many")
    parser.add_argument("--jobs", nargs="+", default=[""], help="with --stored: parts of the jobs' names")
    parser.add_argument("--classes", type=int, default=20, help="the number of classes")
    parser.add_argument("--width", type=int, default=17000, help="the features of all views together")
    parser.add_argument("--keep", type=Path, help="a new folder for the projects; default: a temporary one")
    args = parser.parse_args(arguments)
    with tempfile.TemporaryDirectory() as temporary:
        folder = args.keep or Path(temporary)
        if args.stored:
            jobs = measure_stored(folder / str(args.stored), args.stored, args.classes, args.width, args.jobs)
            print(json.dumps({"costs": {args.stored: jobs}}, default=asdict))
            return
        costs = {clips: measure(folder / str(clips), clips, args.classes, args.width) for clips in args.clips}
    print(table(costs))
    few, many = (by_rule["all"].seconds for by_rule in costs.values())
    print(json.dumps({"ratio": round(many / few, 2), "costs": costs}, default=asdict))


if __name__ == "__main__":
    main()
