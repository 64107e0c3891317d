"""Fit the classifier of timelines on annotated recordings, and measure it on held-out time.

Examples:
    cocon events --table events.csv --instants rgb=rgb.npz flow=flow.npz --output events
    cocon events --table events.csv --instants rgb=rgb.npz flow=flow.npz --frame-rate 30 --output events
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import parse_inputs
from cocon.config.load import parse_settings
from cocon.config.schema import FolderDataset
from cocon.files import output_folder
from cocon.registry.protocols import STEP
from cocon.text.terminal import say
from cocon.timelines.evaluation.agreement import agreement_of
from cocon.timelines.evaluation.protocol import train, train_unmeasured, write_trained
from cocon.timelines.evaluation.result import Evaluation, Unmeasured
from cocon.timelines.evaluation.summary import format_evaluation
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.motifs.result import MOTIFS, former_motifs
from cocon.timelines.recordings.events import read_events
from cocon.timelines.recordings.listing import list_untrimmed
from cocon.timelines.workflow.time_step import frames_of


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--table", type=Path, required=True, help="the annotated time, from `cocon index --events`")
    add("--instants", nargs="+", required=True, metavar="VIEW=FILE", help="files of `cocon instants`")
    add("--framing", default="centre", help="clip.framing of the encoders, for the cost of views")
    add("--no-accuracy", metavar="TEXT", help="measure nothing, and say why: the encoders have seen all time")
    add(
        "--frame-rate",
        type=float,
        help="the videos' frame rate, to score point events; default: one frame per time step",
    )
    add("--dataset", metavar="JSON", help="its section of config.yaml, for its observers and frame rates")
    add("--seen-views", nargs="+", default=[], help="training views that pretraining saw of held-out groups")
    add("--threads", type=int, default=1, help="classifiers that are fitted at once")
    add("--output", type=output_folder, required=True, help="folder for the classifiers and events.json")


def run(args: argparse.Namespace) -> None:
    """Write the classifiers and their evaluation, and print that."""
    features = {
        view: StepFeatures.read(file) for view, file in parse_inputs(args.instants, "--instants").items()
    }
    rows = read_events(args.table)
    frame = 1 / args.frame_rate if args.frame_rate else None
    section = parse_settings(args.dataset, FolderDataset) if args.dataset else None
    listed = list_untrimmed(section) if section and section.untrimmed else None
    frames: dict[str, float] | float | None = frame
    if listed:  # each recording has a frame rate of its own
        frames = {row.recording: frame or STEP for row in rows} | frames_of(listed)
    threads = max(1, args.threads)
    evaluation: Evaluation | Unmeasured
    if args.no_accuracy:
        evaluation, classifiers = train_unmeasured(
            rows, features, args.framing, frames, threads, args.no_accuracy
        )
    else:
        evaluation, classifiers = train(rows, features, args.framing, frames, threads)
        motifs = former_motifs(args.table.parent / MOTIFS)
        from_motifs = bool(motifs and motifs.are_source_of(rows))
        doubts = {"seen_views": tuple(args.seen_views), "from_motifs": from_motifs}
        evaluation = evaluation.model_copy(update=doubts)
    if section:
        agreement = agreement_of(section, frame or evaluation.time_step)
        evaluation = evaluation.model_copy(update={"agreement": agreement})
    write_trained(args.output, evaluation, classifiers)
    say(format_evaluation(evaluation))
