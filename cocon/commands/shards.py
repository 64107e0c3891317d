"""Verify shards, print their content, or draw them.

Examples:
    cocon shards verify results/demo/shards
    cocon shards show results/demo/shards --status
"""

import argparse
import json
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from cocon.commands.arguments import warn_if_given
from cocon.errors import ShardError
from cocon.files import output_file
from cocon.files.videos import video_id
from cocon.files.written import replacing
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.shards.describe import count_statuses, description_lines, document_of, status_lines
from cocon.shards.format import DamagedShardError, extraction_target
from cocon.shards.reader import verify
from cocon.text.terminal import printable, say
from cocon.text.words import counted

_VERIFY = """Read every byte and verify all checksums. The exit status is 2 if a shard is bad.

Examples:
    cocon shards verify
    cocon shards verify results/demo/shards/rgb
"""
_INFO = """Print the view, codec, size and settings of shards, and the videos that are not ok.

Examples:
    cocon shards info results/demo/shards
    cocon shards info results/demo/shards/rgb/00000.h5 --json
"""
_SHOW = """Draw a video's views as a contact sheet or as a video, or list the videos.

Examples:
    cocon shards show results/demo/shards --video wave/s01_t1 --output views.mp4
    cocon shards show results/demo/shards --status
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon shards``."""
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")

    verify = actions.add_parser("verify", help="verify every checksum", description=_VERIFY)

    info = actions.add_parser("info", help="print the content", description=_INFO)
    info.add_argument(
        "--json", action="store_true", help="print one JSON document, with every row of the tables"
    )

    show = actions.add_parser(
        "show",
        help="draw a video's views as a contact sheet or a video, or list all videos",
        description=_SHOW,
    )
    show.set_defaults(default_of=show.get_default)
    what = show.add_mutually_exclusive_group()
    what.add_argument(
        "--video",
        metavar="ID",
        help="the video to draw: its id, or the path of its file (default: the first with a frame)",
    )
    what.add_argument("--status", action="store_true", help="list the frames and status of every video")
    show.add_argument("--frames", type=int, default=8, metavar="N", help="number of columns (default 8)")
    show.add_argument(
        "--height", type=int, default=150, metavar="PX", help="height of a frame, px (default 150)"
    )
    show.add_argument(
        "--output",
        type=output_file,
        default=Path("sheet.png"),
        help="output file: .png is a sheet, .mp4 a video (default sheet.png)",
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
        _draw(args, paths)


def _draw(args: argparse.Namespace, paths: Sequence[Path]) -> None:
    """Draw the views of the named video, or of the first that has a frame."""
    from cocon.report.contact_sheet import write_sheet

    suffix = args.output.suffix.lower()
    if suffix not in (".png", ".mp4"):
        raise ShardError(
            f"the views cannot be written as {args.output}", "end --output in .png for a sheet, or in .mp4"
        )
    if args.frames < 1 or args.height < 16:
        raise ShardError("a sheet needs at least one column, and frames of 16 px")
    paths = [path for path in paths if view_named(Shard(path).view).is_picture]
    if not paths:
        raise ShardError(
            "tracks, sensors and embeddings cannot be drawn", "`cocon shards info` describes them"
        )
    usable = (row.id for path in paths for row in Shard(path).videos.values() if row.usable)
    video = _id_of(args.video, paths) if args.video else next(usable, None)
    if video is None:
        raise ShardError("no video has a frame", "`cocon shards show --status` says why")
    if args.video and Path(args.video).resolve() == args.output.resolve():
        raise ShardError(f"{args.output} is the video itself", "give the output another name")
    with replacing(args.output):
        if suffix == ".png":
            write_sheet(paths, video, args.output, columns=args.frames, height=args.height)
        else:
            from cocon.report.view_video import write_view_video  # it needs SciPy, which a sheet does not

            warn_if_given(args, "--frames", "a video has all frames")
            write_view_video(paths, video, args.output, height=args.height)
    say(args.output)


def _id_of(name: str, paths: Sequence[Path]) -> str:
    """Return the id in these shards that is ``name``, or else the longest that the file ``name`` can have.

    An id is a path below the folder of the videos, which a shard does not know. A file that was stored in
    ranges, such as ``a@2.000-5.000``, gives one of them. Without a match, the name is returned.
    """
    ids = {video for path in paths for video in Shard(path).videos}
    file = Path(os.path.abspath(name))
    candidates = [video_id(file.relative_to(folder), file) for folder in reversed(file.parents)]
    for candidate in (name, *candidates):
        if matches := [video for video in ids if candidate in (video, video.rpartition("@")[0])]:
            return min(matches)
    return name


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
