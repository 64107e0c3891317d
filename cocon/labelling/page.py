"""The page on which suggested videos are labelled: one file that holds their frames and the whole table."""

import os
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import numpy as np

from cocon import system
from cocon.datasets.manifest import Video
from cocon.files import fingerprint, write_text
from cocon.migrations.browser_answers import script_for_labels
from cocon.own.tables.columns import ACCEPTED_AT, ACCEPTED_LABEL, EMPTY, PROJECT, SAVE, time_cell
from cocon.own.tables.label_table import LabelTable, name_of
from cocon.report.pictures import spaced, thumbnail
from cocon.report.signal_pictures import aspect_of_curves, curves, stacked_skeletons
from cocon.shards import ShardSet
from cocon.shards.signals import SignalShard
from cocon.signals.sketch import Sketch
from cocon.text.pages import render_page
from cocon.text.terminal import printable
from cocon.video.source import for_browser

#: Frames of a clip that are shown, at most. They are one picture, and JPEG ends at 65,500 px
_FRAMES = 120
_HEIGHT = 240  # px, at most
#: The least frames per second; a video that is too long for that is played faster.
_SLOWEST = 5
#: The ratio of width to height in which skeletons are drawn.
_ASPECT = 4 / 3


def write_page(
    path: Path,
    title: str,
    table: LabelTable,
    videos: Sequence[Video],
    shards: ShardSet | Sequence[SignalShard],
    answered: Mapping[str, float] | None = None,
) -> None:
    """Write the page.

    Args:
        path: of the HTML file.
        title: name of the data set.
        table: what the page saves, with the labels that are given on it.
        videos: those of ``table.suggested``.
        shards: that have their frames; without videos, those of the tracks and sensors.
        answered: when the table's clips were answered, by id, in seconds since 1970.
    """
    labels = {row["label"] for row in table.rows.values()} - {""}
    times = {name: time_cell(time) for name, time in (answered or {}).items()}
    data = {
        **shared_data(title, table),
        "rows": [(name, row | {ACCEPTED_AT: times.get(name, "")}) for (name, _), row in table.rows.items()],
        "suggested": [(name, row) for (name, _), row in table.suggested.items()],
        "classes": sorted(labels),
    }
    if isinstance(shards, ShardSet):
        clips = [_clip(video, shards, path.parent) for video in videos]
    else:
        clips = [_drawn_clip(video, shards, path.parent) for video in videos]
    migration = script_for_labels(title, path)
    text = render_page(
        "cocon.labelling",
        "label.html.jinja",
        title=printable(title),
        clips=clips,
        data=data,
        migration=migration,
    )
    write_text(path, text)


def shared_data(title: str, table: LabelTable) -> dict[str, Any]:
    """Return what the scripts of both pages need to keep answers in the browser, and to save the table.

    The time tells the page which answers were saved too late to be in its table.
    """
    return {
        "project": fingerprint([title, table.project]),
        "made": time_cell(datetime.now(UTC).timestamp()),
        "columns": [*table.columns, ACCEPTED_AT, ACCEPTED_LABEL, SAVE],
        "constant": {PROJECT: table.project},
        "unreadable": sorted(EMPTY),
    }


def _clip(video: Video, shards: ShardSet, folder: Path) -> dict[str, Any]:
    """Return what the template shows of a video; its frames stand below each other in one picture."""
    times = shards.times(video.id)
    frames_THWC = shards.read(video.id, spaced(range(len(times) - 1), _FRAMES))
    count, height, width, _ = frames_THWC.shape
    seconds = float(np.nan_to_num(times[-1] - times[0])) or count / _SLOWEST
    played = min(seconds, count / _SLOWEST) if count == _FRAMES else seconds
    file, offset = for_browser(video.path, times[0])
    link = _link(file, folder)
    name = printable(name_of(video))
    if video.span:
        name += f", {times[0]:.1f} to {times[-1]:.1f} s"
        link += f"#t={times[0] + offset:.3f},{times[-1] + offset:.3f}"
    return {
        "name": name,
        "link": link,
        "picture": thumbnail(np.concatenate(list(frames_THWC)), count * min(height, _HEIGHT)),
        "frames": count,
        "aspect": width / height,
        "seconds": played,
        "speed": seconds / played,
    }


def _drawn_clip(video: Video, shards: Sequence[SignalShard], folder: Path) -> dict[str, Any]:
    """Return what the template shows of a clip without a video: a moving skeleton, or else curves."""
    signals = [shard.signal(video.id) for shard in shards if video.id in shard.videos]
    sketch = Sketch(max(signals, key=lambda signal: signal.is_keypoints))
    rows = range(len(sketch.times_N))
    clip = {
        "name": printable(video.id),
        "link": _link(video.path, folder),
        "seconds": float(np.ptp(sketch.times_N)),
        "speed": 1,
    }
    if not sketch.is_keypoints:
        return clip | {"picture": curves(sketch, rows), "frames": 1, "aspect": aspect_of_curves(sketch)}
    shown = spaced(rows, _FRAMES)
    picture = stacked_skeletons(sketch, shown, _ASPECT)
    return clip | {"picture": picture, "frames": len(shown), "aspect": _ASPECT}


def _link(file: Path, folder: Path) -> str:
    return system.link_to(os.path.realpath(file), folder.resolve())
