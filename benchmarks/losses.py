"""Compares pretrainings on folds of the training groups, by the rule that chooses the default loss.

    python -m benchmarks.losses RESULTS [RESULTS ...] [--default cmc_sync] [--draws 24]

RESULTS is ``results/<name>`` of a project after an ablation with several seeds. Every pretraining that has
features there is compared, also those of a sweep. The encoders of all views are evaluated together on four
folds, and no test clip is used. Pretraining has seen the clips of all folds, without their labels.

The rule: a pretraining's score is the mean of its linear probe, its retrieval and its accuracy with two
labels per class, over all sets. It replaces the default if it is ahead by more than twice the standard error
over the seeds, and on no set behind by as much. The last line is one JSON object.

Last run, on JHMDB, Hockey Fights and UT-Interaction: cmc_sync tied with cmc.
"""

import argparse
import json
import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np

from benchmarks.few_labels import fold
from benchmarks.rare_classes import two_labels
from cocon.config.schema import Linear, Retrieval
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import read_manifest, splits_of
from cocon.evaluation.fusion import fuse_weighted
from cocon.evaluation.metrics import Task
from cocon.features.clips.table import Features, read_features
from cocon.registry.pretrainings import PRESETS
from cocon.registry.views import ENSEMBLE, view_named
from cocon.text.terminal import aligned

FOLDS = 4
MEASURES = ("linear probe", "retrieval", "two labels")


def folders_of_features(results: Path) -> dict[str, list[Path]]:
    """Return the folder of each seed's features, by pretraining and swept values."""
    folders = defaultdict(list)
    for variant in (results, *sorted(results.parent.glob(f"{results.name}+*"))):
        swept = variant.name.partition("+")[2].rpartition("_")[0]
        for run in (variant, *sorted(variant.glob("seed*"))):
            for folder in sorted(run.glob("features/*")):
                if folder.name in PRESETS:
                    folders[f"{folder.name} {swept}".strip()].append(folder)
    return folders


def accuracies(
    features: Mapping[str, Features], folds: Sequence[Split], groups: Mapping[str, str], draws: int
) -> list[float]:
    """Return the :data:`MEASURES` of one seed's encoders, in per cent."""

    def accuracy(split: Split, settings: Linear | Retrieval, unlabelled: Sequence[str] = ()) -> float:
        task = Task("", "", ENSEMBLE, "", "", 0)
        scores, _ = fuse_weighted(task, split, groups, features, settings, unlabelled)
        return 100 * float(scores.hits().mean())

    probes = [accuracy(split, Linear()) for split in folds]
    retrievals = [accuracy(split, Retrieval(standardise=True)) for split in folds]
    with_two_labels = []
    for seed in range(draws):
        split = folds[seed % FOLDS]
        draw = two_labels(split, seed)
        few = Split(split.name, split.classes, draw.train, draw.test)
        with_two_labels.append(accuracy(few, Linear(), draw.unlabelled))
    return [float(np.mean(values)) for values in (probes, retrievals, with_two_labels)]


def measure(results: Path, draws: int) -> dict[str, np.ndarray]:
    """Return the accuracies of each pretraining of a project, (seeds, measures)."""
    videos = read_manifest(results / "manifest.csv")
    groups = {video.id: video.group for video in videos}
    split = splits_of(videos)[0]
    folds = [labelled_split(fold(videos, split, number), split) for number in range(FOLDS)]
    by_pretraining = {}
    for pretraining, folders in folders_of_features(results).items():
        rows = []
        for folder in folders:
            files = [file for file in sorted(folder.glob("[!.]*.h5")) if view_named(file.stem).is_encoded]
            rows.append(accuracies({file.stem: read_features(file) for file in files}, folds, groups, draws))
        by_pretraining[pretraining] = np.array(rows)
    return by_pretraining


def mean_and_error(gains_S: np.ndarray) -> tuple[float, float]:
    """Return the mean of the seeds' gains, and its standard error."""
    return float(gains_S.mean()), float(gains_S.std(ddof=1) / len(gains_S) ** 0.5)


def replaces_default(gains_DS: np.ndarray) -> bool:
    """Apply the rule to a pretraining's gains in score, by set and seed."""
    gain, error = mean_and_error(gains_DS.mean(0))
    is_behind = any(of_set < -2 * its_error for of_set, its_error in map(mean_and_error, gains_DS))
    return gain > 2 * error and not is_behind


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, nargs="+", help="results/<name> of each set")
    parser.add_argument("--default", default="cmc_sync", help="the pretraining that a tie keeps")
    parser.add_argument("--draws", type=int, default=24, help="draws of two labels per class")
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)  # a fold may lack a class

    rows = [["set", "pretraining", *MEASURES, "gain in score", "by seed"]]
    gains = defaultdict(list)
    for results in args.results:
        by_pretraining = measure(results, args.draws)
        seeds = {len(accuracies_SM) for accuracies_SM in by_pretraining.values()}
        if args.default not in by_pretraining or len(seeds) > 1 or min(seeds) < 2:
            parser.error(f"{results} needs {args.default} and its rivals with the same seeds, at least two")
        for pretraining, accuracies_SM in by_pretraining.items():
            gains_S = (accuracies_SM - by_pretraining[args.default]).mean(1)
            gains[pretraining].append(gains_S)
            means = [f"{accuracy:.1f}" for accuracy in accuracies_SM.mean(0)]
            gain, error = mean_and_error(gains_S)
            rows.append(
                [str(results), pretraining, *means, f"{gain:+.1f} ± {error:.1f}", str(gains_S.round(2))]
            )
    print(aligned(rows, left=2))

    verdicts = {}
    for pretraining, by_set in gains.items():
        if pretraining != args.default and len(by_set) == len(args.results):
            gain, error = mean_and_error(np.mean(by_set, axis=0))
            wins = replaces_default(np.array(by_set))
            verdicts[pretraining] = {"gain": round(gain, 2), "error": round(error, 2), "wins": wins}
    print(json.dumps(verdicts))


if __name__ == "__main__":
    main()
