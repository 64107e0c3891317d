"""Evaluate a frozen encoder by its features.

Examples:
    cocon evaluate --protocol linear --manifest manifest.csv --features rgb.h5 --split 1 --output linear.json
    cocon evaluate --protocol retrieval --manifest manifest.csv --features rgb.h5 --split 1 --output r.json
"""

import argparse
from pathlib import Path

from cocon.classifiers.clips.direction import oriented
from cocon.config.load import parse_settings
from cocon.datasets.few_labels import with_labels
from cocon.datasets.labelled_split import groups_in
from cocon.datasets.manifest import dataset_name, read_manifest
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import write_result
from cocon.evaluation.settings import EvaluateSettings
from cocon.features.clips.table import read_features, split_for
from cocon.files import check_output, output_file
from cocon.registry.protocols import FEATURES, PROTOCOLS, described, protocols_on


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--protocol", required=True, choices=protocols_on(FEATURES), help=described(FEATURES))
    add("--manifest", required=True, type=Path, help="table of the videos")
    add("--features", required=True, type=Path, help="what `cocon features` wrote")
    add("--split", required=True, help="name of the split, for instance 1")
    add("--output", required=True, type=output_file, help=".json of metrics; scores are written next to it")
    add("--name", default="", help="name of the row in the table; default: the protocol")
    add("--settings", default="{}", help="JSON or a file: <the protocol>")
    add("--seed", type=int, default=0, help="seed of the encoder, recorded with the metrics")


def run(args: argparse.Namespace) -> None:
    """Write the row of metrics, and the scores next to it."""
    settings = parse_settings(args.settings, EvaluateSettings)
    check_output(args.output.with_suffix(".npz"))
    features = read_features(args.features)
    row = args.name or args.protocol
    task = Task(dataset_name(args.manifest), features.pretraining, features.view, row, args.split, args.seed)
    split_for({args.features: features}, args.manifest, args.split)  # refuses the features of other videos
    videos, split = with_labels(read_manifest(args.manifest), args.split, settings.labels, args.seed)
    (features,) = oriented({features.view: features}, videos, args.split).values()
    scores = PROTOCOLS[args.protocol].load()(task, split, features, settings.of(args.protocol))
    write_result(scores, args.output, groups_in(args.manifest))
