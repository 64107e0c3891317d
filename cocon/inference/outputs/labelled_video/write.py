"""Writes a recording with its labels drawn in, as an MP4 file that browsers play."""

import contextlib
import itertools
import logging
import math
import statistics
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
from av.video.reformatter import ColorRange

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.files import atomic_path
from cocon.inference.in_memory import IN_MEMORY
from cocon.inference.outputs.labelled_video.canvas import CanvasMaker
from cocon.inference.outputs.labelled_video.captions import Captions
from cocon.inference.outputs.labelled_video.interlace import deinterlaced
from cocon.inference.outputs.labelled_video.sound import Sound
from cocon.inference.outputs.result import Result
from cocon.installation import how_to_install, is_installed
from cocon.shards.format import FileState
from cocon.text.progress import WRITING, progress_of
from cocon.text.terminal import printable
from cocon.text.words import joined_clauses
from cocon.video import Footage, Span, VideoError
from cocon.video.reading import current_reading
from cocon.video.source import Frames, frames_from
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

CODEC = "libx264"
#: Without B-frames, packets come in the order of their frames, and MP4 stores each frame's own duration.
CODEC_OPTIONS = {"preset": "veryfast", "crf": "21", "bf": "0"}
#: Timestamps per second. The periods of the usual frame rates are whole numbers of them.
_TICKS = 120_000
#: A higher declared rate may be that of the timestamps' unit, so it is measured on so many frames.
_MAX_BELIEVED_RATE = 60
_MEASURED_FRAMES = 9
#: A frame is repeated if a change of the labels would wait longer for the next one, in seconds.
_MAX_WAIT = 0.25
#: Progress is shown for more frames than this.
_MANY_FRAMES = 1000
_CHANGED = "the file has changed since the prediction"


def check_labelled_video(path: Path, videos: Sequence[Video | Result]) -> None:
    """Raise CoConError unless these videos or results are of one recording, which ``path`` can show."""
    if not is_installed("PIL"):
        raise ConfigError(f"{path} needs the package pillow, which is not installed", how_to_install("PIL"))
    if CODEC not in av.codecs_available:
        hint = "pip install --force-reinstall --only-binary av av"
        raise ConfigError(f"{path} needs the encoder {CODEC}, which this build of PyAV lacks", hint)
    recordings = {tuple(file.resolve() for file in Footage.of(video.path).files) for video in videos}
    if len(recordings) != 1:
        raise ConfigError(f"{path} holds one video, not {len(recordings)}", "write a .csv, or name one video")
    video = videos[0]
    if any(file.path.absolute() == video.path.absolute() for file in video.signals.values()):
        raise ConfigError(
            f"{path} needs a video, and {video.path} has only tracks or sensors", "write .csv or .html"
        )
    inputs = video.files if isinstance(video, Video) else [video.path]
    files = [file for name in inputs for file in Footage.of(name).files]
    if path.exists() and any(file.exists() and file.samefile(path) for file in files):
        raise ConfigError(f"{path} is one of the inputs", "give the output another name")
    if isinstance(video, Result) and video.video.startswith(IN_MEMORY):
        raise ConfigError(
            f"{path} needs the video's file, and {video.video} was given in memory",
            "save the video, and give its path",
        )


def write_labelled_video(path: Path, results: Sequence[Result]) -> None:
    """Write a whole recording atomically, with its sound, and with labels, scores and boxes drawn in.

    Args:
        path: the MP4 file, which :func:`check_labelled_video` has accepted.
        results: all of one recording, such as those of its arenas, ranges or persons.

    Raises:
        DatasetError: the recording cannot be read.
    """
    video = Footage.of(results[0].path).uncropped
    reading = results[0].reading or current_reading()
    try:
        with (
            reading.applied(),
            frames_from(video) as source,
            atomic_path(path) as temporary,
            av.open(str(temporary), "w", "mp4", container_options={"movflags": "+faststart"}) as output,
        ):
            _encode(video, source, Captions(_doubted_if_changed(results)), output)
    except VideoError as error:
        raise DatasetError(f"{path} needs the frames of {video}: {error.message}") from error


def _doubted_if_changed(results: Sequence[Result]) -> Sequence[Result]:
    """Return the results, with a warning if their file is no longer the one that was labelled."""
    first = results[0]
    if first.file_size in (0, FileState.of(first.path).size):
        return results
    log.warning("%s: %s; predict it again", printable(first.video), _CHANGED)
    return [replace(result, reason=joined_clauses(_CHANGED, result.reason)) for result in results]


def _encode(video: Path, source: Frames, captions: Captions, output: Any) -> None:
    from cocon.inference.outputs.labelled_video.overlay import Overlay  # only this format needs Pillow

    frames = _shown_frames(source, captions)
    first_frames = list(itertools.islice(frames, _MEASURED_FRAMES))
    make_canvas = CanvasMaker(video, first_frames[0][0], source.aspect)
    overlay = Overlay(captions, make_canvas.width, make_canvas.height, make_canvas.zoom)
    stream = _add_stream(output, make_canvas, _rate(source, [span for _, span in first_frames]))
    durations: dict[int, int] = {}

    with contextlib.closing(Sound(video, output)) as sound:

        def write(packets: Iterable[Any]) -> None:
            for packet in packets:
                sound.write_until(packet.pts / _TICKS)
                packet.duration = durations.pop(packet.pts)
                output.mux(packet)

        stamp = -1
        for frame, span in itertools.chain(first_frames, frames):
            canvas = make_canvas(frame)
            overlay.draw(canvas, span.start)
            stamp = max(stamp + 1, round(span.start * _TICKS))  # MP4 refuses two frames at one time
            durations[stamp] = max(1, round(span.end * _TICKS) - stamp)
            canvas.frame.pts = stamp
            write(stream.encode(canvas.frame))
        write(stream.encode())
        sound.write_until(math.inf)


def _rate(source: Frames, spans: Sequence[Span]) -> float:
    """Return the frames per second from which the encoder chooses its level, which a player must support."""
    declared = source.rate or USUAL_FPS
    interval = statistics.median(span.end - span.start for span in spans)
    if declared <= _MAX_BELIEVED_RATE:
        return declared
    if len(spans) < 3 or interval <= 0:  # the last frame lasts as long as the declared rate says
        return USUAL_FPS
    return min(declared, max(1 / interval, USUAL_FPS))


def _add_stream(output: Any, canvases: CanvasMaker, rate: float) -> Any:
    stream = output.add_stream(CODEC, rate=Fraction(rate).limit_denominator(_TICKS), options=CODEC_OPTIONS)
    encoder = stream.codec_context
    encoder.width = canvases.width
    encoder.height = canvases.height
    encoder.pix_fmt = "yuv420p"
    encoder.color_range = ColorRange.MPEG
    encoder.colorspace, encoder.color_primaries, encoder.color_trc = canvases.colours
    encoder.time_base = stream.time_base = Fraction(1, _TICKS)
    encoder.thread_type = "FRAME"
    return stream


def _shown_frames(source: Frames, captions: Captions) -> Iterator[tuple[Any, Span]]:
    """Yield each frame with the time for which it is shown, and again if its labels change meanwhile.

    Raises:
        VideoError: there is no intact frame.
    """

    def repeats(frame: Any, start: float, end: float) -> Iterator[tuple[Any, Span]]:
        times = [start, *captions.changes_between(start, end - _MAX_WAIT), end]
        return ((frame, Span(*span)) for span in itertools.pairwise(times))

    frames = deinterlaced(source)
    if source.expected > _MANY_FRAMES:
        frames = progress_of(frames, source.expected, WRITING, min_step=_MANY_FRAMES)
    previous = next(frames, None)
    if previous is None:
        raise VideoError("no frame can be decoded")
    for frame, time in frames:
        yield from repeats(*previous, time)
        previous = (frame, time)
    yield from repeats(*previous, source.end)
