r"""Evaluate the features of time steps by the frame accuracy of a probe on held-out recordings.

Examples:
    cocon segmentation --table events.csv --instants rgb=rgb.npz --pretraining cmc --view rgb \
        --output rgb.json
    cocon segmentation --table events.csv --instants rgb=rgb.npz flow=flow.npz --pretraining cmc \
        --output all.json
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import parse_inputs
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import write_result
from cocon.files import output_file
from cocon.registry.protocols import PROTOCOLS, SEGMENTATION
from cocon.registry.views import ENSEMBLE
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.events import read_events


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--table", type=Path, required=True, help="the annotated time, from `cocon index --events`")
    add("--instants", nargs="+", required=True, metavar="VIEW=FILE", help="files of `cocon instants`")
    add("--pretraining", required=True, help="the encoders' pretraining, recorded with the metrics")
    add("--view", default=ENSEMBLE, help="name of the view or the ensemble in the row")
    add("--name", default=SEGMENTATION, help="name of the protocol in the row")
    add("--split", default="1", help="name of the split in the row")
    add("--seed", type=int, default=0, help="seed of the encoders, recorded with the metrics")
    add("--output", type=output_file, required=True, help=".json of metrics; scores are written next to it")


def run(args: argparse.Namespace) -> None:
    """Write the row of metrics, and the scores of frames next to it."""
    features = {
        view: StepFeatures.read(file) for view, file in parse_inputs(args.instants, "--instants").items()
    }
    task = Task(
        args.table.absolute().parent.name, args.pretraining, args.view, args.name, args.split, args.seed
    )
    scores = PROTOCOLS[SEGMENTATION].load()(task, read_events(args.table), features)
    write_result(scores, args.output, scores.groups)
