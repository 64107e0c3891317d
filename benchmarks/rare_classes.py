"""The classifier of clips on unequal classes.

    python -m benchmarks.rare_classes RESULTS [--draws 12] [--cases NAME ...] [--students VIEW ...]

RESULTS is ``results/<name>`` of a project with a model and all videos labelled. Each draw trains on clips
of three quarters of the training groups, and is tested on the fourth; no test video is read. A rare event is
one class with 6 clips against up to 120 of all others, and each class takes its turn. In a long tail, the
classes have from 2 clips to all. "Score" is the mean score with every class counting the same, so it should
be near the mean recall. "Worst label" is the largest gap between a label's mean score and its share of right
answers. "Events held out" is the recall on held-out training clips.
Nothing is extracted or trained. The last line is one JSON object.

Last run, on JHMDB and Hockey Fights: three quarters of the rare clips were found, at 2 to 3 % false alarms.
With --draws 21, the worst label's score on JHMDB was 19 points too high with all labels, and 35 with two
labels per class. With --students xclip rgb, a weak view gained about ten points from the others.
"""

import argparse
import json
import logging
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from statistics import mean
from typing import NamedTuple

import numpy as np

from benchmarks.few_labels import fold
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import read_manifest, splits_of
from cocon.features.clips.table import Features, in_all
from cocon.labelling.pool import read_views
from cocon.text.terminal import aligned

EVENT_CLIPS = 6
OTHER_CLIPS = 120

Figures = dict[str, float]


class Draw(NamedTuple):
    """The labels to learn and to test, and the clips for self-training. An event is the class 1 of two."""

    train: Mapping[str, int]
    test: Mapping[str, int]
    unlabelled: Sequence[str] = ()
    is_event: bool = False


def some_of_each(
    labels: Mapping[str, int], sizes: Sequence[int], seed: int | np.random.Generator
) -> dict[str, int]:
    """Draw up to ``sizes[c]`` clips of each class c."""
    counts = Counter[int]()
    drawn = {}
    for clip in np.random.default_rng(seed).permutation(list(labels)).tolist():
        label = labels[clip]
        counts[label] += 1
        if counts[label] <= sizes[label]:
            drawn[clip] = label
    return drawn


def rare_event(split: Split, seed: int, sizes: Sequence[int] = (OTHER_CLIPS, EVENT_CLIPS)) -> Draw:
    """Make one class a rare event, and merge all others."""
    event = seed % len(split.classes)
    train = {clip: int(label == event) for clip, label in split.train.items()}
    test = {clip: int(label == event) for clip, label in split.test.items()}
    return Draw(some_of_each(train, sizes, seed), test, is_event=True)


def half_labelled_event(split: Split, seed: int) -> Draw:
    """Draw twice the clips of a rare event, as far as there are, and label half of each class."""
    draw = rare_event(split, seed, (2 * OTHER_CLIPS, 2 * EVENT_CLIPS))
    sizes = Counter(draw.train.values())
    labelled = some_of_each(draw.train, [sizes[0] // 2, sizes[1] // 2], seed)
    return draw._replace(train=labelled, unlabelled=[clip for clip in draw.train if clip not in labelled])


def long_tail(split: Split, seed: int) -> Draw:
    """Give the classes, in a random order, geometrically growing sizes."""
    largest = max(Counter(split.train.values()).values())
    sizes_C = np.geomspace(2, largest, len(split.classes)).round().astype(int)
    generator = np.random.default_rng(seed)
    sizes = generator.permutation(sizes_C).tolist()
    return Draw(some_of_each(split.train, sizes, generator), split.test)


def two_labels(split: Split, seed: int) -> Draw:
    """Label two clips of each class, and leave the others to self-training."""
    labelled = some_of_each(split.train, [2] * len(split.classes), seed)
    return Draw(labelled, split.test, [clip for clip in split.train if clip not in labelled])


CASES: dict[str, Callable[[Split, int], Draw]] = {
    "rare_event": rare_event,
    "half_labelled_event": half_labelled_event,
    "long_tail": long_tail,
    "as_listed": lambda split, _: Draw(split.train, split.test),
    "two_labels": two_labels,
}


class Answers(NamedTuple):
    """A classifier's answers for N test clips, with weights by which every class counts the same."""

    labels_N: np.ndarray
    predicted_N: np.ndarray
    scores_N: np.ndarray
    weights_N: np.ndarray
    #: the class that each training clip gets while its group is held out
    held_out: Mapping[str, int]


def answers_of(draw: Draw, training: TrainingSet) -> Answers:
    """Fit a classifier, and apply it to the draw's test clips."""
    classifier = training.classifier(1 + max([*draw.train.values(), *draw.test.values()]))
    x = {view: training.features[view].vectors(list(draw.test)) for view in classifier.weights}
    p_NC = classifier.probabilities(x)
    labels_N = np.array(list(draw.test.values()))
    weights_N = 1 / np.bincount(labels_N)[labels_N]
    held_out = {clip: int(p_C.argmax()) for clip, p_C in classifier.held_out.items()}
    return Answers(labels_N, p_NC.argmax(1), p_NC.max(1), weights_N, held_out)


def worst_label(answers: Sequence[Answers]) -> float:
    """Return the worst label's mean score less its share of right answers, over all draws."""
    predicted_N = np.concatenate([draw.predicted_N for draw in answers])
    weights_N = np.concatenate([draw.weights_N for draw in answers])
    excess_N = np.concatenate([draw.scores_N - (draw.predicted_N == draw.labels_N) for draw in answers])
    gaps = [np.average(excess_N, weights=weights_N * (predicted_N == label)) for label in set(predicted_N)]
    return float(max(gaps, key=abs))


def figures_of(draw: Draw, answers: Answers) -> Figures:
    """Return the figures of one draw, from 0 to 1."""
    labels_N, predicted_N, scores_N, weights_N, held_out = answers
    hits_N = predicted_N == labels_N
    figures = {"mean recall": np.average(hits_N, weights=weights_N)}
    figures["score"] = np.average(scores_N, weights=weights_N)
    if draw.is_event:
        figures["events found"] = hits_N[labels_N == 1].mean()
        figures["events held out"] = np.mean([held_out[clip] for clip in held_out if draw.train[clip] == 1])
        figures["false alarms"] = 1 - hits_N[labels_N == 0].mean()
    else:
        figures["top-1"] = hits_N.mean()
    return {name: float(figure) for name, figure in figures.items()}


def measure(
    draws: Sequence[Draw], features: Mapping[str, Features], groups: Mapping[str, str], student: str = ""
) -> Figures:
    """Return the classifier's mean figures in per cent. With a ``student``, the other views only teach."""
    used = {student: features[student]} if student else features
    others = {view: table for view, table in features.items() if view not in used}
    answers = []
    for draw in draws:
        training = TrainingSet(used, draw.train, groups, draw.unlabelled, teachers=others)
        answers.append(answers_of(draw, training))
    rows = list(map(figures_of, draws, answers))
    means = {name: round(100 * mean(row[name] for row in rows), 1) for name in rows[0]}
    return means | {"worst label": round(100 * worst_label(answers), 1)}


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a finished project")
    parser.add_argument("--draws", type=int, default=12, help="draws that are averaged")
    parser.add_argument("--cases", nargs="*", choices=CASES, default=list(CASES), help="default: all")
    about = "also test each of these views alone, with two labels per class and the others as teachers"
    parser.add_argument("--students", nargs="+", default=[], metavar="VIEW", help=about)
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)  # a fold may lack a class

    features = read_views(args.results)
    videos = [video for video in read_manifest(args.results / "manifest.csv") if in_all(features, [video.id])]
    groups = {video.id: video.group for video in videos}
    name = splits_of(videos)[0]
    folds = [labelled_split(fold(videos, name, number), name) for number in range(4)]

    def draws_of(case: str) -> list[Draw]:
        count = len(folds) if case == "as_listed" else args.draws
        draws = [CASES[case](folds[seed % len(folds)], seed) for seed in range(count)]
        return [draw for draw in draws if len(set(draw.test.values())) > 1]

    results = {case: measure(draws_of(case), features, groups) for case in args.cases}
    for view in args.students:
        results[f"two_labels, {view}"] = measure(draws_of("two_labels"), features, groups, view)
    table = [["case", "figure", "per cent"]]
    for case, means in results.items():
        table += [[case, figure, str(value)] for figure, value in means.items()]
    print(aligned(table, left=2))
    print(json.dumps(results))


if __name__ == "__main__":
    main()
