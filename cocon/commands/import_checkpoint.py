"""``cocon import``: turn the checkpoint of another code base into an encoder, for the key ``checkpoints``.

The videos are read only if the checkpoint lacks the statistics of batch norm. These files are understood:

saved by         networks                          views       input, as published
torchvision      r3d_18, mc3_18, r2plus1d_18, s3d  rgb         16 frames of 112 px; S3D 224 px
DPC              2D3D-ResNet-18 and -34            rgb         5 frames of 128 px; ResNet-34 224 px
MemDPC           the same                          rgb, flow   the same
CoCon's authors  the same                          all four    5 frames of 128 px; mask and pose 64 px

An imported encoder sees the recipe's crops and stride, scaled to its network's size and with that network's
normalisation. Its row in a table has only the views of its files, and an ensemble only if it has all views.
Classifiers and the parts that only served the pretraining are dropped. With random weights, our features
differed from those of the repositories' classes by at most 1e-5 of the largest feature.

DPC's pretraining stores no statistics of batch norm, so they are estimated on up to 512 training videos.
torchvision's networks have no aggregator, and get an untrained one. MViT and Swin are not supported, and
neither is a ResNet-50. Flow, masks and heatmaps come from our extractors, which differ from the authors'. A
fine-tuned file of CoCon's authors for rgb cannot be told from one of DPC, and is read as DPC's.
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
