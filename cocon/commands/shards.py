"""Verify shards, print their content, and draw them as contact sheets."""

import argparse
import json
from collections.abc import Iterable, Sequence
from pathlib import Path

from cocon.errors import ShardError
from cocon.files import output_file
from cocon.files.written import replacing
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.shards.describe import count_statuses, description_lines, document_of, status_lines
from cocon.shards.format import DamagedShardError, extraction_target
from cocon.shards.reader import verify
from cocon.text.terminal import printable, say
from cocon.text.words import counted

_EXAMPLES = """examples:
  cocon shards verify results/demo/shards
  cocon shards info results/demo/shards/rgb/00000.h5 --json
  cocon shards show results/demo/shards --status
  cocon shards show results/demo/shards --video wave/s01_t1 --output sheet.png"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon shards``."""
    parser.epilog = _EXAMPLES
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")

    verify = actions.add_parser(
        "verify",
        help="verify every checksum",
        description="Read every byte and verify all checksums; exit status 2 if a shard is bad.",
    )

    info = actions.add_parser(
        "info",
        help="print the content",
        description="Print view, codec, numbers of videos and frames, size, settings, and the videos "
        "that are not ok.",
    )
    info.add_argument(
        "--json", action="store_true", help="print one JSON document, with every row of the tables"
    )

    show = actions.add_parser(
        "show",
        help="draw a video's views as a contact sheet, or list all videos",
        description="Draw a contact sheet (a row per view, a column per frame), or list the videos.",
    )
    what = show.add_mutually_exclusive_group()
    what.add_argument("--video", metavar="ID", help="the video to draw (default: the first with a frame)")
    what.add_argument("--status", action="store_true", help="list the frames and status of every video")
    show.add_argument("--frames", type=int, default=8, metavar="N", help="number of columns (default 8)")
    show.add_argument(
        "--height", type=int, default=150, metavar="PX", help="height of a frame, px (default 150)"
    )
    show.add_argument(
        "--output", type=output_file, default=Path("sheet.png"), help="output file, PNG (default sheet.png)"
    )
    for action in (verify, info, show):
        action.add_argument(
            "shards",
            type=Path,
            nargs="*",
            metavar="SHARD",
            help="shard, or a folder of *.h5 files; default: the only results/*/shards",
        )


def run(args: argparse.Namespace) -> None:
    """Run one action on all given shards."""
    paths = shard_files(args.shards or _of_the_project())
    if args.action == "verify":
        verify_all(paths)
    elif args.action == "info" and args.json:
        say(json.dumps([document_of(Shard(path)) for path in paths], indent=2))
    elif args.action == "info":
        for path in paths:
            say("\n".join(description_lines(Shard(path))))
    elif args.status:
        say("\n".join(status_lines(paths)))
    else:
        _draw_sheet(args, paths)


def _draw_sheet(args: argparse.Namespace, paths: Sequence[Path]) -> None:
    """Write the contact sheet of the named video, or of the first that has a frame."""
    from cocon.report.contact_sheet import write_sheet

    if args.frames < 1 or args.height < 16:
        raise ShardError("a sheet needs at least one column, and frames of 16 px")
    paths = [path for path in paths if view_named(Shard(path).view).is_picture]
    if not paths:
        raise ShardError(
            "tracks, sensors and embeddings cannot be drawn", "`cocon shards info` describes them"
        )
    usable = (row.id for path in paths for row in Shard(path).videos.values() if row.usable)
    video = args.video or next(usable, None)
    if video is None:
        raise ShardError("no video has a frame", "`cocon shards show --status` says why")
    with replacing(args.output):
        write_sheet(paths, video, args.output, columns=args.frames, height=args.height)
    say(args.output)


def _of_the_project() -> list[Path]:
    """Return the only ``results/*/shards`` of the working folder; raises ShardError if none or several."""
    if len(folders := sorted(Path().glob("results/*/shards"))) != 1:
        raise ShardError("no shard is named", f"add {' or '.join(map(str, folders)) or 'files or folders'}")
    return folders


def shard_files(paths: Iterable[Path]) -> list[Path]:
    """List the given files, and the ``*.h5`` files below the given folders.

    Raises:
        ShardError: for a folder without any.
    """
    files: list[Path] = []
    for path in paths:
        matches = sorted(path.rglob("[!.]*.h5")) if path.is_dir() else [path]
        if not matches:
            raise ShardError(f"there is no shard in {path}", "run the extraction first")
        files += matches
    return files


def verify_all(paths: Sequence[Path]) -> None:
    """Print a line per shard and a summary; raises ShardError if one is bad or cannot be read."""
    bad = unread = 0
    for path in paths:
        try:
            rows = verify(path)
        except DamagedShardError as error:
            bad += 1
            say(f"BAD    {error.message}")
        except ShardError as error:
            unread += 1
            say(f"?      {error.message}{f' ({error.hint})' if error.hint else ''}")
        else:
            say(f"whole  {printable(path)}: {count_statuses(rows)}")
    if unread:
        also = f", and {bad} are bad" if bad else ""
        raise ShardError(
            f"{unread} of {len(paths)} files cannot be read as shards{also}",
            "check their permissions, that they are shards, and that no program has them open",
        )
    if bad:
        raise ShardError(
            f"{bad} of {len(paths)} shards are bad",
            f"delete them and run the workflow again, with the target {extraction_target(paths[0])}",
        )
    say(f"{counted(len(paths), 'shard')}, all whole")
