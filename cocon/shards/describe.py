"""Describes shards and the status of their videos, for a terminal or as JSON."""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

from cocon.registry.views import VIEWS
from cocon.shards import Shard, VideoInfo, nobody
from cocon.text.terminal import printable


def count_statuses(rows: Sequence[VideoInfo]) -> str:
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


def document_of(shard: Shard) -> dict[str, Any]:
    """Return what ``cocon shards info --json`` prints about a shard."""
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


def description_lines(shard: Shard) -> Iterator[str]:
    """Yield what ``cocon shards info`` says about a shard."""
    rows = list(shard.videos.values())
    frames = sum(row.frames for row in rows)
    size = shard.path.stat().st_size
    yield printable(shard.path)
    yield f"  view        {printable(shard.view)}, coded as {shard.codec}"
    yield f"  videos      {count_statuses(rows)}"
    unchecked = "" if shard.has_checksums else ", frames without checksums"
    yield f"  format      version {shard.version}{unchecked}"
    yield f"  made from   {_sources(rows)}"
    if shard.codec == "samples":
        names = (" ".join(column).strip() for column in shard.parameters["layout"][0])
        yield f"  samples     {size:,} bytes of {printable(', '.join(names))}"
        return
    if (share := nobody.share(rows)) is not None:
        backend = shard.parameters.get("backend")
        yield f"  {nobody.looked_for(backend):<12}{nobody.sentence(shard.view, share, backend)}"
    yield f"  frames      {frames:,}, {size / max(frames, 1):,.0f} bytes each"
    yield f"  size        {size:,} bytes"
    for key, value in sorted(shard.parameters.items()):
        yield f"  {printable(key):<11} {printable(value if isinstance(value, str) else json.dumps(value))}"
    for row in rows:
        if row.status != "ok":
            yield f"  {row.status:<11} {printable(row.id)}: {printable(row.reason)}"


def status_lines(paths: Sequence[Path]) -> Iterator[str]:
    """Yield a line per video: length, size and status in every view."""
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
    yield f"{'video':<{width}}  {'frames':>6}  {'fps':>6}  {'size':>9}  {names}"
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
        yield printable(f"{printable(video_id):<{width}}  {about}".rstrip())
