r"""Find similar classes, and measure how well the views agree on them.

Examples:
    cocon relations --manifest manifest.csv --features rgb=rgb.h5 flow=flow.h5 --split 1 \
        --output relations.json
    cocon relations --manifest manifest.csv --features rgb=rgb.h5 flow=flow.h5 --split 1 \
        --audit audit.json --output relations.json
"""

import argparse
from collections.abc import Mapping

from cocon.commands.arguments import add_views_of_split, gate_of, parse_inputs
from cocon.config.load import parse_settings
from cocon.datasets.manifest import dataset_name, read_manifest
from cocon.evaluation.relations import relate
from cocon.evaluation.settings import RelationsSettings
from cocon.features.clips.table import Features, read_views
from cocon.files import write_json
from cocon.text.terminal import say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add_views_of_split(parser)
    parser.add_argument("--settings", default="{}", help="relations: JSON or a file")


def run(args: argparse.Namespace) -> None:
    """Write the relations and print how many classes agree."""
    settings = parse_settings(args.settings, RelationsSettings).relations
    tables, split = read_views(parse_inputs(args.features, "--features"), args.manifest, args.split)
    split = gate_of(args, read_manifest(args.manifest)).split(split)
    relations = relate(split, tables, settings)
    write_json(args.output, head_of(args, tables) | relations.document())
    say(f"{relations.agreeing} of {len(relations.classes)} classes agree ({relations.chance:.1f} by chance)")


def head_of(args: argparse.Namespace, tables: Mapping[str, Features]) -> dict[str, object]:
    """Return the entries of a result file that say what was evaluated."""
    dataset = dataset_name(args.manifest)
    pretraining = next(iter(tables.values())).pretraining
    return {"dataset": dataset, "pretraining": pretraining, "split": args.split, "seed": args.seed}
