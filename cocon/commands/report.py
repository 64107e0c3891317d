"""Write all results into one HTML file. Its example videos are never selected by their result.

Examples:
    cocon report --results results/demo
    cocon report --results results/demo --pretraining random --output random.html
"""

import argparse
import logging
import os
from pathlib import Path

from cocon.commands.arguments import EncodedViews, add_shards
from cocon.config.load import parse_settings
from cocon.errors import ConfigError
from cocon.files import output_file
from cocon.registry.views import VIEWS
from cocon.report.settings import ReportSettings

log = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon report``."""
    parser.add_argument("--results", type=Path, required=True, help="folder results/<dataset>")
    parser.add_argument("--manifest", type=Path, help="table of the videos; default: <results>/manifest.csv")
    add_shards(parser, required=False, help="folder with one folder per view; default: <results>/shards")
    parser.add_argument("--summary", type=Path, help="collected accuracies; default: <results>/summary.json")
    parser.add_argument(
        "--encoders", type=Path, help="folder with one folder per pretraining; default: <results>/pretrain"
    )
    parser.add_argument("--settings", default="{}", help="the recipe and the seed of the run: JSON or a file")
    parser.add_argument("--output", type=output_file, help="output file; default: <results>/report.html")
    parser.add_argument("--title", default="", help="name of the dataset; default: that of the folder")
    parser.add_argument(
        "--views",
        nargs="+",
        choices=EncodedViews(VIEWS),
        default=(),
        help="trained views to show; default: all",
    )
    parser.add_argument(
        "--pretraining",
        default="",
        help="pretraining that curves, confusion and neighbours show; default: that of the saved model",
    )


def run(args: argparse.Namespace) -> None:
    """Write the report; it lists missing inputs.

    Raises:
        ConfigError: when the results folder does not exist.
    """
    from cocon.report.build import write_report
    from cocon.report.inputs import Inputs, Training
    from cocon.workflow.records.runs import code_of_run, records_of_trainings, settings_file
    from cocon.workflow.records.store import RUN_VARIABLE

    if not args.results.is_dir():
        raise ConfigError(f"there is no folder {args.results}", "run the workflow first, with `cocon run`")
    encoders = args.encoders or args.results / "pretrain"
    trainings = {
        name: Training(record.get("with", {}), code_of_run(encoders.parent, record.get("run", "")))
        for name, record in records_of_trainings(encoders).items()
    }
    inputs = Inputs(
        args.results,
        manifest=args.manifest,
        shards=args.shards,
        shard_count=args.shard_count,
        summary=args.summary,
        title=args.title,
        views=args.views,
        pretraining=args.pretraining,
        encoders=encoders,
        settings=parse_settings(args.settings, ReportSettings),
        trainings=trainings,
        kept_settings=settings_file(args.results, os.environ.get(RUN_VARIABLE, "")),
    )
    output = args.output or args.results / "report.html"
    write_report(inputs, output)
    log.info("%s: %.1f MB", output, output.stat().st_size / 1e6)
