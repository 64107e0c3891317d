"""Fit the classifier of timelines on annotated recordings, and measure it on held-out time.

The pretraining leaves out the held-out time, and 3 s to either side. A new recording can join the test, or
replace the quarters of recordings. Unless the table has test rows, the test is chosen again, and the encoders
are pretrained again, in two cases. One is that your groups join recordings, and a whole group can be tested
while none is yet. The other is that you have annotated some of every held-out recording, but marked no event
there. In results/<name>/events.csv, the split is empty for time that only the saved model learns. If the
held-out time has no event, events.json has no_accuracy, and the model's metrics_ is empty.

events.json has the following metrics, in which unknown time never counts:
  frame accuracy    the share of frames, ten a second, with exactly the right classes; without point events
  frame F1, AP      a class's F1 and average precision over frames; the model's are their means over classes
  F1@0.1, 0.25, 0.5 segmental F1 (Lea et al. 2017): a found event is right if its intersection over union with
                    a true event of its class reaches this value, and a point event within 0.5 s
  points            precision, recall and F1: each true point is paired with at most one found point, within
                    two frames and within 0.5 s; a found time counts as its nearest frame
  count error       the errors in each recording's number of points, summed, as a share of all true points
  edit              the agreement in the order of classes, averaged over recordings:
                    100 * (1 - Levenshtein distance / longer sequence)
  boundary error    the median distance of starts and ends from the true ones; boundaries beside unknown time
                    count only if a class has no others
  false alarms      per hour: found events that touch no true event of their class
  false seconds     per hour: the time in which a class is found but is not happening

summary.json compares the views, pretrained and untrained, by their probe accuracy, which is the frame
accuracy of a smaller classifier.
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
