r"""Measure how similar the test videos of one class are, in each view.

Examples:
    cocon neighbours --manifest manifest.csv --features rgb=rgb.h5 flow=flow.h5 --split 1 \
        --output neighbours.json
    cocon neighbours --manifest manifest.csv --features rgb=rgb.h5 flow=flow.h5 --split 1 \
        --audit audit.json --output neighbours.json
"""

import argparse

from cocon.commands.arguments import add_views_of_split, gate_of, parse_inputs
from cocon.commands.relations import head_of
from cocon.datasets.labelled_split import groups_in
from cocon.datasets.manifest import read_manifest
from cocon.evaluation.relations import likeness
from cocon.features.clips.table import read_views
from cocon.files import write_json
from cocon.text.terminal import say
from cocon.training.class_similarity import NEAREST


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add_views_of_split(parser)


def run(args: argparse.Namespace) -> None:
    """Write the figures of each view and print them."""
    tables, split = read_views(parse_inputs(args.features, "--features"), args.manifest, args.split)
    split = gate_of(args, read_manifest(args.manifest)).split(split)
    groups = groups_in(args.manifest)
    similarities = {view: likeness(table, split, groups) for view, table in tables.items()}
    views = {view: vars(similarity) for view, similarity in similarities.items()}
    write_json(args.output, head_of(args, tables) | {"nearest": NEAREST, "views": views})
    for view, similarity in similarities.items():
        if similarity.share is None or similarity.chance is None:
            say(f"{view}: no two test videos of one class can be compared")
        else:
            figures = f"{100 * similarity.share:.1f} % ({100 * similarity.chance:.1f} by chance)"
            say(f"{view}: of the nearest videos, {figures} are of the same class")
