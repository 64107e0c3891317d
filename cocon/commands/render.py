"""Render the demo dataset, a small set with two persons per frame, or a recording of several actions.

Examples:
    cocon render --recording wave walk squat --root data/new
    cocon render --persons 2 --root data/two_persons
"""

import argparse

from cocon.config.load import parse_settings
from cocon.config.schema import DemoDataset
from cocon.datasets.demo import ACTIONS
from cocon.errors import CoConError
from cocon.files import output_folder
from cocon.renderer.demo import render


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument("--settings", help="the dataset's section of config.yaml, as JSON")
    parser.add_argument("--root", type=output_folder, help="output folder, instead of `root` in the settings")
    instead = parser.add_mutually_exclusive_group()
    instead.add_argument(
        "--persons",
        type=int,
        choices=(1, 2),
        default=1,
        help="2: instead of the dataset, render twelve clips of two persons each, to score backends that "
        "find several persons; uses only the seed of the settings (default: 1)",
    )
    instead.add_argument(
        "--recording",
        nargs="+",
        choices=ACTIONS,
        metavar="ACTION",
        help="instead of the dataset, render recording.mp4, in which a new person does these actions in a "
        "row, and recording.csv with their true times; uses only the seed of the settings. The actions: "
        + ", ".join(ACTIONS),
    )
    parser.add_argument("--processes", type=int, default=1, help="clips that are rendered in parallel")


def run(args: argparse.Namespace) -> None:
    """Render the clips that do not exist yet."""
    settings = parse_settings(args.settings, DemoDataset) if args.settings else None
    seed = settings.seed if settings else 0
    if (args.recording or args.persons == 2) and not args.root:
        option = "--recording" if args.recording else "--persons 2"
        raise CoConError(f"{option} needs a folder", "give it by --root")
    if args.recording:
        from cocon.renderer.recording import render_recording

        render_recording(args.root, args.recording, seed)
    elif args.persons == 2:
        from cocon.renderer.pairs import render_pairs

        render_pairs(args.root, seed, args.processes)
    elif settings:
        render(settings.model_copy(update={"root": args.root or settings.root}), args.processes)
    else:
        raise CoConError("--settings is missing", "give the dataset's section of config.yaml, as JSON")
