r"""Combine the views in an ensemble, and evaluate it.

Examples:
    cocon ensemble --protocol finetune --inputs rgb=rgb.npz flow=flow.npz --output all.json
    cocon ensemble --protocol retrieval --inputs rgb=rgb.h5 flow=flow.h5 --manifest manifest.csv \
        --split 1 --output all.json

With ``ensemble_views: weighted``, groups that look alike are left out together in the cross-validation, so
that a view gains nothing by recognising the place. The key ``heads`` trains a linear layer on each view's
features, without labels. It is off by default, since it hardly helps the ensemble.
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import parse_inputs
from cocon.config.load import parse_settings
from cocon.evaluation.fuse_files import EnsembleJob, evaluate_ensemble
from cocon.evaluation.settings import EnsembleSettings
from cocon.files import output_file
from cocon.registry.protocols import FEATURES, FRAMES, protocols_on
from cocon.registry.views import ENSEMBLE, ENSEMBLES


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "--protocol",
        required=True,
        choices=[*protocols_on(FEATURES), *protocols_on(FRAMES)],
        help="the protocol whose results are fused",
    )
    parser.add_argument(
        "--inputs",
        required=True,
        nargs="+",
        metavar="VIEW=FILE",
        help="per view the .h5 of features; of classifiers with ensemble_views: all, the .npz of scores",
    )
    parser.add_argument(
        "--teachers",
        nargs="+",
        default=[],
        metavar="VIEW=FILE",
        help="features of further views, which only help to pseudo-label the unlabelled videos",
    )
    parser.add_argument(
        "--output", required=True, type=output_file, help=".json of metrics; scores are written next to it"
    )
    parser.add_argument("--settings", default="{}", help="JSON or a file: ensemble, <the protocol>")
    parser.add_argument("--manifest", type=Path, help="table of the videos (with features only)")
    parser.add_argument("--split", help="name of the split (with features only)")
    parser.add_argument(
        "--name", default="", help="name of the row; default: the protocol (with features only)"
    )
    parser.add_argument(
        "--view", choices=list(ENSEMBLES), default=ENSEMBLE, help="name of the ensemble in its row"
    )
    parser.add_argument("--seed", type=int, default=0, help="seed of the encoders (with features only)")


def run(args: argparse.Namespace) -> None:
    """Write the row of metrics, and the fused scores next to it."""
    job = EnsembleJob(
        inputs=parse_inputs(args.inputs),
        protocol=args.protocol,
        output=args.output,
        settings=parse_settings(args.settings, EnsembleSettings),
        view=args.view,
        manifest=args.manifest,
        split=args.split,
        name=args.name,
        seed=args.seed,
        teachers=parse_inputs(args.teachers, "--teachers"),
    )
    evaluate_ensemble(job)
