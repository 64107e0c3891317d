"""What heads on frozen features add to a project of clips: frozen, cmc and cmc_sync.

    python -m benchmarks.heads RESULTS [--seeds 3] [--without VIEW ...] [--alone VIEW ...] [--folds]

RESULTS is ``results/<name>`` of a project with all videos labelled. Figures are top-1 in per cent with two
labels per class (and self-training) and with all labels, and R@1. They are means over the seeds of the heads,
with their standard deviation. A view alone has learned its head with the others, but labels the unlabelled
videos by itself, unless it is "taught by all views" as the classifier of ``cocon predict --fast`` is. With
``--folds``, each seed is tested on another quarter of the training groups, and no test video is read. The
last line is one JSON object.
"""

import argparse
import json
import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

import numpy as np

from benchmarks.few_labels import balanced, fold
from cocon.classifiers.clips.fitted import Similarity
from cocon.classifiers.clips.scaling import Scaler, with_heads
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.config.schema.evaluation import NO_HEADS
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import Video, read_manifest, splits_of
from cocon.features.clips.table import Features, in_all, read_features

HEADS = {"frozen": NO_HEADS, "cmc": "cmc", "cmc_sync": "cmc_sync"}
FEW = 2


def accuracies(
    videos: Sequence[Video],
    split: Split,
    features: Mapping[str, Features],
    scalers: Mapping[str, Scaler],
    draws: int,
    views: Sequence[str],
) -> dict[str, float]:
    """Return the figures of a classifier that reads only ``views``. The scalers may have heads."""
    train = in_all(features, split.train)
    test = in_all(features, split.test)
    groups = {video.id: video.group for video in videos}
    x_train = {view: table.vectors(train) for view, table in features.items()}
    x_test = {view: table.vectors(test) for view, table in features.items()}
    true_N = np.array([split.test[video] for video in test])

    def training_set(labelled: Sequence[str], taught_by: Iterable[str] = views) -> TrainingSet:
        labels = {video: split.train[video] for video in labelled}
        unlabelled = [video for video in train if video not in labels]
        tables = {view: features[view] for view in taught_by}
        return TrainingSet(tables, labels, groups, unlabelled, scalers=scalers)

    def top1(training: TrainingSet) -> float:
        p_NC = training.classifier(len(split.classes), training.shares_of(views)).probabilities(x_test)
        return 100 * float(np.mean(p_NC.argmax(1) == true_N))

    with_few = defaultdict(list)
    for draw in range(draws):
        order = balanced(np.random.default_rng(draw).permutation(train).tolist(), videos)
        labelled = order[: FEW * len(split.classes)]
        with_few["two labels per class"].append(top1(training_set(labelled)))
        if len(views) < len(features):
            with_few["two labels, taught by all views"].append(top1(training_set(labelled, features)))
    with_all = training_set(train)
    similarity = Similarity({view: (share, scalers[view]) for view, share in with_all.shares.items()})
    nearest_N = (similarity.embed(x_test) @ similarity.embed(x_train).T).argmax(1)
    retrieved_N = np.array([split.train[train[row]] for row in nearest_N])
    return {
        **{title: float(np.mean(values)) for title, values in with_few.items()},
        "all labels": top1(with_all),
        "R@1": 100 * float(np.mean(retrieved_N == true_N)),
    }


def measure(
    listed: Sequence[Video],
    features: Mapping[str, Features],
    alone: Sequence[str],
    seeds: int,
    draws: int,
    folds: bool,
) -> dict[str, dict[str, list[float]]]:
    """Return the figure of each seed, by the table's row and column."""
    name = splits_of(listed)[0]
    ensembles = {"all views": list(features)} | {f"{view} alone": [view] for view in alone}
    figures: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for seed in range(seeds):
        videos = fold(listed, name, seed) if folds else listed
        split = labelled_split(videos, name)
        x = {view: table.vectors(in_all(features, split.train)) for view, table in features.items()}
        plain = {view: Scaler.fit(x_ND) for view, x_ND in x.items()}
        for column, heads in HEADS.items():
            if heads == NO_HEADS and seed and not folds:  # nothing is random
                continue
            scalers = with_heads(plain, x, heads, seed)
            for title, views in ensembles.items():
                for protocol, value in accuracies(videos, split, features, scalers, draws, views).items():
                    figures[f"{title}, {protocol}"][column].append(value)
    return figures


def cell(values: Sequence[float]) -> str:
    deviation = f" ± {np.std(values, ddof=1):.1f}" if len(values) > 1 else ""
    return f"{np.mean(values):.1f}{deviation}"


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a finished project")
    parser.add_argument("--pretraining", default="cmc_sync", help="of the encoders whose features are read")
    parser.add_argument("--seeds", type=int, default=3, help="trainings of the heads")
    parser.add_argument("--draws", type=int, default=10, help="draws of the few labels")
    parser.add_argument("--without", nargs="+", default=[], metavar="VIEW", help="views to leave out")
    parser.add_argument("--alone", nargs="+", default=[], metavar="VIEW", help="views that get rows")
    parser.add_argument("--folds", action="store_true", help="test on folds of the training videos")
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)  # silences the warnings about classes that a fold lacks
    files = sorted((args.results / "features" / args.pretraining).glob("[!.]*.h5"))
    features = {file.stem: read_features(file) for file in files if file.stem not in args.without}
    videos = read_manifest(args.results / "manifest.csv")
    figures = measure(videos, features, args.alone, args.seeds, args.draws, args.folds)
    rows = [["", *HEADS], ["---"] * (len(HEADS) + 1)]
    rows += [[title, *map(cell, columns.values())] for title, columns in figures.items()]
    print("\n".join(f"| {' | '.join(row)} |" for row in rows))
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
