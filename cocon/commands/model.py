"""``cocon model``: write the model of a data set, one folder with all that predict and search need.

Its classifier is fitted on all labelled videos. Without classes it has none: it then embeds and searches.
"""

import argparse
import logging
from pathlib import Path

from cocon.commands.arguments import add_device, add_shards
from cocon.commands.ensemble import parse_inputs
from cocon.config.load import parse_settings
from cocon.files import output_folder

log = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--manifest", type=Path, required=True, help="table of the videos")
    add_shards(parser)
    add("--encoders", type=Path, nargs="+", required=True, metavar="FILE", help="one file per trained view")
    add("--frozen", nargs="+", default=[], metavar="VIEW", help="further views: skeleton, pretrained models")
    add("--features", nargs="+", default=[], metavar="VIEW=FILE", help="what they lack is computed")
    add("--split", help="whose training videos fit the similarity of search; default: the first")
    add("--summary", type=Path, help="summary.json, for the accuracies in the card")
    add("--events", type=Path, help="events.json of `cocon events`, for timelines of untrimmed recordings")
    add("--settings", default="{}", help="JSON or a file: clip, mirror, ensemble_views, linear, ...")
    add("--output", type=output_folder, required=True, help="the output folder; an earlier model is replaced")
    add_device(parser)


def run(args: argparse.Namespace) -> None:
    """Write the folder."""
    from cocon.inference.saved_model.write import ModelSettings, write_model
    from cocon.inference.views.extraction import Machine

    config = write_model(
        args.output,
        args.manifest,
        args.shards,
        args.encoders,
        parse_settings(args.settings, ModelSettings),
        frozen=args.frozen,
        features=parse_inputs(args.features, "--features"),
        split=args.split,
        summary=args.summary,
        events=args.events,
        shard_count=args.shard_count,
        machine=Machine(args.device, args.threads),
    )
    log.info("%s: %d classes; %s", args.output, len(config.classes), ", ".join(config.views))
