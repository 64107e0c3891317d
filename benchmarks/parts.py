"""What each part and each view adds to the classifier of timelines: the folds with it, less those without.

    python -m benchmarks.parts RESULTS [RESULTS ...] [--seeds 3] [--only NAME ...]

RESULTS is ``results/<name>`` of a finished project of recordings. Only its stored features and its training
rows are read. A part that a project does not use gets no row. What needs a new fit is compared without the
temporal network on both sides, which takes most of the time. The last line is one JSON object.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.classifier import Head, StepClassifier
from cocon.classifiers.timelines.decoding import Decoding
from cocon.classifiers.timelines.fit import FULL, Effort, fit
from cocon.classifiers.timelines.stillness import UNVISITED
from cocon.datasets.manifest import TEST
from cocon.datasets.own.untrimmed.events import read_events
from cocon.evaluation.timelines.held_out import HeldOut
from cocon.evaluation.timelines.prediction import Prediction, joined, predict
from cocon.evaluation.timelines.result import measure
from cocon.features.steps.components import COMPONENTS, StepFeatures
from cocon.features.steps.tracks import Track
from cocon.registry.protocols import STEP
from cocon.registry.views import PHOTOGRAPH, SPARSE_SILHOUETTE
from cocon.text.terminal import aligned

MEASURES = "frame accuracy", "F1@0.5", "frame F1"


def _with(decoding: Decoding, **values: Any) -> Decoding:
    return decoding.model_copy(
        update={"exclusive": [own.model_copy(update=values) for own in decoding.exclusive]}
    )


def _without_order(decoding: Decoding) -> Decoding:
    """Every other state is as likely to follow."""
    exclusive = [
        own.model_copy(
            update={"changes": np.full_like(own.changes, constants.CHANGE + np.log(len(own.classes)))}
        )
        for own in decoding.exclusive
    ]
    return decoding.model_copy(update={"exclusive": exclusive})


def _without_stillness(decoding: Decoding) -> Decoding:
    anywhere = {"stillest": [UNVISITED for _ in decoding.stillness.stillest]}
    return decoding.model_copy(update={"stillness": decoding.stillness.model_copy(update=anywhere)})


#: the decoding without each of its parts
OF_DECODING: dict[str, Callable[[Any], Decoding]] = {
    "order": _without_order,
    "durations": partial(_with, too_short=0, too_long=0),
    "boundaries": partial(_with, reach=1e-6),
    "stillness": _without_stillness,
}


def _is_invariant(head: Head) -> bool:
    return head.inputs.components == COMPONENTS


def _is_pooled(head: Head) -> bool:
    return head.inputs.pooled > 1


class Folds:
    """The classifiers of the folds, their timelines, and the :data:`MEASURES` of these in per cent."""

    def __init__(self, held_out: HeldOut, classifiers: Sequence[StepClassifier]) -> None:
        self.held_out, self.classifiers = held_out, classifiers
        self._predictions = [
            predict(own, each) for (_, own), each in zip(held_out.pairs(), classifiers, strict=True)
        ]
        self.figures = self._measured(self._predictions)

    @classmethod
    def fitted(cls, held_out: HeldOut, effort: Effort) -> "Folds":
        """As the report's are."""
        return cls(
            held_out,
            [fit(rest, held_out.projections, effort, held_out.training) for rest, _ in held_out.pairs()],
        )

    def has(self, test: Callable[[Head], object]) -> bool:
        """Whether any fold has such a head."""
        return any(test(head) for each in self.classifiers for head in each.heads)

    def with_heads(self, change: Callable[[Head], Head | None]) -> np.ndarray:
        """The figures with each head changed or left out."""
        changed = [replace(each, heads=[*filter(None, map(change, each.heads))]) for each in self.classifiers]
        return Folds(self.held_out, changed).figures

    def with_decoding(self, change: Callable[[Any], Decoding]) -> np.ndarray:
        """The figures of the same scores, decoded in another way."""
        both = zip(self.classifiers, self._predictions, strict=True)
        return self._measured(
            [own._replace(events=change(each.decoding).events(own.curve)) for each, own in both]
        )

    def _measured(self, predictions: Sequence[Prediction]) -> np.ndarray:
        data = self.held_out.training
        figures = measure(data, joined(data, predictions), data.step)
        return 100 * np.array([figures.frame_accuracy, figures.f1[-1], figures.frame_f1 or 0])


def gains(results: Path, is_wanted: Callable[[str], bool]) -> Iterator[tuple[str, np.ndarray]]:
    """The figures of ``all``, and then what each part adds to them."""
    rows = [row for row in read_events(results / "events.csv") if row.split != TEST]
    files = sorted((results / "instants").glob("*.npz"), key=lambda file: (file.stem != PHOTOGRAPH, file))
    features = {file.stem: StepFeatures.read(file) for file in files if file.stem != SPARSE_SILHOUETTE}
    held_out, quick = HeldOut.of(rows, features), FULL._replace(network=False)
    full, is_fine = Folds.fitted(held_out, FULL), held_out.training.step < STEP
    yield "all", (plain := full.figures)
    if full.has(lambda head: head.network):
        plain = full.with_heads(lambda head: replace(head, network=None))
        yield "network", full.figures - plain
    if is_wanted("invariant") and full.has(_is_invariant):
        yield "invariant", full.figures - full.with_heads(lambda head: None if _is_invariant(head) else head)
    if is_wanted("coarse") and is_fine and full.has(_is_pooled):
        yield "coarse", full.figures - full.with_heads(lambda head: None if _is_pooled(head) else head)
    for name in filter(is_wanted, OF_DECODING):
        yield name, full.figures - full.with_decoding(OF_DECODING[name])
    if is_wanted("pooling") and not is_fine and full.has(_is_pooled):
        with patch.object(constants, "SLOW_STRIDES", (1, 1)):
            yield "pooling", plain - Folds.fitted(held_out, quick).figures
    if is_wanted("centring") and full.has(lambda head: head.inputs.centred):
        with patch.object(Track, "with_centred", lambda track, _: track):
            yield "centring", plain - Folds.fitted(held_out, quick).figures
    for view in filter(is_wanted, features):
        if others := {name: own for name, own in features.items() if name != view}:
            yield view, plain - Folds.fitted(HeldOut.of(rows, others), quick).figures


def main(argv: Sequence[str] | None = None) -> None:
    """Print the mean of each gain, and its range over the seeds."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, nargs="+")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--only", nargs="+", metavar="NAME", help="parts and views, beside the network")
    args, means = parser.parse_args(argv), {}
    for results in args.results:
        runs = defaultdict(list)
        for seed in range(args.seeds):
            with patch.object(constants, "SEED", seed):
                for name, figures in gains(results, lambda name: name in (args.only or [name])):
                    runs[name].append(figures)
        table = [[str(results), *MEASURES]]
        for name, own in runs.items():
            table.append(
                [name, *(f"{x.mean():.1f} ({x.min():.1f} to {x.max():.1f})" for x in np.transpose(own))]
            )
        print(aligned(table), end="\n\n", flush=True)
        means[str(results)] = {name: np.mean(own, 0).round(2).tolist() for name, own in runs.items()}
    print(json.dumps({"measures": MEASURES, "gains": means}))


if __name__ == "__main__":
    main()
