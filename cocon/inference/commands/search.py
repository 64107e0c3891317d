"""Find the videos or moments that are most like an example or a text.

An example's score is the weighted mean of the views' cosines, and a text's is its cosine in xclip, which
a project of recordings downloads at its first such search. Without --view, only the videos are compared.

Examples:
    cocon search match.mp4@1:02-1:05 --in results/videos --output found.html
    cocon search "somebody draws a bow" --in results/videos -k 3
"""

import argparse
import logging
from pathlib import Path

from cocon.commands.arguments import add_device, add_interpreters, add_shards
from cocon.errors import ConfigError
from cocon.files import output_file
from cocon.inference.commands.arguments import machine_of
from cocon.own.commands.arguments import add_views, views_of
from cocon.text.terminal import aligned, printable, say

log = logging.getLogger(__name__)

_COLUMNS = ["video", "start", "end", "score"]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("query", metavar="QUERY", help="a video, a range of one (clip.mp4@12-15.5), or an English text")
    about = "results/<name> of a project, or a .h5 or .npz file of `cocon embed`"
    add("--in", dest="place", type=Path, metavar="PATH", help=about)
    add("-k", "--top-k", dest="k", type=int, default=10, help="number of results (default 10)")
    about = "what is ranked in a project; default: videos for a whole video, else windows"
    add("--rank", choices=("videos", "windows"), help=about)
    about = ".csv, or .html for a page of thumbnails; may be repeated. Default: the terminal"
    add("--output", type=output_file, action="append", default=[], metavar="FILE", help=about)
    about = "for a file of `cocon embed` that lacks the example: the encoder that it was made with"
    add("--encoder", type=Path, metavar="FOLDER", help=about)
    about = "the same for a model that has moved; without --in: search the model's project"
    add("--model", type=Path, metavar="FOLDER", help=about)
    add_shards(parser, required=False, help="the project's shards, if they are not in results/<name>/shards")
    add_views(parser)
    add_device(parser)
    add_interpreters(parser)


def run(args: argparse.Namespace) -> None:
    """Search, and print or write the rows."""
    from cocon.inference.retrieval.hits import check_format
    from cocon.inference.retrieval.search import search

    if not args.place and not args.model:
        raise ConfigError(
            "there is nothing to search", "give --in results/<name>, or a file of `cocon embed`"
        )
    for path in args.output:
        check_format(path)
    hits = search(
        args.query,
        args.place or args.model,
        args.k,
        machine_of(args),
        rank=args.rank,
        model=args.model if args.place else None,
        encoder=args.encoder,
        shards=args.shards,
        shard_count=args.shard_count,
        views=views_of(args),
    )
    if not args.output:
        rows = [
            [printable(hit.video), f"{hit.start:.3f}", f"{hit.end:.3f}", f"{hit.score:.4f}"] for hit in hits
        ]
        say(aligned([_COLUMNS, *rows]))
    for path in args.output:
        hits.save(path)
        log.info("wrote %s", path)
