"""Compute embeddings of videos with a model, an exported encoder, or pretrained models.

The same command computes only the videos that are new or changed.

Examples:
    cocon embed new/ --model results/videos/model --per-window --output new.h5
    cocon embed clips/ --encoder exported/ --output embeddings.npz
"""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.commands.arguments import add_batch_size, add_device, add_interpreters, model_names, warn_if_given
from cocon.errors import ConfigError, DatasetError
from cocon.files import output_file
from cocon.inference.commands.arguments import IncompleteError, add_jobs, machine_beside_jobs, without_outputs
from cocon.own.commands.arguments import add_columns, add_views, videos_of, views_of

if TYPE_CHECKING:
    from cocon.inference.embedding import EmbeddingSpace


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("videos", nargs="*", metavar="VIDEO", help="files, folders or tables; paths, as given, are the ids")
    add(
        "--manifest",
        type=Path,
        help="table with the columns id, path and perhaps start, end, instead of VIDEO ...",
    )
    source = parser.add_mutually_exclusive_group(required=True).add_argument
    source("--model", type=Path, metavar="FOLDER", help="results/<name>/model: the vectors of its search")
    source("--encoder", type=Path, help="folder written by `cocon export`")
    about = "pretrained models: xclip, dinov2, vjepa2, mobilenet, names on the hub or folders, with commas"
    source("--published-models", type=model_names, metavar="NAMES", help=about)
    add("--output", type=output_file, required=True, help=".h5, .npz or .csv")
    add("--views", nargs="+", metavar="VIEW", help="some of the encoder's views; default: all")
    add(
        "--per-window",
        action="store_true",
        help="write a row per window, with its time, instead of a row per video",
    )
    add_jobs(parser)
    add_columns(parser)
    add_views(parser)
    add_batch_size(parser)
    add("--at-once", type=int, default=32, help="videos in $TMPDIR at a time")
    add_device(parser, threads="threads of this process and of the extraction")
    add_interpreters(parser)


def run(args: argparse.Namespace) -> None:
    """Embed the videos and write the rows."""
    from cocon.datasets.manifest import read_manifest
    from cocon.export.embeddings import check_output
    from cocon.inference.archive.computing import Computing
    from cocon.inference.outputs.kept_embeddings import embed_pending, in_lines, write_kept

    if bool(args.videos) == bool(args.manifest):
        raise ConfigError("give either videos or --manifest")
    check_output(args.output)
    computing = Computing(args)
    if args.manifest:
        warn_if_given(args, "--column", "the columns of a manifest have fixed names")
    # Whether the files are videos depends on what was trained. Pretrained models load slowly, so they wait.
    space = None if args.published_models else _space(args)
    reads_signals = bool(space and space.reads_signals)
    videos = read_manifest(args.manifest) if args.manifest else videos_of(args, reads_signals)
    if reads_signals:
        videos = without_outputs(videos, [args.output]) or videos
    if len({video.id for video in videos}) < len(videos):
        raise DatasetError(f"{args.manifest} has an id twice")
    space = space or _space(args)
    videos = space.with_files(videos)
    with space.features:
        kept = embed_pending(space, videos, computing, args.output, args.per_window, args.at_once)
    if args.part:
        return
    skipped = write_kept(args.output, kept, space.description)
    if skipped:
        raise IncompleteError(f"{len(skipped)} of {len(videos)} videos left out:{in_lines(skipped)}")


def _space(args: argparse.Namespace) -> EmbeddingSpace:
    """Return what computes the embeddings: an exported encoder, a model or pretrained models."""
    from cocon.inference.embedding import space_of_model, space_of_published
    from cocon.inference.saved_model.load import Model

    machine = machine_beside_jobs(args)
    if args.encoder:
        from cocon.inference.encoder import load_encoder, space_of_encoder

        encoder = load_encoder(args.encoder, machine.device)
        return space_of_encoder(encoder, args.views, machine, args.batch_size, views_of(args))
    if args.views:
        raise ConfigError("--views chooses among the views of an --encoder", "leave it out")
    if args.model:
        return space_of_model(Model(args.model, machine, args.batch_size), views_of(args))
    warn_if_given(args, "--batch-size --view --rate --read-as", "it does not apply to pretrained models")
    return space_of_published(args.published_models, machine)
