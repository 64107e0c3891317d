"""Does the recipe ``small`` lose accuracy by storing 10 frames a second in place of all?

    python -m benchmarks.frame_rate [--seeds 2] [DATASET ...]

Runs the workflow up to the features with both, on the data sets of config/validation.yaml, and compares the
ensembles on the same videos. In brackets: the 95 % interval of the difference, over groups of videos.
"""

import argparse
import subprocess
import sys
from pathlib import Path

from benchmarks.recipes import PLAIN, SETS, print_rows
from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.evaluation.features import read_features
from cocon.files import write_json
from cocon.workflow.project import Paths

RECIPES = {
    "ten": {"extraction": {"fps": 10}, "clip": {"stride": 1}},
    "all": {"extraction": {"fps": 0}, "clip": {"stride": 3}},
}


def features(config: Config, dataset: str, seed: int) -> dict[str, str]:
    """The files of features by view."""
    paths = Paths(config)
    return {view: paths.features(dataset, paths.run_of(seed), "cmc", view) for view in config.views}


def computed(results: Path, recipe: dict[str, object], datasets: list[str], seeds: int) -> Config:
    """Run the workflow as far as it has not run; returns its configuration."""
    recipe = recipe | {"pretraining": PLAIN}
    own = results / "settings.json"
    write_json(own, {"results": str(results), "recipes": {"small": recipe, "demo": recipe}})
    config = load_config(PROGRAM / "config.yaml", SETS, own)
    targets = [Paths(config).manifest(name) for name in datasets]
    targets += [
        f for name in datasets for seed in range(seeds) for f in features(config, name, seed).values()
    ]
    subprocess.run([sys.executable, "-m", "cocon", "run", *targets, "--configfile", SETS, own], check=True)
    return config


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("datasets", nargs="*", default=["people", "ut", "hockey"])
    parser.add_argument("--seeds", type=int, default=2)
    parser.add_argument("--results", type=Path, default=Path("results/frame_rate"))
    args = parser.parse_args()
    configs = {
        name: computed(args.results / name, own, args.datasets, args.seeds) for name, own in RECIPES.items()
    }
    for dataset in args.datasets:
        found = {
            name: [
                {
                    view: read_features(Path(file))
                    for view, file in features(configs[name], dataset, seed).items()
                }
                for seed in range(args.seeds)
            ]
            for name in ("all", "ten")
        }
        print_rows(configs["ten"], dataset, found)


if __name__ == "__main__":
    main()
