"""``cocon ensemble``: late fusion of the views.

With ensemble_views: weighted, the weights are learned on the training videos:
1. Each view is cross-validated by ridge regression, leaving out one group at a time. Groups that look alike
   are left out together, so that a view gains nothing by recognising the place.
2. A view's weight is the cube of its mean accuracy per class above chance. The classifier leaves out a view
   with less than 1 % of the weight of its camera or sensor, so that a prediction need not extract that view.
3. linear is one ridge regression on the concatenated, weighted views. Its targets are divided by the cube
   root of their class's size, which makes up for the low scores of rare classes.
4. retrieval ranks by the weighted mean of the cosines, so its weights come from training labels.

While most videos have no label, cross-validation is too noisy. A view's weight then says how much more
similar its features are within a class than between classes.

With cheapest_views, a model gets a second classifier for `cocon predict --fast`. It reads the most accurate
set of views whose extraction takes at most 60 % of the whole model's time. It is not written if that set
loses more than 10 points of accuracy in cross-validation, and on new videos it can lose more. The key heads
trains a linear layer on each view's features, without labels. It is off by default, since it hardly helps the
ensemble.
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
