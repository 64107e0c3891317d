"""What crops by the mask of motion add to whole frames, on short clips of a small rendered animal.

    python -m benchmarks.subject [--workdir DIR] [options of cocon run]

Every clip has its own floor and shows one of four behaviours, or none. A third of the clips are for training;
the others are tested in three folds. What the working folder has is not computed again. The last line is one
JSON object: per cent of the linear probe, by framing and view.
"""

import argparse
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml

from benchmarks.arena import Arena, Event
from cocon.config import PROGRAM, merged
from cocon.config.load import load_config
from cocon.config.schema import FolderDataset
from cocon.datasets.registry import list_videos
from cocon.evaluation.summary import means_over_splits, read_summary
from cocon.files import write_csv
from cocon.workflow.setup.recipe_choice import without_persons

_SECONDS = 3
_EVENTS = {
    "none": [],
    "groom": [Event(0.8, _SECONDS, "groom")],
    "rear": [Event(0.8, _SECONDS, "rear")],
    "jump": [Event(1.2, 1.9, "jump")],
    "shake": [Event(1.5, 1.5, "shake")],
}
#: a seventh of the recipe's steps
_SHORT = {
    "pretraining": {"stage1": {"steps": 15}, "stage2": {"steps": 50, "min_epochs": 0}, "warmup_steps": 8},
    "evaluation": {"pretrainings": ["cmc_sync"], "protocols": ["linear"]},
}


def clips(folder: Path, per_class: int) -> dict[str, Any]:
    """Render the clips that are missing; returns the section of their data set."""
    rows = []
    for seed, (label, events) in enumerate([*_EVENTS.items()] * per_class):
        video = f"{label}_{seed}.mp4"
        if not (folder / video).exists():
            Arena(_SECONDS, seed, only=events).write(folder / video)
        number_in_class = seed // len(_EVENTS)
        split = "train" if number_in_class % 3 == 0 else ""
        rows.append({"video": video, "label": label, "split": split})
    write_csv(folder / "table.csv", rows, list(rows[0]))
    paths = {"videos": str(folder), "table": str(folder / "table.csv")}
    return {
        "kind": "folder",
        "recipe": "small",
        "shards": 1,
        "folds": 3,
        "pretrain_split": "common",
        **paths,
    }


def settings(section: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the settings for each framing; its data set is named after the framing."""
    config = load_config(PROGRAM / "config.yaml")
    videos = list_videos(FolderDataset(**section))
    changes = {
        "whole": {"datasets": {"whole": {"views": ["rgb", "flow"]}}},
        "mask": without_persons(config, "mask", "small", videos)[1],
    }
    return {
        name: merged({"datasets": {name: section}, "recipes": {"small": _SHORT}}, change)
        for name, change in changes.items()
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--workdir", type=Path, default=Path("results/subject"), help="where the project is")
    parser.add_argument("--per-class", type=int, default=21, help="clips of each class (default: 21)")
    args, run_options = parser.parse_known_args()
    figures = {}
    for name, document in settings(clips(args.workdir.absolute() / "clips", args.per_class)).items():
        (args.workdir / f"{name}.yaml").write_text(yaml.safe_dump(document))
        command = [sys.executable, "-m", "cocon", "run", f"eval_{name}", *run_options]
        subprocess.run(command, cwd=args.workdir, stdout=sys.stderr, check=True)
        means = means_over_splits(read_summary(args.workdir / "results" / name / "summary.json").results)
        figures[name] = {mean["view"]: round(100 * mean["top1"], 1) for mean in means}
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
