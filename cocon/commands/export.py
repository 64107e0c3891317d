"""Write encoders, their settings and a model card into one folder, which works without the training data.

With --format, PyTorch runs them without CoCon, except for encoders of tracks, of sensors and of the setting
`checkpoints`. torchvision lacks the paper's 2D3D-ResNet, and its classifier is written as zeros.

Examples:
    cocon export --encoders pretrain/cocon/*.safetensors --output exported
    cocon export --encoders pretrain/cocon/rgb.safetensors --output exported --format pt2

torchvision's networks end with a ReLU that ours lack, so the printed code removes it.
"""

import argparse
import logging
from pathlib import Path

from cocon.commands.arguments import add_shards
from cocon.export.config import FORMATS, POOLINGS
from cocon.files import output_folder
from cocon.text.terminal import say

log = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--encoders", type=Path, nargs="+", required=True, metavar="FILE", help="encoders, one file per view")
    add(
        "--output",
        type=output_folder,
        required=True,
        help="the output folder; an earlier export is replaced",
    )
    add(
        "--format",
        choices=FORMATS,
        help="also write each network for use without CoCon, and print how; pt2: VIEW.pt2, for "
        "torch.export.load; torchvision: VIEW.pth, a state dict, where torchvision has the same network",
    )
    add_shards(
        parser,
        required=False,
        help="folder with one folder of shards per view; for checkpoints that do not say how their views "
        "were extracted (those of `cocon init`)",
    )
    add(
        "--embedding",
        choices=POOLINGS,
        default="encoder",
        help="which features of `cocon features`; probe: all; default: encoder, as in published retrieval",
    )
    add(
        "--framing",
        choices=("centre", "whole", "persons", "mask"),
        default="",
        help="the crops to use if those of the training follow a view that is not among the encoders",
    )
    add("--settings", default="{}", help="JSON or a file: observed, namings, untrimmed")
    add("--dataset", default="", help="name of the training data, for the card")
    add("--summary", type=Path, help="summary.json, for the accuracies in the card")
    add("--licence", default="", help="licence of the weights, for the card")


def run(args: argparse.Namespace) -> None:
    """Write the folder."""
    from cocon.config.load import parse_settings
    from cocon.export.observed import ObservedSettings
    from cocon.export.other_formats import usage
    from cocon.export.write import export

    config = export(
        args.encoders,
        args.output,
        shards=args.shards,
        shard_count=args.shard_count,
        pooling=args.embedding,
        dataset=args.dataset,
        summary=args.summary,
        licence=args.licence,
        framing=args.framing,
        file_format=args.format,
        observed=parse_settings(args.settings, ObservedSettings),
    )
    log.info("%s: %s, %s", args.output, config.pretraining, ", ".join(config.views))
    if args.format:
        say(usage(args.output, args.format, config))
