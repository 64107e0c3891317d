"""What ``cocon adapt`` gains and loses between pairs of places, and how often a model notices them.

    python -m benchmarks.adaptation MODEL PLACES --pairs side:above above:side [--views VIEW ...] [--time]

PLACES has a folder per place with clips ``CLASS/GROUP__NAME.mp4``. Those of a pair have the same classes.
MODEL only computes the features, which are kept as ``PLACES/PLACE.npz``. A classifier is fitted on the first
place, adapted to half of the second place's groups, and tested on the other half, none of whose groups it has
learned. For a place that has not changed, it is fitted on one half, and adapted to and tested on the other.

Figures are points of the mean accuracy per class. A refusal counts as a gain of 0, and is counted. The last
line is one JSON object.

Last run, on twelve pairs from UR Fall, the FIR Image Action Dataset, UT-Interaction, JHMDB, the demo and
Hockey Fights, on which the constants were also chosen. The gains are points of mean accuracy per class, with
the worst pair in brackets, for the default model / RGB alone / no pretrained views, which began at 60 / 51 /
56 %. All classes without labels: +18 (0) / +8 (-7) / +2 (0). One label per class: +21 (0) / +17 (-1) / +15
(-1). All labels: +28 (+2) / +32 (+4) / +27 (+1). Only one class, without labels: +6 (-8) / +3 (-6) / 0 (-2).
The default model warned of 84 % of the new places' clips, and of 3 % of new persons in its own place. After
adapting, its mean score lay up to 25 points above its accuracy.
"""

import argparse
import json
import logging
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from benchmarks.growing import cpu_seconds_of_children
from cocon.classifiers.clips.adaptation import UNLABELLED, adapt_classifiers
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.novelty import Novelty
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.errors import DatasetError
from cocon.features.clips.table import Features
from cocon.files.checked import read_npz
from cocon.inference.saved_model.load import Model
from cocon.inference.views.chunked_windows import concatenated
from cocon.own.tables.inputs import videos_from
from cocon.text.terminal import aligned

UNADAPTED = "accuracy without adapting"


class Clips(NamedTuple):
    """The features (N, D) by view, the class indices and the groups of some clips."""

    x: Mapping[str, np.ndarray]
    labels_N: np.ndarray
    groups_N: np.ndarray

    def rows(self, rows: np.ndarray) -> "Clips":
        """Return some of the clips."""
        return Clips(
            {view: x_ND[rows] for view, x_ND in self.x.items()}, self.labels_N[rows], self.groups_N[rows]
        )


def clips_of(place: Path, model_folder: Path, views: Sequence[str]) -> Clips:
    """Return the clips of a place in some views, or in all. They are extracted once."""
    file = place.with_name(f"{place.name}.npz")
    if not file.exists():
        with Model(model_folder) as model:
            extracted = model.features.of_videos(videos_from([place]), model.config.views)
            means = {Path(windows.id): windows.mean() for windows in extracted if windows.usable}
        labels = [path.parent.name for path in means]
        groups = [path.name.partition("__")[0] for path in means]
        np.savez(file, allow_pickle=False, labels=labels, groups=groups, **concatenated(*means.values()))
    arrays = read_npz(file)
    views = views or [name for name, array in arrays.items() if array.ndim == 2]
    _, labels_N = np.unique(arrays["labels"], return_inverse=True)
    return Clips({view: arrays[view] for view in views}, labels_N, arrays["groups"])


def fitted(clips: Clips) -> tuple[LinearEnsemble, Novelty]:
    """Return the classifier that a project of these clips would get, and its test for unfamiliar ones."""
    ids = [str(row) for row in range(len(clips.labels_N))]
    features = {
        view: Features.of_vectors(ids, x_ND, view, "random", "temporal") for view, x_ND in clips.x.items()
    }
    labels = dict(zip(ids, clips.labels_N.tolist(), strict=True))
    groups = dict(zip(ids, clips.groups_N.tolist(), strict=True))
    classifier = TrainingSet(features, labels, groups).classifier(clips.labels_N.max() + 1)
    return classifier, Novelty.fit(
        {view: clips.x[view] for view in classifier.weights}, list(groups.values())
    )


def halves(clips: Clips, random: np.random.Generator) -> Iterator[tuple[Clips, Clips]]:
    """Divide the groups at random, and yield the two halves in both orders."""
    is_first_N = np.isin(clips.groups_N, random.permutation(np.unique(clips.groups_N))[::2])
    yield clips.rows(is_first_N), clips.rows(~is_first_N)
    yield clips.rows(~is_first_N), clips.rows(is_first_N)


def cases(clips: Clips, random: np.random.Generator) -> Iterator[tuple[str, Clips]]:
    """Yield what users may bring of these clips, each with the labels that they give."""
    clips = clips.rows(random.permutation(len(clips.labels_N)))
    classes, first_rows = np.unique(clips.labels_N, return_index=True)
    unlabelled = clips._replace(labels_N=np.full_like(clips.labels_N, UNLABELLED))
    is_first_N = np.isin(np.arange(len(clips.labels_N)), first_rows)
    one_label = clips._replace(labels_N=np.where(is_first_N, clips.labels_N, UNLABELLED))
    yield "no labels", unlabelled
    yield "one label per class", one_label
    yield "all labels", clips
    yield "ten clips", unlabelled.rows(np.arange(len(clips.labels_N))[:10])
    for usual in classes:
        is_usual_N = clips.labels_N == usual
        rare_rows = np.flatnonzero(~is_usual_N)[: max(1, round(is_usual_N.sum() * 15 / 85))]
        yield "85 % of one class", unlabelled.rows(np.r_[np.flatnonzero(is_usual_N), rare_rows])
        yield "only one class", unlabelled.rows(is_usual_N)
        yield "one class, and a labelled clip of each", one_label.rows(is_usual_N | is_first_N)
        yield "one class is missing", unlabelled.rows(~is_usual_N)


def class_mean(answers: Sequence[tuple[np.ndarray, np.ndarray]]) -> float:
    """Return the mean accuracy per class in per cent, given true classes (N,) and probabilities (N, C)."""
    labels_N, p_NC = map(np.concatenate, zip(*answers, strict=True))
    recalls = [np.mean(p_NC[labels_N == label].argmax(1) == label) for label in np.unique(labels_N)]
    return 100 * float(np.mean(recalls))


def measure(home: Clips, there: Clips, seeds: Sequence[int]) -> dict[str, float]:
    """Return the figures of one pair by their titles. ``there`` may be ``home`` itself."""
    classes = [str(label) for label in np.unique(home.labels_N)]
    before = defaultdict(list)
    after = defaultdict(list)
    refused = defaultdict(list)
    unfamiliar = []
    for seed in seeds:
        random = np.random.default_rng(seed)
        for seen, test in halves(there, random):
            training = home.rows(~np.isin(home.groups_N, test.groups_N))
            if len(np.unique(training.labels_N)) < len(classes):  # the test has all groups of a class
                continue
            classifier, novelty = fitted(training)
            unadapted_NC = classifier.probabilities(test.x)
            unfamiliar += novelty.is_unfamiliar(test.x).tolist()
            for title, given in cases(test if there is home else seen, random):
                try:
                    adapted = adapt_classifiers([classifier], novelty, given.x, given.labels_N, classes)
                except DatasetError:
                    adapted = None
                p_NC = adapted.classifiers[0].probabilities(test.x) if adapted else unadapted_NC
                before[title].append((test.labels_N, unadapted_NC))
                after[title].append((test.labels_N, p_NC))
                refused[title].append(adapted is None)
    figures = {UNADAPTED: class_mean(before["no labels"])}
    figures |= {title: class_mean(after[title]) - class_mean(before[title]) for title in after}
    errors = [p_NC.max(1) - (p_NC.argmax(1) == labels_N) for labels_N, p_NC in after["no labels"]]
    figures["no labels: mean score minus top-1"] = 100 * float(np.concatenate(errors).mean())
    for title in ("ten clips", "85 % of one class", "only one class"):
        figures[f"{title}: refused, %"] = 100 * float(np.mean(refused[title]))
    figures["clips with the remark, %"] = 100 * float(np.mean(unfamiliar))
    return figures


def table(by_pair: Mapping[str, Mapping[str, float]]) -> str:
    """Return a row for each figure, with its mean and its lowest value in front of the pairs."""
    rows = [["", "mean", "lowest", *by_pair]]
    for title in next(iter(by_pair.values())):
        values = [figures[title] for figures in by_pair.values()]
        rows.append([title, *(f"{value:.1f}" for value in [np.mean(values), min(values), *values])])
    return aligned(rows, left=1)


def time_over_prediction(model: Path, place: Path) -> float:
    """Return the CPU time of ``cocon adapt`` over that of ``cocon predict`` for the same clips."""
    seconds = {}
    with tempfile.TemporaryDirectory() as folder:
        for command, output in (("adapt", "model"), ("predict", "labels.csv")):
            arguments = [command, str(place), "--model", str(model), "--output", f"{folder}/{output}"]
            start = cpu_seconds_of_children()
            subprocess.run([sys.executable, "-m", "cocon", *arguments], check=True, capture_output=True)
            seconds[command] = cpu_seconds_of_children() - start
    return seconds["adapt"] / seconds["predict"]


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="any model of clips")
    parser.add_argument("places", type=Path, help="a folder with a folder of clips per place")
    parser.add_argument("--pairs", nargs="+", required=True, metavar="TRAINED:USED")
    parser.add_argument("--views", nargs="+", default=[], help="default: all of the model")
    parser.add_argument(
        "--seeds", nargs="+", type=int, default=[20, 21, 22], help="of the halves and the draws"
    )
    parser.add_argument("--time", action="store_true", help="also time both commands on the first pair")
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)
    pairs = [pair.split(":") for pair in args.pairs]
    names = dict.fromkeys(name for pair in pairs for name in pair)
    places = {name: clips_of(args.places / name, args.model, args.views) for name in names}
    changed = {f"{home}:{there}": measure(places[home], places[there], args.seeds) for home, there in pairs}
    print(f"Another place\n{table(changed)}\n", flush=True)
    unchanged = {name: measure(clips, clips, args.seeds) for name, clips in places.items()}
    print(f"The same place\n{table(unchanged)}\n")
    ratio = time_over_prediction(args.model, args.places / pairs[0][1]) if args.time else None
    print(json.dumps({"changed": changed, "unchanged": unchanged, "ratio": ratio}))


if __name__ == "__main__":
    main()
