"""``cocon curves``: do training runs find videos of the same class, or push them apart?

It draws one figure from many logs. A path may be a pattern of many:
``results/demo/{,seed1/}pretrain/{cpc,nce}/log.jsonl``. A run that continues from stage 1 needs the logs of
its stage 1 as well, so that its steps count from the beginning.

With ``--ablation`` it draws the losses of an ablation's trainings, or its accuracy over the swept number.
"""

import argparse
import logging
from pathlib import Path

from cocon.evaluation.ablation_trainings import TRAINING_FIGURE
from cocon.files import output_file, write_text
from cocon.text.brace_paths import expanded
from cocon.text.terminal import say

log = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument(
        "--logs",
        nargs="+",
        metavar="JSONL",
        help="<pretraining>/log.jsonl and stage1/<view>.log.jsonl, of any number of seeds",
    )
    source.add_argument("--ablation", type=Path, metavar="JSON", help="what `cocon ablation` wrote")
    parser.add_argument(
        "--figure",
        default=TRAINING_FIGURE,
        help=f"with --ablation: {TRAINING_FIGURE}, or a protocol for its accuracy over the swept number",
    )
    parser.add_argument("--output", required=True, type=output_file, help="the .svg to write")


def run(args: argparse.Namespace) -> None:
    """Draw the figure."""
    if args.ablation:
        _draw_ablation(args)
    else:
        _draw_logs(args)


def _draw_ablation(args: argparse.Namespace) -> None:
    from cocon.evaluation.ablation import read_ablation
    from cocon.report.ablation_figures import sweep_figure, training_figure

    ablation = read_ablation(args.ablation)
    drawn = (
        training_figure(ablation) if args.figure == TRAINING_FIGURE else sweep_figure(ablation, args.figure)
    )
    write_text(args.output, drawn + "\n")


def _draw_logs(args: argparse.Namespace) -> None:
    """Draw the figure of logs, and print where each line ends."""
    from cocon.report.same_class_figure import write_figure

    curves = write_figure(args.output, [Path(path) for path in expanded(args.logs)])
    if not curves:
        log.warning("%s: no log has measurements; train with probe_every", args.output)
    for curve in curves:
        spread = f" ± {100 * curve.sds[-1]:.1f}" if curve.sds else ""
        share = f"{100 * curve.means[0]:.1f} to {100 * curve.means[-1]:.1f}{spread} %"
        say(f"{curve.view}, {curve.pretraining}: {share} of the nearest videos are of the same class")
