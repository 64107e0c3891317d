"""Find the behaviours that recur in recordings without labels, and fit a classifier of these motifs.

Examples:
    cocon motifs --instants rgb=rgb.npz flow=flow.npz --motifs 12 --output motifs.json
    cocon motifs --instants rgb=rgb.npz flow=flow.npz --motifs 12 --motif-names names.csv --output motifs.json
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import parse_inputs
from cocon.config.load import parse_settings
from cocon.config.schema import FolderDataset
from cocon.files import output_file
from cocon.own.commands.arguments import motif_count
from cocon.text.terminal import aligned, say
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.motifs.discovery import find_motifs, write_motifs
from cocon.timelines.motifs.names import read_motif_names
from cocon.timelines.motifs.result import former_motifs
from cocon.timelines.recordings.listing import list_untrimmed


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--instants", nargs="+", required=True, metavar="VIEW=FILE", help="files of `cocon instants`")
    add("--motifs", type=motif_count, required=True, metavar="K", help="the number of motifs")
    add("--motif-names", type=Path, metavar="FILE", help="a table with the columns motif and name")
    add("--dataset", metavar="JSON", help="its section of config.yaml, if its table names groups")
    about = "motifs.json, whose former motifs keep their numbers; the classifier is written beside it"
    add("--output", type=output_file, required=True, help=about)


def run(args: argparse.Namespace) -> None:
    """Write the motifs and their classifier, and print their table."""
    names = read_motif_names(args.motif_names) if args.motif_names else None
    files = parse_inputs(args.instants, "--instants")
    features = {view: StepFeatures.read(file) for view, file in files.items()}
    groups = list_untrimmed(parse_settings(args.dataset, FolderDataset)).groups if args.dataset else {}
    motifs, classifier = find_motifs(
        features, args.motifs, groups, former=former_motifs(args.output), names=names
    )
    write_motifs(args.output, motifs, classifier)
    say("\n".join([aligned(motifs.table()), *motifs.changes, *motifs.warnings]))
