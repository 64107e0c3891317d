"""How well motifs, which are found without labels, agree with the classes of an annotated project.

    python -m benchmarks.motifs results/NAME [--seeds 3]

There are as many motifs as classes; the background is a class if it has 2 % of the annotated time. One
assignment of motifs to classes, that of the largest overlap, holds for all recordings. Only the project's
stored features are read, and its labels only for the figures.

Last run: the motifs agreed fairly well with the classes of worn sensors, in part with those of Suturing and
of mice, and hardly at all with those of Needle Passing and of rats.
"""

import argparse
import json
import time
from pathlib import Path

import numpy as np
from scipy.optimize import linear_sum_assignment
from sklearn.metrics import confusion_matrix, normalized_mutual_info_score

from cocon.timelines.classifier.annotated import Annotated, classes_in
from cocon.timelines.classifier.intervals import holding, merged
from cocon.timelines.evaluation.metrics import frames_in
from cocon.timelines.evaluation.prediction import nothing
from cocon.timelines.evaluation.result import measure
from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.motifs.discovery import find_motifs
from cocon.timelines.motifs.result import Motifs
from cocon.timelines.recordings.events import read_events

_LEAST_BACKGROUND = 0.02


def frame_labels(truth: Annotated, events: list[np.ndarray]) -> np.ndarray:
    """Return the number of the class at each annotated frame, (N,); the background comes last."""
    times_N = frames_in(truth.known_K2)
    labels_N = np.full(len(times_N), len(events))
    for number, events_E2 in enumerate(events):
        labels_N[holding(events_E2, times_N) >= 0] = number
    return labels_N


def count_classes(truth: Annotated) -> int:
    """Return the number of classes, with the background unless it is rare."""
    background = np.mean(frame_labels(truth, list(truth.events)) == len(truth.classes))
    return len(truth.classes) + int(background >= _LEAST_BACKGROUND)


def agreement(truth: Annotated, motifs: Motifs) -> dict[str, float]:
    """Return the normalised mutual information, and the frame accuracy and F1@0.5 of the matched motifs."""
    motif_spans = []
    for motif in motifs.motifs:
        annotated = [bout for bout in motif.bouts if bout.recording in truth.offsets]
        spans = [np.add(truth.offsets[bout.recording], (bout.start, bout.end)) for bout in annotated]
        motif_spans.append(merged(np.array(spans)))
    true_N = frame_labels(truth, list(truth.events))
    predicted_N = frame_labels(truth, motif_spans)
    classes = count_classes(truth)
    overlaps_CK = confusion_matrix(true_N, predicted_N, labels=range(classes))[:, : len(motif_spans)]
    matched = [np.zeros((0, 2))] * classes
    for label, motif_number in zip(*linear_sum_assignment(overlaps_CK, maximize=True), strict=True):
        matched[label] = motif_spans[motif_number]
    figures = measure(truth, nothing(truth)._replace(events=matched[: len(truth.classes)]), truth.step)
    return {
        "nmi": normalized_mutual_info_score(true_N, predicted_N),
        "frame_accuracy": figures.frame_accuracy,
        "f1": figures.f1[-1],
    }


def main() -> None:
    """Print the figures of each seed, and then their means as JSON."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("results", type=Path, help="results/NAME of a finished run with a table of events")
    parser.add_argument("--seeds", type=int, default=3, help="how often the motifs are found")
    args = parser.parse_args()

    files = sorted((args.results / "instants").glob("[!.]*.npz"))
    features = {file.stem: StepFeatures.read(file) for file in files}
    rows = read_events(args.results / "events.csv")
    step = next(iter(features.values())).step
    truth = Annotated.of(rows, recordings_in(features), classes_in(rows), folds=False, step=step)
    count = count_classes(truth)
    runs = []
    for seed in range(args.seeds):
        started = time.process_time()
        motifs, _ = find_motifs(features, count, {}, seed)
        cpu_seconds = time.process_time() - started
        runs.append(agreement(truth, motifs) | {"cpu_seconds": cpu_seconds})
        figures = ", ".join(f"{name} {value:.3f}" for name, value in runs[-1].items())
        print(f"seed {seed}, {motifs.headline()}: {figures}", flush=True)
    means = {name: round(float(np.mean([run[name] for run in runs])), 3) for name in runs[0]}
    print(json.dumps({"motifs": count, **means}))


if __name__ == "__main__":
    main()
