"""Draw a figure that fits the column of a paper, and print its caption.

Name a panel by its words, such as cocon/L_sync. A title may follow after a colon. With --logs, the figure
shows whether trainings find videos of the same class.

Examples:
    cocon curves --ablation ablation_labels.json --figure linear --output labels.pdf
    cocon curves --ablation ablation_a.json --panels cocon/L_sync --output loss.pdf
"""

import argparse
import logging
from pathlib import Path

from cocon.evaluation.ablation import read_ablation
from cocon.evaluation.ablation_trainings import TRAINING_FIGURE
from cocon.files import output_file
from cocon.text.brace_paths import expanded
from cocon.text.terminal import say

log = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--ablation", type=Path, metavar="JSON", help="a file ablation_<name>.json")
    source.add_argument(
        "--logs",
        nargs="+",
        metavar="JSONL",
        help="<pretraining>/log.jsonl and stage1/<view>.log.jsonl, of any number of seeds",
    )
    add = parser.add_argument
    about = f"with --ablation: {TRAINING_FIGURE}, or a protocol for its accuracy over the swept number"
    add("--figure", default=TRAINING_FIGURE, help=about)
    about = "the panels, in this order; default: all but the terms of the loss"
    add("--panels", nargs="+", default=[], metavar="WORDS", help=about)
    about = "a style of matplotlib, by its file or its name; figure.figsize is the size of a row of panels"
    add("--style", action="append", default=[], help=about)
    add("--output", required=True, type=output_file, help="the .pdf, .png or .svg to write")


def run(args: argparse.Namespace) -> None:
    """Draw the figure."""
    # Importing matplotlib takes a second, which the help need not wait for.
    from cocon.report import ablation_figures, paper_figure, same_class_figure

    paper_figure.check_format(args.output)
    if args.ablation and args.figure == TRAINING_FIGURE:
        charts = ablation_figures.training_charts(read_ablation(args.ablation))
        if not charts.panels:
            log.warning("%s is empty, since the ablation has no logs of trainings", args.output)
    elif args.ablation:
        charts = ablation_figures.sweep_charts(read_ablation(args.ablation), args.figure)
    else:
        logs = [same_class_figure.read_log(Path(path)) for path in dict.fromkeys(expanded(args.logs))]
        curves = same_class_figure.curves_of(logs)
        if not curves:
            log.warning("%s: no log has measurements; train with probe_every", args.output)
        for curve in curves:
            spread = f" ± {100 * curve.sds[-1]:.1f}" if curve.sds else ""
            share = f"{100 * curve.means[0]:.1f} to {100 * curve.means[-1]:.1f}{spread} %"
            say(f"{curve.view}, {curve.training}: {share} of the nearest videos are of the same class")
        charts = same_class_figure.charts_of(curves, logs)
    paper_figure.write_figure(args.output, charts.choose(args.panels), args.style)
    say(charts.caption)
