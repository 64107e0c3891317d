"""What each part and each view adds to the classifier of timelines: the folds with it, less those without.

    python -m benchmarks.parts RESULTS [RESULTS ...] [--seeds 3] [--only NAME ...] [--full]

RESULTS is ``results/<name>`` of a finished project of recordings. Only its stored features and its training
rows are read. A part that a project cannot use gets no row. ``all`` and the parts of the decoding are of the
model's classifier. What needs a new fit is compared by probes on both sides, unless you give ``--full``.
The last line is one JSON object.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np

from cocon.datasets.manifest import TEST
from cocon.registry.views import PHOTOGRAPH, SPARSE_SILHOUETTE
from cocon.text.terminal import aligned
from cocon.timelines.classifier import constants, fit, ridge
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.decoding import Decoding
from cocon.timelines.classifier.fit import FULL, PROBE, Effort, readers_of
from cocon.timelines.classifier.stillness import UNVISITED
from cocon.timelines.classifier.tuning import decoding_of
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.prediction import Prediction, joined, predict
from cocon.timelines.evaluation.result import measure
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.sources import by_source
from cocon.timelines.recordings.events import read_events

MEASURES = "frame accuracy", "F1@0.5", "frame F1"


def _with(data: Annotated, **values: Any) -> Decoding:
    """Return the tuned decoding with these values replaced in each set of mutually exclusive classes."""
    decoding = decoding_of(data)
    exclusive = [group.model_copy(update=values) for group in decoding.exclusive]
    return decoding.model_copy(update={"exclusive": exclusive})


def _tuned_with(data: Annotated, **values: Any) -> Decoding:
    """Return the decoding that is tuned while these constants are replaced."""
    with patch.multiple(constants, **values):
        return decoding_of(data)


def _without_stillness(data: Annotated) -> Decoding:
    """Return the tuned decoding with its stillness rule turned off."""
    decoding = decoding_of(data)
    anywhere = {"stillest": [UNVISITED for _ in data.classes]}
    return decoding.model_copy(update={"stillness": decoding.stillness.model_copy(update=anywhere)})


def _with_thresholds_of(fitted: Decoding, decoding: Decoding) -> Decoding:
    """Return a decoding with the thresholds that held-out scores have chosen for a fitted one."""
    exclusive = [
        group.model_copy(update={"own_thresholds": fitted_group.own_thresholds})
        for group, fitted_group in zip(decoding.exclusive, fitted.exclusive, strict=True)
    ]
    return decoding.model_copy(update={"exclusive": exclusive, "peaks": fitted.peaks})


#: the decoding of a table without each of its parts
OF_DECODING: dict[str, Callable[[Annotated], Decoding]] = {
    "order": partial(_tuned_with, UNSEEN=1e9),
    "durations": partial(_with, too_short=0, too_long=0),
    "sharper": partial(_tuned_with, SHARPER=1),
    "boundaries": partial(_with, reach=1e-6),
    "stillness": _without_stillness,
}
#: what turns each part of the regressions off
OF_FITTING: dict[str, tuple[Any, dict[str, Any]]] = {
    "alone": (
        fit,
        {"readers_of": lambda views: [reader for reader in readers_of(views) if reader.prior == 1]},
    ),
    "invariant": (fit, {"invariant_views": lambda _: []}),
    "pooling": (constants, {"POOLED": 1, "POOLED_LONG": 1, "POOLED_ALONE": 1}),
    "stacking": (constants, {"PRIOR_EVENTS": 1e9}),
    "centring": (constants, {"CENTRED": 0}),
    "k-means": (ridge, {"_centres": lambda _x, _weights, first_MD: first_MD}),
    "sources": (constants, {"ONE_SOURCE": 1e-6}),
}


class Folds:
    """Predicts each fold with a classifier of the other folds; ``figures`` has :data:`MEASURES` in %."""

    def __init__(self, held_out: HeldOut, learn: Callable[[Annotated], StepClassifier]) -> None:
        self.held_out = held_out
        self._predictions = []
        self._decodings = []
        for training, tested in held_out.pairs():
            classifier = learn(training)
            self._predictions.append(predict(tested, classifier))
            self._decodings.append(classifier.decoding)
        self.figures = self._measured(self._predictions)

    @classmethod
    def fitted(cls, held_out: HeldOut, effort: Effort) -> "Folds":
        """Fit and predict the folds in the same way as the report does."""
        return cls(held_out, lambda others: fit.fit(others, held_out.projections, effort))

    def with_decoding(self, decoding: Callable[[Annotated], Decoding]) -> np.ndarray:
        """Return the figures of the same scores, decoded in another way."""
        folds = zip(self.held_out.pairs(), self._decodings, self._predictions, strict=True)
        predictions = []
        for (training, _), fitted, prediction in folds:
            assert isinstance(fitted, Decoding)
            events = _with_thresholds_of(fitted, decoding(training)).events(prediction.curve)
            predictions.append(prediction._replace(events=events))
        return self._measured(predictions)

    def _measured(self, predictions: Sequence[Prediction]) -> np.ndarray:
        data = self.held_out.training
        figures = measure(data, joined(data, predictions), data.step)
        return 100 * np.array([figures.frame_accuracy, figures.f1[-1], figures.frame_f1 or 0])


def gains(
    results: Path, is_wanted: Callable[[str], bool], effort: Effort
) -> Iterator[tuple[str, np.ndarray]]:
    """Yield the figures of the complete classifier as ``all``, and then what each part and view adds."""
    rows = [row for row in read_events(results / "events.csv") if row.split != TEST]
    files = sorted((results / "instants").glob("*.npz"), key=lambda file: (file.stem != PHOTOGRAPH, file))
    features = {file.stem: StepFeatures.read(file) for file in files if file.stem != SPARSE_SILHOUETTE}
    held_out = HeldOut.of(rows, features)
    complete = cache(partial(Folds.fitted, held_out))
    if is_wanted("all"):
        yield "all", complete(FULL).figures
    for name in filter(is_wanted, OF_DECODING):
        yield name, complete(FULL).figures - complete(FULL).with_decoding(OF_DECODING[name])
    for name in filter(is_wanted, OF_FITTING):
        if name != "sources" or len(by_source(features)) > 1:
            module, values = OF_FITTING[name]
            with patch.multiple(module, **values):
                without = Folds.fitted(held_out, effort)
            yield name, complete(effort).figures - without.figures
    for view in filter(is_wanted, features):
        if others := {name: stored for name, stored in features.items() if name != view}:
            yield view, complete(effort).figures - Folds.fitted(HeldOut.of(rows, others), effort).figures


def main(argv: Sequence[str] | None = None) -> None:
    """Print the mean of each gain, and its range over the seeds."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, nargs="+")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--only", nargs="+", metavar="NAME", help="parts and views")
    parser.add_argument("--full", action="store_true", help="fit all as the model is: four times the time")
    args = parser.parse_args(argv)
    means = {}
    effort = FULL if args.full else PROBE
    for results in args.results:
        runs = defaultdict(list)
        for seed in range(args.seeds):
            with patch.object(constants, "SEED", seed):
                for name, figures in gains(results, lambda name: name in (args.only or [name]), effort):
                    runs[name].append(figures)
        table = [[str(results), *MEASURES]]
        for name, per_seed in runs.items():
            table.append(
                [name, *(f"{x.mean():.1f} ({x.min():.1f} to {x.max():.1f})" for x in np.transpose(per_seed))]
            )
        print(aligned(table), end="\n\n", flush=True)
        means[str(results)] = {
            name: np.mean(per_seed, 0).round(2).tolist() for name, per_seed in runs.items()
        }
    print(json.dumps({"measures": MEASURES, "gains": means}))


if __name__ == "__main__":
    main()
