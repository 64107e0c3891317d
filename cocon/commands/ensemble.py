"""``cocon ensemble``: late fusion of the views."""

from __future__ import annotations

import argparse
from pathlib import Path

from cocon.commands.arguments import call, parse_inputs
from cocon.config.load import parse_settings
from cocon.evaluation.run import evaluate_ensemble
from cocon.evaluation.settings import EnsembleSettings
from cocon.files import output_file
from cocon.registry.protocols import PROTOCOLS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--protocol", required=True, choices=list(PROTOCOLS), help="whose results are fused")
    add(
        "--inputs",
        required=True,
        nargs="+",
        metavar="VIEW=FILE",
        help="per view the .npz of scores; the .h5 of features for retrieval, and for ensemble_views: best",
    )
    add("--output", required=True, type=output_file, help=".json of metrics; scores are written next to it")
    add("--settings", default="{}", help="JSON or a file: ensemble, bootstrap, <the protocol>")
    add("--manifest", type=Path, help="table of the videos (with features only)")
    add("--split", help="name of the split (with features only)")
    add("--name", default="", help="name of the row; default: the protocol (with features only)")
    add("--seed", type=int, default=0, help="seed of the bootstrap (with features only)")


def run(args: argparse.Namespace) -> None:
    """Write the row of metrics, and the fused scores next to it."""
    inputs = parse_inputs(args.inputs, "--inputs")
    call(evaluate_ensemble, args, inputs=inputs, settings=parse_settings(args.settings, EnsembleSettings))
