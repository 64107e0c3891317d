"""Get a public dataset, or check any dataset before a long run.

Examples:
    cocon data get hmdb51
    cocon data check hmdb51
"""

import argparse
import logging
from pathlib import Path
from typing import Any

from cocon.commands.arguments import add_dataset, configuration
from cocon.config.load import parse_settings
from cocon.config.schema import AnyDataset
from cocon.errors import ConfigError
from cocon.files import output_file, write_json

log = logging.getLogger(__name__)

_GET = """Download and unpack UCF101, HMDB51 or Kinetics-400, or unpack your own archives. It resumes.

HMDB51 comes from its authors' account at huggingface.co, or from your HF_ENDPOINT. Downloads are verified
by their sha256, except those of Kinetics-400. Test a rar file of your own with `unrar t`, since
libarchive does not verify all of it.

Examples:
    cocon data get hmdb51
    cocon data get ucf101 --from UCF101.rar lists/
"""
_CHECK = """Count the videos of every class and split, and list missing, broken, short and duplicate ones.

The exit status is 2 if a fault would affect the accuracies. An interrupted check resumes.

Examples:
    cocon data check ucf101 --processes 8
    cocon data check videos --configfile videos.yaml --no-decode
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon data``."""
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    get = actions.add_parser("get", help="download and unpack a public dataset", description=_GET)
    add_dataset(get)
    get.add_argument(
        "--from",
        dest="own",
        type=Path,
        nargs="+",
        default=[],
        metavar="PATH",
        help="use your archives, or folders with archives or files, instead of downloading",
    )
    get.add_argument("--only-lists", action="store_true", help="download the official lists, and no videos")
    get.add_argument("--keep", action="store_true", help="do not remove downloaded archives")
    get.add_argument("--settings", help="the dataset's section as JSON, instead of --config")
    get.add_argument("--output", type=output_file, help="write a receipt, JSON")

    check = actions.add_parser("check", help="find faults", description=_CHECK)
    add_dataset(check)
    check.add_argument(
        "--no-decode", dest="decode", action="store_false", help="do not read the files: takes seconds"
    )
    check.add_argument("--processes", type=int, default=1, metavar="N", help="files read in parallel")
    check.add_argument(
        "--output",
        type=output_file,
        help="the manifest with all columns (default: <results>/NAME/checked.csv)",
    )


def run(args: argparse.Namespace) -> None:
    """Do one action with one data set."""
    if args.action == "get":
        _get(args)
    else:
        _check(args)


def _get(args: argparse.Namespace) -> None:
    from cocon.datasets.public.get import get

    settings: Any
    if args.settings:
        settings = parse_settings(args.settings, AnyDataset).root
    else:
        settings = configuration(args).datasets[args.dataset]
    receipt = get(settings, own=args.own, keep=args.keep, only_lists=args.only_lists)
    present = f"{receipt['videos']:,}"
    listed = f"{receipt['listed']:,}"
    log.info("%s: %s of %s videos are in %s", args.dataset, present, listed, settings.videos)
    if args.output:
        write_json(args.output, receipt)


def _check(args: argparse.Namespace) -> None:
    from cocon.datasets.check import check
    from cocon.datasets.frame_folders import reading_of

    config = configuration(args)
    if getattr(config.datasets[args.dataset], "in_place_of_videos", ""):
        raise ConfigError(
            f"this checks videos, and {args.dataset} has none",
            f"`cocon run eval_{args.dataset} -n` checks its table and the columns of its files",
        )
    recipe = config.recipe_of(args.dataset)
    with reading_of(config.datasets[args.dataset]).applied():
        check(
            config.datasets[args.dataset],
            args.output or config.results / args.dataset / "checked.csv",
            min_frames=recipe.clip.frames,
            fps=recipe.extraction.fps,
            decode=args.decode,
            processes=args.processes,
        )
