"""Timelines as subtitles (WebVTT), as a page that plays the video, and for ELAN and Label Studio."""

import contextlib
import logging
import os
from collections.abc import Sequence
from pathlib import Path
from urllib.parse import quote

from cocon.annotations.written import replacing
from cocon.files import write_text
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.signal_player import played
from cocon.inference.scores import NONE, Segment
from cocon.text.terminal import printable
from cocon.text.times import timestamp
from cocon.video import Footage, VideoError, browser_offset, duration, file_starts, picture_start

log = logging.getLogger(__name__)

#: s; less time without scores is the rounding of frames
_UNSEEN = 1.0


def write_subtitles(path: Path, result: Result) -> None:
    """Write WebVTT with a cue for every segment that has a class; players stack those that overlap."""
    from cocon.annotations import subtitles

    subtitles.write_subtitles(path, result.path, _to_correct([result]), result.warnings)


def write_page(path: Path, result: Result) -> None:
    """Write a page with a lane of bars per label below the video, which it links by a relative path.

    Tracks and channels are stored in the page, and drawn on the video, beside it or in its place.
    """
    from jinja2 import Environment, PackageLoader

    from cocon.annotations import subtitles

    assert result.over_time is not None
    footage, segments, (begin, end) = Footage.of(result.path), result.segments, result.over_time.span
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
    has_video = all(file.path.absolute() != result.path for file in result.signals.values())
    page = (
        Environment(loader=PackageLoader(__package__, "assets"), autoescape=True, trim_blocks=True)
        .get_template("timeline.html.jinja")
        .render(
            name=printable(result.path.name if footage.is_file else result.video),
            parts=_parts(footage, path.parent) if has_video else [{"start": 0, "offset": 0}],
            has_video=has_video,
            signals=played(result, begin, end),
            region=footage.region,
            begin=begin,
            length=max(end - begin, 1e-3),
            lanes=lanes,
            warnings=list(map(printable, result.warnings)),
            point=subtitles.POINT_SHOWN,
            clock=clock,
        )
    )
    write_text(path, page)


def _parts(footage: Footage, folder: Path) -> list[dict[str, object]]:
    """For each file its address from a folder, its start, and what a browser adds to the timeline's times."""
    starts: Sequence[float] = [0.0]
    with contextlib.suppress(VideoError):  # kept scores outlive their video
        starts = file_starts(footage.path)
    return [
        {
            "source": f"./{quote(os.fsencode(relative))}",
            "start": start,
            "offset": browser_offset(file) - start,
        }
        for file, start in zip(footage.files, starts, strict=False)
        for relative in [os.path.relpath(file.parent.resolve() / file.name, folder.resolve())]
    ]


def write_elan(path: Path, result: Result) -> None:
    """Write a tier per class, for correcting the timeline and training on it."""
    from cocon.annotations import elan

    (file,), region = Footage.of(result.path)
    subject = result.video if region else ""
    elan.write_elan(path, file, _to_correct([result]), _classes(result), result.warnings, subject)


def write_label_studio(path: Path, results: Sequence[Result]) -> None:
    """Write a task per file, and beside it the labeling configuration."""
    from cocon.annotations import label_studio_writer
    from cocon.annotations.label_studio import configuration_of

    by_file: dict[Path, list[Result]] = {}
    for result in results:
        by_file.setdefault(result.path, []).append(result)
    timelines = {video: _to_correct(of_file) for video, of_file in by_file.items()}
    warnings = {video: [w for result in own for w in result.warnings] for video, own in by_file.items()}
    with replacing(configuration := configuration_of(path)):
        label_studio_writer.write_label_studio(path, timelines, _classes(results[0]), warnings)
    log.info("wrote %s, the labeling configuration", configuration)
    log.info(
        "Label Studio needs LABEL_STUDIO_LOCAL_FILES_DOCUMENT_ROOT=%s, and a source storage 'Local files' "
        "with the videos' folder",
        label_studio_writer.document_root(timelines),
    )


def _classes(result: Result) -> list[str]:
    return list(map(str, result.over_time.classes if result.over_time else ()))


def _to_correct(results: Sequence[Result]) -> list[Segment]:
    """The segments of ranges of one file. Time without scores gets the empty label: it is no background."""
    segments = [
        s._replace(label=None if s.label is None else str(s.label)) for r in results for s in r.segments
    ]
    scored = sorted(span for r in results if r.over_time for span in r.over_time.times.tolist())
    seen, end = 0.0, 0.0
    with contextlib.suppress(VideoError):  # kept scores outlive their video
        seen, end = picture_start(results[0].path), duration(results[0].path)
    for start, stop in [*scored, (end, end)]:
        segments += [Segment(seen, start, "", 0.0)] * (start - seen > _UNSEEN)
        seen = max(seen, stop)
    return sorted(segments, key=lambda segment: segment.start)


def clock(seconds: float) -> str:
    """``mm:ss.t``, with the hours from the first on."""
    return timestamp(seconds).removeprefix("00:")[:-2]
