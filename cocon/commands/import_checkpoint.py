r"""Turn the checkpoint of another code base into an encoder, for the key `checkpoints`.

The encoder sees the recipe's crops and stride, at its published size and normalisation: 16 frames of 112
px for torchvision (S3D: 224 px), and else 5 frames of 128 px (ResNet-34: 224 px; mask and pose: 64 px).
Missing statistics of batch norm, as in DPC's files, are estimated on up to 512 training videos.

Examples:
    cocon import --name dpc --view rgb --settings dpc.json --manifest manifest.csv --shards shards \
        --output rgb.safetensors
    cocon import --name memdpc --view flow --settings memdpc.json --manifest manifest.csv \
        --shards shards --output flow.safetensors

Classifiers and the parts that only served the pretraining are dropped. With random weights, our features
differ from those of the repositories' classes by at most 1e-5 of the largest feature. A fine-tuned file of
CoCon's authors for rgb cannot be told from one of DPC, and is read as DPC's.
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
