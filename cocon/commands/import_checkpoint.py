"""``cocon import``: turn the checkpoint of another code base into an encoder, for the key ``checkpoints``.

The videos are read only if the checkpoint lacks the statistics of batch norm.
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import add_device, add_shards
from cocon.config.load import parse_settings
from cocon.files import output_file
from cocon.registry.views import VIEWS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--name", required=True, help="the name of its row in tables")
    add("--view", choices=VIEWS, required=True)
    add("--settings", required=True, help="JSON or a file: checkpoint, clip")
    add("--manifest", type=Path, required=True, help="table of the videos")
    add("--split", default="1", help="the split whose training videos give the statistics")
    add_shards(parser)
    add("--seed", type=int, default=0)
    add("--output", type=output_file, required=True, help="the .safetensors file of the encoder")
    add_device(parser)


def run(args: argparse.Namespace) -> None:
    """Write the encoder."""
    from cocon.evaluation.import_checkpoint import ImportJob, ImportSettings, import_checkpoint
    from cocon.training.devices import world

    settings = parse_settings(args.settings, ImportSettings)
    job = ImportJob(
        args.name, args.view, settings, args.manifest, args.split, args.shards, args.shard_count, args.seed
    )
    with world(args.device, args.threads) as process:
        import_checkpoint(job, args.output, process.device)
