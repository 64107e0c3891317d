"""Timelines of tracks or sensors, beside a random forest on the same handcrafted features.

    python -m benchmarks.signals results/tracks                   # the folds of a finished project
    python -m benchmarks.signals results/tracks --labelled 5      # draws of five labelled groups
    python -m benchmarks.signals results/tracks --predict tracks/ # how many times as fast as they play

A forest on features and their rolling means is the method of SimBA and B-SOiD; neither program is run.
The last line is one JSON object, with CPU seconds and the means over the draws.
"""

import argparse
import json
import os
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np
from scipy.ndimage import uniform_filter1d
from sklearn.ensemble import RandomForestClassifier
from threadpoolctl import threadpool_limits

from benchmarks.waiting import timed
from cocon.datasets.manifest import TEST, TRAIN
from cocon.inference.outputs.results import Results
from cocon.registry.views import view_named
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.classifier.fit import FULL
from cocon.timelines.classifier.intervals import holding, merged
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.prediction import Prediction, joined
from cocon.timelines.evaluation.result import measure
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.tracks import Track
from cocon.timelines.recordings.events import Event, read_events

TREES = 60
#: most time steps that the forest learns from
STEPS = 20_000
#: lengths of the rolling means, in time steps
MEANS = (1, 5, 15)
METHODS = ("cocon", "measures_alone", "forest")


def rolling(track: Track) -> np.ndarray:
    """Return the forest's inputs at each time step: rolling means of the track's features."""
    x_TC = np.nan_to_num(np.hstack([*track.components.values()], dtype=np.float32))
    return np.hstack([uniform_filter1d(x_TC, steps, axis=0) for steps in MEANS])


def forest_of_fold(training: Annotated, tested: Annotated) -> Prediction:
    """Fit a forest and predict one class per time step of the tested recordings.

    The scores are smoothed over five steps, or over three if a step is shorter than 0.2 s.
    """
    classes = len(training.classes)
    times_N = np.concatenate([track.times_T for track in training.watched])
    labels_N = np.full(len(times_N), classes)
    for number, events_E2 in enumerate(training.events):
        labels_N[holding(events_E2, times_N) >= 0] = number
    annotated_rows = np.flatnonzero(holding(training.known_K2, times_N) >= 0)
    rows = np.random.default_rng(0).permutation(annotated_rows)[:STEPS]
    model = RandomForestClassifier(
        TREES, min_samples_leaf=3, class_weight="balanced_subsample", random_state=0
    )
    model.fit(np.concatenate([rolling(track) for track in training.watched])[rows], labels_N[rows])
    scores = []
    best = []
    for track in tested.watched:
        p_TC = np.zeros((len(track.times_T), classes + 1))
        p_TC[:, model.classes_] = model.predict_proba(rolling(track))
        p_TC = uniform_filter1d(p_TC, 5 if tested.step >= 0.2 else 3, axis=0)
        scores.append(TrackScores(track.times_T[0], track.end, track.times_T, p_TC[:, :classes]))
        best.append(p_TC.argmax(1))
    times_M = np.concatenate([track_scores.times_T for track_scores in scores])
    spans_M2 = times_M[:, None] + np.array([-0.5, 0.5]) * tested.step
    return Prediction(
        Curve.of(scores, 0), [merged(spans_M2[np.concatenate(best) == label]) for label in range(classes)]
    )


def forest(held_out: HeldOut) -> Prediction:
    """Return the forest's prediction of the test set or, without one, of all folds."""
    folds = [forest_of_fold(*pair) for pair in held_out.pairs()]
    return folds[0] if held_out.has_test else joined(held_out.training, folds)


def tables(rows: Sequence[Event], labelled: int | None, draws: int) -> Iterator[Sequence[Event]]:
    """Yield random splits with ``labelled`` training groups or, without that number, the table as it is."""
    if not labelled:
        yield rows
        return
    groups = sorted({row.group for row in rows})
    for draw in range(draws):
        training_groups = set(np.random.default_rng(draw).permutation(groups)[:labelled])
        yield [row._replace(split=TRAIN if row.group in training_groups else TEST) for row in rows]


def figures(method: str, rows: Sequence[Event], features: dict[str, StepFeatures]) -> dict[str, float]:
    """Return the accuracy and the CPU seconds of one of the :data:`METHODS`."""
    if method != "cocon":
        features = {view: stored for view, stored in features.items() if not view_named(view).is_encoded}
    held_out = HeldOut.of(rows, features)
    began = time.process_time()
    prediction = forest(held_out) if method == "forest" else held_out.predicted(FULL)
    seconds = time.process_time() - began
    metrics = measure(held_out.tested, prediction, held_out.tested.step)
    return {
        "frame_accuracy": metrics.frame_accuracy,
        "f1": metrics.f1[-1],
        "frame_f1": metrics.frame_f1 or 0.0,
        "seconds": seconds,
    }


def speed(results: Path, files: Path) -> dict[str, float]:
    """Time the whole ``cocon predict`` command, including its start and the reading of the files."""
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder, "scores.npz")
        before = os.times()
        timed(
            "-m",
            "cocon",
            "predict",
            files,
            "--model",
            results,
            "--timeline",
            "--threads",
            "1",
            "--output",
            output,
        )
        seconds = sum(os.times()[2:4]) - sum(before[2:4])  # user and system time of child processes
        played = sum(result.over_time.span[1] for result in Results.load(output) if result.over_time)
    return {"seconds": seconds, "played": played, "ratio": played / seconds}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("results", type=Path, help="results/<name> of a project with tracks or sensors")
    parser.add_argument("--methods", nargs="+", choices=METHODS, default=METHODS)
    parser.add_argument("--labelled", type=int, help="groups to learn from")
    parser.add_argument("--draws", type=int, default=7, help="of these groups")
    parser.add_argument("--predict", type=Path, metavar="FOLDER", help="only time the timelines of its files")
    args = parser.parse_args()
    if args.predict:
        print(json.dumps(speed(args.results, args.predict)))
        return
    features = {path.stem: StepFeatures.read(path) for path in sorted(args.results.glob("instants/*.npz"))}
    rows = read_events(args.results / "events.csv")
    means = {}
    for method in args.methods:
        with threadpool_limits(1):
            draws = [figures(method, table, features) for table in tables(rows, args.labelled, args.draws)]
        means[method] = {key: round(float(np.mean([draw[key] for draw in draws])), 3) for key in draws[0]}
        print(f"{method}: frame F1", *(f"{draw['frame_f1']:.2f}" for draw in draws), flush=True)
    print(json.dumps(means))


if __name__ == "__main__":
    main()
