"""Timelines as subtitles (WebVTT), as a page that plays the video, and for ELAN and Label Studio."""

import contextlib
import html
import logging
import os
from collections.abc import Sequence
from importlib.resources import files
from pathlib import Path
from urllib.parse import quote

from cocon.annotations import elan, label_studio
from cocon.files import write_text
from cocon.inference.outputs.result import Result
from cocon.inference.scores import NONE, Segment
from cocon.text.terminal import printable
from cocon.video import VideoError, browser_offset, duration, picture_start

log = logging.getLogger(__name__)

#: s; less time without scores is the rounding of frames
_UNSEEN = 1.0
#: s for which the subtitle of a point event is shown
_POINT = 0.5


def write_subtitles(path: Path, result: Result) -> None:
    """Write WebVTT with a cue for every segment that has a class; players stack those that overlap."""
    cues = [
        f"{timestamp(start)} --> {timestamp(end if end > start else start + _POINT)}\n"
        f"{html.escape(printable(str(label)), quote=False)}\n"
        for start, end, label, _ in result.segments
        if label is not None
    ]
    write_text(path, "\n".join(["WEBVTT\n", *cues]))


def write_page(path: Path, result: Result) -> None:
    """Write a page with a lane of bars per label below the video, which it links by a relative path."""
    from jinja2 import Environment

    assert result.over_time is not None
    video, segments, (begin, end) = result.path, result.segments, result.over_time.span
    labels = sorted({segment.label for segment in segments}, key=lambda label: (label is None, label))
    lanes = [
        {
            "name": NONE if label is None else printable(str(label)),
            # The golden angle keeps neighbouring hues apart for any number of classes.
            "colour": "#8a8f98" if label is None else f"hsl({(210 + 137.5 * number) % 360:.0f} 62% 46%)",
            "segments": [segment for segment in segments if segment.label == label],
        }
        for number, label in enumerate(labels)
    ]
    relative = os.path.relpath(video.parent.resolve() / video.name, path.parent.resolve())
    template = files(__package__).joinpath("assets", "timeline.html.jinja").read_text(encoding="utf-8")
    page = (
        Environment(autoescape=True, trim_blocks=True)
        .from_string(template)
        .render(
            name=printable(video.name),
            source=quote(os.fsencode(relative)),
            begin=begin,
            length=max(end - begin, 1e-3),
            lanes=lanes,
            offset=browser_offset(video),
            point=_POINT,
            clock=clock,
        )
    )
    write_text(path, page)


def write_elan(path: Path, result: Result) -> None:
    """Write a tier per class, for correcting the timeline and training on it."""
    elan.write_elan(path, result.path, _to_correct([result]), _classes(result))


def write_label_studio(path: Path, results: Sequence[Result]) -> None:
    """Write a task per file, and beside it the labeling configuration."""
    by_file: dict[Path, list[Result]] = {}
    for result in results:
        by_file.setdefault(result.path, []).append(result)
    timelines = {video: _to_correct(of_file) for video, of_file in by_file.items()}
    configuration = label_studio.write_label_studio(path, timelines, _classes(results[0]))
    log.info("wrote %s, the labeling configuration", configuration)


def _classes(result: Result) -> list[str]:
    return list(map(str, result.over_time.classes if result.over_time else ()))


def _to_correct(results: Sequence[Result]) -> list[Segment]:
    """The segments of ranges of one file. The rest of it gets the empty label: it is no background."""
    segments = [
        s._replace(label=None if s.label is None else str(s.label)) for r in results for s in r.segments
    ]
    with contextlib.suppress(VideoError):  # kept scores outlive their video
        seen, end = picture_start(results[0].path), duration(results[0].path)
        for start, stop in [*sorted(r.over_time.span for r in results if r.over_time), (end, end)]:
            segments += [Segment(seen, start, "", 0.0)] * (start - seen > _UNSEEN)
            seen = max(seen, stop)
    return sorted(segments, key=lambda segment: segment.start)


def clock(seconds: float) -> str:
    """``mm:ss.t``, with the hours from the first on."""
    return timestamp(seconds).removeprefix("00:")[:-2]


def timestamp(seconds: float) -> str:
    """``hh:mm:ss.mmm``."""
    minutes, milliseconds = divmod(round(max(seconds, 0) * 1000), 60_000)
    return f"{minutes // 60:02d}:{minutes % 60:02d}:{milliseconds / 1000:06.3f}"
