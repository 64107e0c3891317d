r"""Measure the accuracy of a logistic regression on the frame size alone.

Examples:
    cocon sizes --manifest manifest.csv --shards shards --view rgb --split 1 --output sizes.json
    cocon sizes --manifest manifest.csv --shards shards --view rgb --split 1 --audit audit.json \
        --output sizes.json
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import add_left_out, add_shards, gate_of
from cocon.files import output_file, write_json
from cocon.registry.views import VIEWS
from cocon.text.terminal import say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--manifest", required=True, type=Path, help="table of the videos")
    add_shards(parser)
    add("--view", required=True, choices=tuple(VIEWS), help="view whose shards provide the sizes")
    add("--split", required=True, help="name of the split, for instance 1")
    add_left_out(parser)
    add("--output", required=True, type=output_file, help=".json")


def run(args: argparse.Namespace) -> None:
    """Read the tables of the shards, fit, and write the accuracy."""
    from cocon.datasets.labelled_split import labelled_split
    from cocon.datasets.manifest import read_manifest
    from cocon.evaluation.linear import classes_by_size
    from cocon.shards import ShardSet

    videos = read_manifest(args.manifest)
    shards = ShardSet.of_folder(args.shards / args.view, args.shard_count)
    shards.check_videos(videos)
    rows = [row for row in shards.videos.values() if row.usable and row.source_width and row.source_height]
    sizes = {row.id: (row.source_width, row.source_height) for row in rows}
    result = classes_by_size(gate_of(args, videos).split(labelled_split(videos, args.split)), sizes)
    write_json(args.output, vars(result))
    say(
        f"{result.sizes} sizes; {100 * result.top1:.1f} % of {result.n} test videos are classified "
        "correctly by size alone"
    )
