"""Find duplicates between training and test, and shortcuts that give a class away.

With --features, it also finds doubtful labels and draws a learning curve, on the first split.

Examples:
    cocon audit --manifest manifest.csv --shards shards --output audit.json
    cocon audit --manifest manifest.csv --shards shards --features rgb=rgb.h5 --output audit.json

A shortcut is named if frame size, frame rate, length or codec alone predict a class, or if all clips of one
file format or fixed camera have the same class. A public dataset cannot be changed, so its findings are no
warnings, but stand under a heading such as "About UCF101".
"""

import argparse
from dataclasses import replace
from pathlib import Path

from cocon.classifiers.clips.direction import oriented
from cocon.classifiers.clips.self_training import unlabelled_ids
from cocon.commands.arguments import EncodedViews, add_shards, parse_inputs
from cocon.config.load import parse_settings
from cocon.data.signal_clips import open_view
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import read_manifest
from cocon.evaluation.audit import Audit, write_audit
from cocon.evaluation.duplicates import find_duplicates
from cocon.evaluation.label_quality import check_labels
from cocon.evaluation.settings import EnsembleSettings
from cocon.evaluation.shortcuts import find_shortcuts
from cocon.features.clips.table import read_views
from cocon.files import output_file
from cocon.registry.views import PHOTOGRAPH, VIEWS
from cocon.text.terminal import say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--manifest", type=Path, required=True, help="table of the videos")
    add_shards(parser)
    add(
        "--view",
        choices=EncodedViews(VIEWS),
        default=PHOTOGRAPH,
        help="the view whose frames are compared; default: rgb",
    )
    add("--splits", nargs="+", default=["1"], metavar="SPLIT", help="names of the splits; default: 1")
    add("--features", nargs="+", default=[], metavar="VIEW=FILE", help="features of the ensemble's views")
    add("--settings", default="{}", help="JSON or a file: ensemble, ensemble_views, linear")
    add("--output", type=output_file, required=True, help="the .json file to write")


def run(args: argparse.Namespace) -> None:
    """Write the findings, and print their numbers."""
    settings = parse_settings(args.settings, EnsembleSettings)
    files = parse_inputs(args.features, "--features")
    videos = read_manifest(args.manifest)
    shards = open_view(args.shards, args.view, args.shard_count)
    shards.check_videos(videos)
    splits = [labelled_split(videos, name, need_test=False) for name in args.splits]
    audit = Audit(find_duplicates(shards, [split for split in splits if split.test], videos))
    for name, duplicates in audit.duplicates.items():
        copies = len(duplicates.copies)
        counts = f"{copies:,} are copies, {len(duplicates.same_scene):,} more may show the same scene"
        say(f"split {name}, test videos that match a training video: {counts}")
    if files:
        features, split = read_views(files, args.manifest, args.splits[0], need_test=False)
        features = oriented(features, videos, split.name)
        groups = {video.id: video.group for video in videos}
        unlabelled = unlabelled_ids(videos, split.name)
        audit = replace(
            check_labels(split, groups, features, settings, unlabelled), duplicates=audit.duplicates
        )
        say(f"possible label errors: {len(audit.label_issues):,}")
    shortcuts = find_shortcuts(shards, videos, splits[0])
    for sentence in shortcuts:
        say(sentence)
    write_audit(replace(audit, shortcuts=shortcuts), args.output)
