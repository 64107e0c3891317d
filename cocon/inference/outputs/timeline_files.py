"""Writes timelines as WebVTT subtitles, as an HTML page with the video, and for ELAN and Label Studio."""

import contextlib
import logging
from collections.abc import Sequence
from pathlib import Path

from cocon import system
from cocon.files import write_text
from cocon.files.written import replacing
from cocon.grouping import grouped
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.signal_player import played
from cocon.text.pages import render_page
from cocon.text.terminal import printable
from cocon.text.times import timestamp
from cocon.timelines.prediction.scores import NONE, Segment
from cocon.video import Footage, VideoError, browser_offset, duration, file_starts, picture_start

log = logging.getLogger(__name__)

#: A gap of up to this many seconds without scores comes from rounding to frames, and is ignored.
_UNSEEN = 1.0


def write_subtitles(path: Path, *results: Result) -> None:
    """Write WebVTT of a video or its persons, with a cue for every segment that has a class."""
    from cocon.timelines.annotations import subtitles

    subtitles.write_subtitles(path, results[0].path, _annotation_segments(results), _warnings(results))


def write_page(path: Path, *results: Result) -> None:
    """Write a page with a lane of bars per label below the video, which it links by a relative path.

    The results are that of one video, or those of its persons. Tracks and channels are stored in the page,
    and drawn on the video, beside it or in its place.
    """
    from cocon.timelines.annotations import subtitles

    segments = [segment for result in results for segment in _named_segments(result)]
    spans = [result.over_time.span for result in results if result.over_time]
    begin = min((start for start, _ in spans), default=0.0)
    end = max((stop for _, stop in spans), default=0.0)
    result = results[0]
    footage = Footage.of(result.path)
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
    page = render_page(
        __package__,
        "timeline.html.jinja",
        name=printable(result.path.name if footage.is_file else result.video),
        parts=_video_sources(footage, path.parent) if has_video else [{"start": 0, "offset": 0}],
        has_video=has_video,
        signals=played(result, begin, end),
        region=footage.region,
        begin=begin,
        length=max(end - begin, 1e-3),
        lanes=lanes,
        warnings=list(map(printable, _warnings(results))),
        point=subtitles.POINT_SHOWN,
        clock=clock,
    )
    write_text(path, page)


def _video_sources(footage: Footage, folder: Path) -> list[dict[str, object]]:
    """Return each file's URL relative to ``folder``, its start, and the offset of the browser's clock."""
    starts: Sequence[float] = [0.0]
    with contextlib.suppress(VideoError):  # kept scores outlive their video
        starts = file_starts(footage.path)
    sources: list[dict[str, object]] = []
    for file, start in zip(footage.files, starts, strict=False):
        url = system.link_to(file.parent.resolve() / file.name, folder.resolve(), prefix="./")
        sources.append({"source": url, "start": start, "offset": browser_offset(file) - start})
    return sources


def write_elan(path: Path, result: Result) -> None:
    """Write an ELAN file with a tier per class, in which the timeline can be corrected for training."""
    from cocon.timelines.annotations import elan

    (file,), region, _ = Footage.of(result.path)
    subject = result.video if region else ""
    elan.write_elan(path, file, _annotation_segments([result]), _classes(result), result.warnings, subject)


def write_label_studio(path: Path, results: Sequence[Result]) -> None:
    """Write a Label Studio task per video file, and beside them the labeling configuration."""
    from cocon.timelines.annotations import label_studio_writer
    from cocon.timelines.annotations.label_studio import configuration_of

    by_file = grouped(results, lambda result: result.path)
    timelines = {}
    warnings = {}
    for video, file_results in by_file.items():
        timelines[video] = _annotation_segments(file_results)
        warnings[video] = [warning for result in file_results for warning in result.warnings]
    configuration = configuration_of(path)
    with replacing(configuration):
        label_studio_writer.write_label_studio(path, timelines, _classes(results[0]), warnings)
    log.info("wrote %s, the labeling configuration", configuration)
    log.info(
        "Label Studio needs LABEL_STUDIO_LOCAL_FILES_DOCUMENT_ROOT=%s, and a source storage 'Local files' "
        "with the videos' folder",
        label_studio_writer.document_root(timelines),
    )


def _named_segments(result: Result) -> Sequence[Segment]:
    """Return a result's segments. Of a person, only those with a class, whose label gains their number."""
    if result.person is None:
        return result.segments
    return [
        segment._replace(label=f"person {result.person.number}: {segment.label}")
        for segment in result.segments
        if segment.label is not None
    ]


def _warnings(results: Sequence[Result]) -> list[str]:
    return [
        f"person {result.person.number}: {warning}" if result.person else warning
        for result in results
        for warning in result.warnings
    ]


def _classes(result: Result) -> list[str]:
    return list(map(str, result.over_time.classes if result.over_time else ()))


def _annotation_segments(results: Sequence[Result]) -> list[Segment]:
    """Return the segments of all results for one file, sorted and with text labels.

    Time without scores gets a segment with an empty label, so that it is not taken for background.
    """
    segments = []
    scored_spans = []
    for result in results:
        for segment in _named_segments(result):
            label = None if segment.label is None else str(segment.label)
            segments.append(segment._replace(label=label))
        if result.over_time:
            scored_spans += result.over_time.times.tolist()

    covered_until = 0.0
    end = 0.0
    with contextlib.suppress(VideoError):  # kept scores outlive their video
        covered_until = picture_start(results[0].path)
        end = duration(results[0].path)
    for start, stop in [*sorted(scored_spans), (end, end)]:
        if start - covered_until > _UNSEEN:
            segments.append(Segment(covered_until, start, "", 0.0))
        covered_until = max(covered_until, stop)
    return sorted(segments, key=lambda segment: segment.start)


def clock(seconds: float) -> str:
    """Format seconds as ``mm:ss.t``, or as ``hh:mm:ss.t`` from one hour on."""
    return timestamp(seconds).removeprefix("00:")[:-2]
