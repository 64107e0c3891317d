"""What pretraining adds to timelines: probes of untrained and pretrained encoders, with few labels and all.

    python -m benchmarks.pretraining_gain results/NAME [--seconds 72] [--splits 6]

Few labels are random excerpts, the same for both sides, and each split tests a third of the groups. All
labels are tested as in the report. Only stored features of the encoders are read. The last line is one JSON
object, with frame accuracy and F1@0.5.
"""

import argparse
import json
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np

from benchmarks.marked_minutes import Simulation, at_budgets
from cocon.timelines.classifier.fit import PROBE
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.result import measure
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.events import Event, read_events


def probe(
    events: Sequence[Event], features: Mapping[str, StepFeatures], seconds: int, splits: int
) -> dict[str, list[float]]:
    """Return the frame accuracy and the F1@0.5 from so many annotated seconds, and from all labels."""
    with_few = []
    for number in range(splits):
        simulation = Simulation(events, features, number)
        (marked,) = at_budgets(simulation.drawn(), [seconds])
        with_few.append(simulation.figures(marked, PROBE))
    held_out = HeldOut.of(events, features)
    with_all = [measure(held_out.tested, held_out.predicted(PROBE), held_out.tested.step)]
    means = {}
    for labels, runs in {"few": with_few, "all": with_all}.items():
        means[labels] = np.mean([(run.frame_accuracy, run.f1[-1]) for run in runs], axis=0).round(3).tolist()
    return means


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/NAME of a finished run with a table of events")
    parser.add_argument("--seconds", type=int, default=72, help="annotated time of the few labels")
    parser.add_argument("--splits", type=int, default=6, help="draws of the few labels that are averaged")
    args = parser.parse_args(arguments)
    folders = {"untrained": args.results / "instants/random", "pretrained": args.results / "instants"}
    views = sorted(file.stem for file in folders["untrained"].glob("[!.]*.npz"))
    if not views:
        parser.error(f"{folders['untrained']} has no features of untrained encoders")
    events = read_events(args.results / "events.csv")
    figures = {}
    for encoders, folder in folders.items():
        features = {view: StepFeatures.read(folder / f"{view}.npz") for view in views}
        figures[encoders] = probe(events, features, args.seconds, args.splits)
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
