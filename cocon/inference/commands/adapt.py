"""Adapt a model or a bundle to another camera or place, from footage of it. The first model stays as it is.

Give 30 clips or more, or some minutes of uncut video, in which every class occurs. They need no labels,
but one per class helps: put such clips into folders with the names of their classes. If the model sees no
clear difference from its training, only your labels change its answers.

Examples:
    cocon adapt ward_b/ --model results/videos/model --output ward_b_model
    cocon adapt monday.mp4 acted/ --model results/videos/model --output ward_b_model

Unless every class has a label, adapting needs eight clips, and two per class. It refuses footage in which
nothing varies, and fully labelled footage that lacks half of the classes. A video is cut into clips if it is
longer than both 10 s and four training clips.
"""

from __future__ import annotations

import argparse
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.commands.arguments import add_batch_size, add_device, add_interpreters
from cocon.files import output_folder
from cocon.inference.commands.arguments import IncompleteError, machine_of
from cocon.inference.views.worker import head_start
from cocon.own.commands.arguments import add_columns, add_views, columns_of, videos_of, views_of
from cocon.text.terminal import aligned, printable, say

if TYPE_CHECKING:
    from cocon.inference.adaptation.adapt import Outcome


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("videos", nargs="+", metavar="VIDEO", help="video files, folders or tables of one camera or place")
    add("--model", type=Path, required=True, metavar="FOLDER", help="results/<name>/model, or a bundle")
    about = "the new model; an earlier adaptation there is replaced"
    add("--output", type=output_folder, required=True, metavar="FOLDER", help=about)
    add_columns(parser)
    add_views(parser)
    add_interpreters(parser)
    add_batch_size(parser)
    add_device(parser)


def run(args: argparse.Namespace) -> None:
    """Write the adapted model, and print how its answers have changed."""
    with head_start(args.threads):
        outcome = _adapt(args)
    _describe(outcome, args.output)
    if outcome.unreadable:
        first = list(outcome.unreadable.items())[:5]
        listed = "".join(f"\n    {video}: {reason}" for video, reason in first)
        raise IncompleteError(f"{len(outcome.unreadable):,} of the videos cannot be read:{listed}")


def _adapt(args: argparse.Namespace) -> Outcome:
    from cocon.inference.adaptation.adapt import adapt_model, check_adaptable
    from cocon.inference.observed import with_signals
    from cocon.inference.readings import reading_for
    from cocon.inference.saved_model.load import Model
    from cocon.own.labels.folders import with_folder_labels

    with Model(args.model, machine_of(args), args.batch_size) as model:
        check_adaptable(model)
        with reading_for(model.config, views_of(args)).applied():
            labels = None if model.untrimmed else model.config.label_reader(columns_of(args))
            videos = with_signals(videos_of(args, model.config.reads_signals, labels), model, views_of(args))
            videos = with_folder_labels(videos, model.config.classes, quiet=model.untrimmed)
            return adapt_model(model, videos, args.output)


def _describe(outcome: Outcome, output: Path) -> None:
    from cocon.inference.saved_model.adapted import amount_in_words

    adaptation = outcome.adaptation
    say(f"{adaptation.footage}: {amount_in_words(adaptation)}\n")
    if outcome.answers:
        rows = [
            [printable(name), str(before), str(after)] for name, (before, after) in outcome.answers.items()
        ]
        say(aligned([["answer", "clips before", "clips now"], *rows], left=1) + "\n")
    if adaptation.is_new_place and adaptation.labelled_clips < adaptation.clips:
        say("Adapting assumes that every class occurs. If these counts are far from the truth, film the")
        say("missing classes, put a clip of each class into a folder of that name, and adapt again.\n")
    timeline = "" if outcome.answers else " --timeline"
    model = printable(shlex.quote(str(output)))
    say(f"model: {model}; its accuracy there has not been measured")
    say(f"  label new videos: cocon predict NEW_VIDEOS --model {model}{timeline}")
    table = "" if outcome.answers else " --table EVENTS"
    say(f"  measure it:       cocon predict LABELLED_VIDEOS --model {model}{timeline} --evaluate{table}")
