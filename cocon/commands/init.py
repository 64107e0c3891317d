"""Write untrained encoders, which give the row "random" of every table.

Examples:
    cocon init --views rgb flow --output-dir random
    cocon init --views rgb --output-dir random --seed 1
"""

import argparse

from cocon.commands.arguments import EncodedViews
from cocon.config.load import parse_settings
from cocon.files import output_folder
from cocon.registry.views import VIEWS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon init``."""
    parser.add_argument("--views", nargs="+", choices=EncodedViews(VIEWS), required=True)
    parser.add_argument(
        "--output-dir", type=output_folder, required=True, help="folder for <view>.safetensors"
    )
    parser.add_argument("--settings", default="{}", help="JSON or a file: clip, network")
    parser.add_argument("--seed", type=int, default=0)


def run(args: argparse.Namespace) -> None:
    """Write the encoders."""
    from cocon.training.initialise import InitSettings, write_initial_encoders

    write_initial_encoders(
        args.views, args.output_dir, parse_settings(args.settings, InitSettings), args.seed
    )
