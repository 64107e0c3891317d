"""Verify shards, print their content, and draw them as contact sheets."""

import argparse
import json
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

from cocon.errors import ShardError
from cocon.files import output_file
from cocon.registry.views import VIEWS, view_named
from cocon.shards import Shard, VideoInfo, nobody
from cocon.shards.format import DamagedShardError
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
        "--height", type=int, default=150, metavar="PX", help="height of a picture, px (default 150)"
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
        say(json.dumps([_document(Shard(path)) for path in paths], indent=2))
    elif args.action == "info":
        for path in paths:
            _describe(Shard(path))
    elif args.status:
        status(paths)
    else:
        _draw_sheet(args, paths)


def _draw_sheet(args: argparse.Namespace, paths: Sequence[Path]) -> None:
    """Write the contact sheet of the named video, or of the first that has a frame."""
    from cocon.report.contact_sheet import write_sheet

    if args.frames < 1 or args.height < 16:
        raise ShardError("a sheet needs at least one column, and pictures of 16 px")
    paths = [path for path in paths if view_named(Shard(path).view).is_picture]
    if not paths:
        raise ShardError(
            "tracks, sensors and embeddings cannot be drawn", "`cocon shards info` describes them"
        )
    usable = (row.id for path in paths for row in Shard(path).videos.values() if row.usable)
    video = args.video or next(usable, None)
    if video is None:
        raise ShardError("no video has a frame", "`cocon shards show --status` says why")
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
            say(f"whole  {printable(path)}: {_count(rows)}")
    if unread:
        also = f", and {bad} are bad" if bad else ""
        raise ShardError(
            f"{unread} of {len(paths)} files cannot be read as shards{also}",
            "check their permissions, and that they are shards",
        )
    if bad:
        raise ShardError(
            f"{bad} of {len(paths)} shards are bad",
            "delete them and run the workflow again; it extracts them again",
        )
    say(f"{counted(len(paths), 'shard')}, all whole")


def _count(rows: Sequence[VideoInfo]) -> str:
    """Return the number of videos of each status, in words."""
    statuses = Counter(row.status for row in rows)
    parts = [f"{statuses[name]} {name}" for name in ("ok", "repaired", "skipped") if statuses[name]]
    return f"{len(rows)} videos ({', '.join(parts) or 'none'})"


def _sources(rows: Sequence[VideoInfo]) -> str:
    """Return the number and size of the files that a shard was made from, in words."""
    known = [row.source for row in rows if row.source.known]
    if not known:
        return "files that it does not describe"
    total = sum(source.size for source in known)
    read = sum(bool(source.sha256) for source in known)
    return f"{len(known)} files of {total:,} bytes" + (f", {read} with a sha256" if read else "")


def _document(shard: Shard) -> dict[str, Any]:
    """Return what ``info --json`` prints about a shard."""
    return {
        "path": str(shard.path),
        "view": shard.view,
        "codec": shard.codec,
        "version": shard.version,
        "bytes": shard.path.stat().st_size,
        "frames": sum(row.frames for row in shard.videos.values()),
        "parameters": shard.parameters,
        "videos": [asdict(row) for row in shard.videos.values()],
    }


def _describe(shard: Shard) -> None:
    """Print what ``info`` says about a shard."""
    rows = list(shard.videos.values())
    frames = sum(row.frames for row in rows)
    size = shard.path.stat().st_size
    say(printable(shard.path))
    say(f"  view        {printable(shard.view)}, coded as {shard.codec}\n  videos      {_count(rows)}")
    unchecked = ", frames without checksums" if shard.version == 2 else ""
    say(f"  format      version {shard.version}{unchecked}")
    say(f"  made from   {_sources(rows)}")
    if shard.codec == "samples":
        names = (" ".join(column).strip() for column in shard.parameters["layout"][0])
        say(f"  samples     {size:,} bytes of {printable(', '.join(names))}")
        return
    if (share := nobody.share(rows)) is not None:
        backend = shard.parameters.get("backend")
        say(f"  {nobody.looked_for(backend):<12}{nobody.sentence(shard.view, share, backend)}")
    say(f"  frames      {frames:,}, {size / max(frames, 1):,.0f} bytes each")
    say(f"  size        {size:,} bytes")
    for key, value in sorted(shard.parameters.items()):
        say(f"  {printable(key):<11} {printable(value if isinstance(value, str) else json.dumps(value))}")
    for row in rows:
        if row.status != "ok":
            say(f"  {row.status:<11} {printable(row.id)}: {printable(row.reason)}")


def status(paths: Sequence[Path]) -> None:
    """Print a line per video: length, size and status in every view."""
    shards = [Shard(path) for path in paths]
    stored = {shard.view for shard in shards}
    views = [view for view in VIEWS if view in stored] + sorted(stored - {*VIEWS})
    signals = {shard.view for shard in shards if shard.codec == "samples"}
    table: dict[str, dict[str, VideoInfo]] = {}
    for shard in shards:
        for row in shard.videos.values():
            table.setdefault(row.id, {})[shard.view] = row
    width = max(len("video"), *(len(printable(video_id)) for video_id in table), 0)
    names = "  ".join(f"{printable(view):<8}" for view in views)
    say(f"{'video':<{width}}  {'frames':>6}  {'fps':>6}  {'size':>9}  {names}")
    for video_id, rows in table.items():
        leading = max((view for view in views if view in rows), key=lambda view: rows[view].usable)
        first = rows[leading]
        frames = str(first.frames)
        size = f"{first.source_width}x{first.source_height}"
        if leading in signals:
            frames = size = "-"
        states = "  ".join(
            f"{rows[view].status if view in rows else '-':<{max(8, len(view))}}" for view in views
        )
        reasons = "; ".join(dict.fromkeys(row.reason for row in rows.values() if row.reason))
        about = f"{frames:>6}  {first.fps:>6.2f}  {size:>9}  {states}  {reasons}"
        say(printable(f"{printable(video_id):<{width}}  {about}".rstrip()))
