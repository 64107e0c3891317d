"""Does the recipe ``small`` lose accuracy by storing 10 frames a second, as JPEG, in place of all, as dct?

    python -m benchmarks.frame_rate [--seeds 2] [DATASET ...]

Runs the workflow up to the features with both, on the data sets of config/validation.yaml, and compares the
ensembles on the same videos. In brackets: the 95 % interval of the difference, over groups of videos.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
from pathlib import Path
from statistics import mean

from cocon.config.config_files import PROGRAM
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.datasets.manifest import read_manifest
from cocon.datasets.splits import evaluated_splits
from cocon.evaluation.chosen_views import best_views
from cocon.evaluation.ensemble import fuse_features
from cocon.evaluation.features import read_features
from cocon.evaluation.metrics import Task
from cocon.evaluation.paired import Hits, compare, hits_of
from cocon.evaluation.run import groups_in
from cocon.evaluation.splits import labelled_split
from cocon.files import write_json
from cocon.workflow.paths import Paths

SETS = PROGRAM / "config" / "validation.yaml"
RECIPES = {
    "ten": {"extraction": {"fps": 10, "rgb": {"codec": "jpeg"}}, "clip": {"stride": 1}},
    "all": {"extraction": {"fps": 0, "rgb": {"codec": "dct"}}, "clip": {"stride": 3}},
}


def features(config: Config, dataset: str, seed: int) -> dict[str, str]:
    """The files of features by view."""
    paths = Paths(config)
    return {view: paths.features(dataset, paths.run_of(seed), "cmc", view) for view in config.views}


def computed(results: Path, recipe: dict[str, object], datasets: list[str], seeds: int) -> Config:
    """Run the workflow as far as it has not run; returns its configuration."""
    own = results / "settings.json"
    write_json(own, {"results": str(results), "recipes": {"small": recipe, "demo": recipe}})
    config = load_config(PROGRAM / "config.yaml", SETS, own)
    targets = [Paths(config).manifest(name) for name in datasets]
    targets += [
        f for name in datasets for seed in range(seeds) for f in features(config, name, seed).values()
    ]
    subprocess.run([sys.executable, "-m", "cocon", "run", *targets, "--configfile", SETS, own], check=True)
    return config


def hits(config: Config, dataset: str, protocol: str, seeds: int) -> Hits:
    """Which videos the ensemble is right about; in this process, as the workflow would need hundreds."""
    manifest, evaluation = Path(Paths(config).manifest(dataset)), config.recipe_of(dataset).evaluation
    videos, section, found = read_manifest(manifest), evaluation.section(protocol), {}
    for seed in range(seeds):
        tables = {view: read_features(Path(file)) for view, file in features(config, dataset, seed).items()}
        for name in evaluated_splits(config.datasets[dataset], videos):
            task, split = Task(dataset, "", "ensemble", protocol, name, seed), labelled_split(videos, name)
            views = best_views(
                protocol, task, split, groups_in(manifest), tables, evaluation.ensemble, section
            )
            chosen = {view: tables[view] for view in views}
            scores = fuse_features(protocol, task, split, chosen, evaluation.ensemble, section)
            found[seed, name] = scores.ids, scores.hits()
    return hits_of(found)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("datasets", nargs="*", default=["people", "ut", "hockey"])
    parser.add_argument("--seeds", type=int, default=2)
    parser.add_argument("--results", type=Path, default=Path("results/frame_rate"))
    args = parser.parse_args()
    configs = [computed(args.results / name, own, args.datasets, args.seeds) for name, own in RECIPES.items()]
    differences = {}
    for dataset in args.datasets:
        groups = groups_in(Path(Paths(configs[0]).manifest(dataset)))
        for protocol in ("linear", "retrieval"):
            both = [hits(config, dataset, protocol, args.seeds) for config in configs]
            ten, every = (mean(mean(x.mean() for x in split.values()) for split in h.values()) for h in both)
            gain = compare("all", *both, groups, seed=0)
            print(f"{dataset:8} {protocol:10} ten {ten:.1%}  all {every:.1%}  ", end="")
            print(f"{gain.difference:+.1%} [{gain.low:+.1%}, {gain.high:+.1%}]", flush=True)
            differences[f"{dataset} {protocol}"] = round(gain.difference, 4)
    print(json.dumps(differences))


if __name__ == "__main__":
    main()
