"""The accuracy of a new project's defaults on real sets, and what each kind of view adds.

    python -m benchmarks.accuracy SET [SET ...] [--workdir DIR] [options of cocon run]

A set is a folder with a ``table.csv`` (video, label, split, group) and its videos, there or in ``videos/``.
What the working folder has is not computed again. The last line is one JSON object.
"""

import argparse
import json
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import yaml

from cocon.evaluation.summary import means_over_splits, read_summary
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import ENSEMBLE, ENSEMBLE_LOCAL, ENSEMBLE_PUBLISHED, ENSEMBLE_TRAINED, SKELETON

#: title, whether the encoders are trained, and view
ROWS = (
    ("our encoders, untrained", False, ENSEMBLE),
    ("our encoders, trained without labels", True, ENSEMBLE_TRAINED),
    ("skeleton", True, SKELETON),
    ("both: all but pretrained models", True, ENSEMBLE_LOCAL),
    ("DINOv2", True, "dinov2"),
    ("X-CLIP", True, "xclip"),
    ("both pretrained models", True, ENSEMBLE_PUBLISHED),
    ("all views: `cocon run`", True, ENSEMBLE),
)


def data_set(folder: Path) -> dict[str, Any]:
    """Return the settings that ``cocon run`` gives a new project, with the table of the set."""
    videos = folder / "videos" if (folder / "videos").is_dir() else folder
    models = {"published_models": ["xclip", "dinov2"]}
    paths = {"videos": str(videos.absolute()), "table": str(folder.absolute() / "table.csv")}
    return {"kind": "folder", "recipe": "small", "shards": 8, **models, **paths}


def figures(summary: Path) -> dict[str, dict[str, float]]:
    """Return the top-1 accuracy in per cent by row title and protocol, averaged over the splits."""
    accuracies: dict[str, dict[str, float]] = {}
    for mean in means_over_splits(read_summary(summary).reported):
        for title, trained, view in ROWS:
            if (mean["pretraining"] != RANDOM, mean["view"]) == (trained, view):
                accuracies.setdefault(title, {})[mean["protocol"]] = round(100 * mean["top1"], 1)
    return accuracies


def table(by_set: dict[str, dict[str, dict[str, float]]]) -> str:
    """Format a Markdown table with a column per set and "linear probe / R@1" in each cell."""
    rows = [["linear probe / R@1", *by_set], ["---"] * (len(by_set) + 1)]
    for title, _, _ in ROWS:
        cells = [accuracies.get(title, {}) for accuracies in by_set.values()]
        if any(cells):
            rows.append([title, *(" / ".join(str(cell[key]) for key in sorted(cell)) for cell in cells)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("sets", nargs="+", type=Path, help="folders of sets")
    parser.add_argument("--workdir", type=Path, default=Path("results/accuracy"), help="where the project is")
    parser.add_argument("--configfile", nargs="+", type=Path, default=[], help="further settings, on top")
    args, run_options = parser.parse_known_args(arguments)
    datasets = {folder.resolve().name: data_set(folder) for folder in args.sets}
    args.workdir.mkdir(parents=True, exist_ok=True)
    (args.workdir / "sets.yaml").write_text(yaml.safe_dump({"datasets": datasets}))
    command = [sys.executable, "-m", "cocon", "run", *(f"eval_{name}" for name in datasets), *run_options]
    files = ["sets.yaml", *(file.absolute() for file in args.configfile)]
    subprocess.run([*command, "--configfile", *files], cwd=args.workdir, stdout=sys.stderr, check=True)
    by_set = {name: figures(args.workdir / "results" / name / "summary.json") for name in datasets}
    print(table(by_set))
    print(json.dumps(by_set))


if __name__ == "__main__":
    main()
