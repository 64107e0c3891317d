"""What the mirror image adds to the features of a project of clips, and whether its labels choose well.

    python -m benchmarks.direction RESULTS [--classes NAME ...] [--sides LEFT RIGHT] [--per-class N]

RESULTS is ``results/<name>`` of a project with ``evaluation.learn_direction``. Each fold tests another
quarter of the training groups, and no test video is read. Figures are top-1 in per cent, as means over the
folds. The last line is one JSON object with the figure of each fold.
"""

import argparse
import json
import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from benchmarks.few_labels import balanced, fold
from cocon.classifiers.clips.direction import direction_matters
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import TEST, Video, read_manifest, splits_of
from cocon.features.clips.table import Features, in_all, read_features


def top1(features: Mapping[str, Features], videos: Sequence[Video], name: str) -> float:
    """Return the accuracy of the ensemble ``weighted`` on the test videos of the split ``name``."""
    split = labelled_split(videos, name)
    training = TrainingSet(features, split.train, {video.id: video.group for video in videos})
    test = in_all(features, split.test)
    classifier = training.classifier(len(split.classes), training.shares)
    p_NC = classifier.probabilities({view: table.vectors(test) for view, table in features.items()})
    return 100 * float(np.mean(p_NC.argmax(1) == [split.test[video] for video in test]))


def with_fewer_labels(videos: Sequence[Video], name: str, per_class: int, seed: int) -> list[Video]:
    """Return the videos, of which only so many training videos of each class keep their role."""
    split = labelled_split(videos, name)
    drawn = balanced(np.random.default_rng(seed).permutation(list(split.train)).tolist(), videos)
    kept = set(drawn[: per_class * len(split.classes)])
    return [
        video if video.id in kept or video.splits[name] == TEST else replace(video, splits={name: ""})
        for video in videos
    ]


def measure(
    listed: Sequence[Video], features: Mapping[str, Features], folds: int, per_class: int | None
) -> dict[str, list[float]]:
    """Return the figures of each fold, by their titles."""
    name = splits_of(listed)[0]
    unmirrored = {view: table.without_mirror() for view, table in features.items()}
    figures = defaultdict(list)
    for number in range(folds):
        videos = fold(listed, name, number)
        if per_class:
            videos = with_fewer_labels(videos, name, per_class, number)
        with_mirror = top1(features, videos, name)
        without_mirror = top1(unmirrored, videos, name)
        matters = direction_matters(features, videos, name)
        figures["with the mirror image"].append(with_mirror)
        figures["without it"].append(without_mirror)
        figures["as the labels choose"].append(without_mirror if matters else with_mirror)
        figures["folds in which they drop it, %"].append(100.0 * matters)
    return figures


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a finished project")
    parser.add_argument("--pretraining", default="cmc_sync", help="of the encoders whose features are read")
    parser.add_argument("--folds", type=int, default=4, help="four of them test every training video once")
    parser.add_argument("--classes", nargs="+", metavar="NAME", help="default: all")
    parser.add_argument("--per-class", type=int, metavar="N", help="training videos; default: all")
    parser.add_argument("--sides", nargs=2, metavar="TEXT", help="parts of file names, as the two classes")
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)  # silences the warnings about classes that a fold lacks
    files = sorted((args.results / "features" / args.pretraining).glob("[!.]*.h5"))
    features = {file.stem: read_features(file) for file in files}
    videos = read_manifest(args.results / "manifest.csv")
    videos = [video for video in videos if not args.classes or video.label in args.classes]
    if args.sides:
        videos = [replace(video, label=side) for video in videos for side in args.sides if side in video.id]
    figures = measure(videos, features, args.folds, args.per_class)
    for title, values in figures.items():
        print(f"{title}: {np.mean(values):.1f}")
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
