"""Prepares what the page plays of an excerpt: a short video, or the samples of tracks or of a sensor."""

import base64
import io
import logging
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import av
import cv2
import numpy as np

from cocon.data.framing import Box, box_of_clip
from cocon.datasets.chunks import range_id
from cocon.errors import ConfigError
from cocon.labelling.events.excerpts import Excerpt
from cocon.machine.host import available_cores
from cocon.machine.workers import results_of
from cocon.registry.views import VIEWS
from cocon.report.pictures import fit, grey_to_rgb, shown_by
from cocon.shards import ShardSet
from cocon.shards.signals import SHARD, SignalShard
from cocon.signals.sampling import rate_of
from cocon.signals.sketch import Sketch
from cocon.text.terminal import printable
from cocon.video import Instant, Span, VideoError, open_video
from cocon.video.reading import Reading

log = logging.getLogger(__name__)

#: Time that is shown before and after an excerpt, as a share of its length.
_CONTEXT = 0.25
#: Frames per second that can be marked; a faster recording is thinned out.
_MAX_RATE = 120
#: Largest height of the video, px.
_HEIGHT = 360
#: A subject whose box covers less than this share of the picture is also shown enlarged.
_SMALL_SUBJECT = 0.2
#: Keypoints and curves are sent as whole numbers, with so many levels across the drawing.
_LEVELS = 1000


class Playback(NamedTuple):
    """The F frames of an excerpt and its context.

    Attributes:
        times_F: when each frame begins in the recording, s.
        media: what ``assets/player.js`` draws, with its ``kind`` and its ``rate`` in frames per second.
    """

    times_F: np.ndarray
    media: dict[str, Any]


def stored_pictures(shards: Path) -> ShardSet | None:
    """Return the first view in a folder of shards that consists of plain pictures, if there is one."""
    for view in VIEWS:
        stored = _open_view(shards, view)
        if stored is not None and shown_by({view: stored}) is not None:
            return stored
    return None


def prepare_playback(excerpts: Sequence[Excerpt], paths: Mapping[str, Path], shards: Path) -> list[Playback]:
    """Return the playback of each excerpt.

    Args:
        excerpts: to show.
        paths: the file of each recording.
        shards: the project's folder of shards.

    Raises:
        ConfigError: there is neither a readable video nor a shard to show.
    """
    views = sorted({file.parent.name for file in shards.glob("*/*.h5")})
    if views and not set(views) & set(VIEWS):
        signals = [SignalShard(shards, view) for view in views if (shards / view / f"{SHARD}.h5").exists()]
        return [_signal_playback(signals, excerpt) for excerpt in excerpts]
    subjects = _open_view(shards, "pose") or _open_view(shards, "mask")
    tasks = [
        partial(_video_playback, paths[excerpt.recording], excerpt, _subject_box(subjects, excerpt), shards)
        for excerpt in excerpts
    ]
    return results_of(tasks, available_cores())


def _open_view(shards: Path, view: str) -> ShardSet | None:
    """Open the shards of a view, if the project has it."""
    return ShardSet.of_folder(shards / view) if any((shards / view).glob("*.h5")) else None


def _with_context(span: Span) -> Span:
    """Return the time that is played for an excerpt."""
    margin = _CONTEXT * (span.end - span.start)
    return Span(max(0.0, span.start - margin), span.end + margin)


def _subject_box(subjects: ShardSet | None, excerpt: Excerpt) -> Box | None:
    """Return the box in which a small subject stays, by its keypoints or masks; None for a large one."""
    video = range_id(excerpt.recording, _with_context(excerpt.span))
    if subjects is None or video not in subjects.videos:
        return None
    box = box_of_clip(subjects, video, np.arange(subjects.videos[video].frames), follows=subjects.view)
    return box if box.width * box.height < _SMALL_SUBJECT else None


def _video_playback(path: Path, excerpt: Excerpt, box: Box | None, shards: Path) -> Playback:
    """Return the excerpt from the original file or, if that is out of reach, from the stored frames."""
    span = _with_context(excerpt.span)
    short_side = round(_HEIGHT / max(box.width, box.height)) if box else _HEIGHT
    pictures = stored_pictures(shards)
    reading = Reading.of(pictures.shards[0].parameters if pictures else {})
    stored = range_id(excerpt.recording, span)
    shown = path
    if pictures is not None and stored in pictures.videos:  # the box is a part of the stored picture
        shown = pictures.videos[stored].without_borders(path)
    try:
        with reading.applied(), open_video(shown, span, as_displayed=True) as video:
            return _encode(video.instants(_MAX_RATE, short_side=short_side), min(video.rate, _MAX_RATE), box)
    except VideoError as error:
        if pictures is None or stored not in pictures.videos:
            raise ConfigError(
                f"{path} cannot be shown, and the project has no shards with its frames",
                "use --output next.csv, or --shards",
            ) from error
        log.warning("%s cannot be read: the page shows the small stored frames of %s", path, stored)
        return _encode(_stored_frames(pictures, stored), pictures.videos[stored].fps, box)


def _stored_frames(pictures: ShardSet, video: str) -> Iterator[Instant]:
    """Yield the stored frames of a range in rgb, with their times."""
    times_F = pictures.times(video)[:-1]
    for time, frame_HWC in zip(times_F, pictures.read(video, range(len(times_F))), strict=True):
        yield Instant(frame_HWC if frame_HWC.shape[2] == 3 else grey_to_rgb(frame_HWC), time=time)


def _encode(frames: Iterable[Instant], rate: float, box: Box | None) -> Playback:
    """Encode frames as H.264 at a constant, whole rate, so that a browser can seek to each of them."""
    whole_rate = max(1, round(rate))
    file = io.BytesIO()
    times: list[float] = []
    with av.open(file, "w", format="mp4") as container:
        options = {"preset": "ultrafast", "crf": "25", "g": "30", "threads": "1"}
        stream = container.add_stream("libx264", rate=whole_rate, options=options)
        for instant in frames:
            picture_HW3 = _compose(instant.brightened().frame, box)
            if not times:
                stream.height, stream.width = picture_HW3.shape[:2]
            times.append(instant.time)
            planes = cv2.cvtColor(picture_HW3, cv2.COLOR_RGB2YUV_I420)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(planes.view(np.uint8), "yuv420p")))
        container.mux(stream.encode())
    media = {"kind": "video", "rate": whole_rate, "file": base64.b64encode(file.getvalue()).decode()}
    return Playback(np.array(times), media)


def _compose(frame_HW3: np.ndarray, box: Box | None) -> np.ndarray:
    """Return the frame, with the enlarged box to its left if there is one. H.264 needs even sides."""
    if box:
        height, width = frame_HW3.shape[:2]
        rows = slice(int(box.top * height), math.ceil((box.top + box.height) * height))
        columns = slice(int(box.left * width), math.ceil((box.left + box.width) * width))
        shown_height = min(height, _HEIGHT)
        whole_HW3 = cv2.resize(frame_HW3, (width * shown_height // height, shown_height))
        frame_HW3 = np.hstack([fit(frame_HW3[rows, columns], shown_height), whole_HW3])
    height, width = frame_HW3.shape[:2]
    return frame_HW3[: height // 2 * 2, : width // 2 * 2]


def _signal_playback(shards: Sequence[SignalShard], excerpt: Excerpt) -> Playback:
    """Return the skeletons of an excerpt or, without keypoints, the curves of its largest sensor."""
    signals = [shard.signal(excerpt.recording) for shard in shards if excerpt.recording in shard.videos]
    span = _with_context(excerpt.span)
    signals.sort(key=lambda signal: (signal.is_keypoints, len(signal.names)), reverse=True)
    for sketch in map(Sketch, signals):
        if samples := sketch.rows(*span):
            break
    else:
        raise ConfigError(f"the shards have no samples of {excerpt.recording}", "run `cocon run` again")
    rate = rate_of(sketch.times_N)
    stride = max(1, round(rate / _MAX_RATE))
    frames = samples[::stride]
    drawing = _skeletons(sketch, frames) if sketch.is_keypoints else _curves(sketch, samples, stride)
    return Playback(sketch.times_N[frames], drawing | {"rate": rate / stride, "colours": sketch.colours})


def _skeletons(sketch: Sketch, frames: range) -> dict[str, Any]:
    """Return the keypoints in a square around the animals, and the square of the whole arena."""
    corner_2, size_2 = sketch.box(1, frames)
    arena_corner_2, arena_size_2 = sketch.box(1)
    # The names of its two ends tell an animal's front from its back. Classes are often called after objects.
    named = set(range(len(sketch.names))).difference(*sketch.animals)
    for animal in sketch.animals:
        named |= {int(animal[end]) for end in _ends(sketch.values_NPD[frames][:, animal])}
    return {
        "kind": "skeletons",
        "bones": sketch.bones,
        "names": {point: printable(sketch.names[point]) for point in sorted(named)},
        "points": _as_levels((sketch.values_NPD[frames] - corner_2) / size_2),
        "arena": _as_levels(np.append(arena_corner_2 - corner_2, arena_size_2[0]) / size_2[0]),
    }


def _ends(points_FP2: np.ndarray) -> tuple[int, int]:
    """Return the two points that are furthest apart, such as the nose and the tip of the tail."""
    distances_FPP = np.linalg.norm(points_FP2[:, :, None] - points_FP2[:, None], axis=3)
    return divmod(int(np.nansum(distances_FPP, axis=0).argmax()), int(points_FP2.shape[1]))


def _curves(sketch: Sketch, samples: range, stride: int) -> dict[str, Any]:
    """Return the lowest and highest value of each channel in each frame, so that no peak is lost."""
    values_NP = sketch.values_NPD[samples, :, 0]
    firsts_F = np.arange(0, len(samples), stride)
    extremes_FP2 = np.dstack([np.fmin.reduceat(values_NP, firsts_F), np.fmax.reduceat(values_NP, firsts_F)])
    names = [printable(name) for name in sketch.names]
    return {"kind": "curves", "names": names, "extremes": _as_levels(extremes_FP2)}


def _as_levels(shares: np.ndarray) -> list[Any]:
    """Return shares of the drawing as nested lists of whole numbers, with None for a missing value."""
    missing = ~np.isfinite(shares)
    levels = np.rint(np.where(missing, 0, shares) * _LEVELS).astype(int).astype(object)
    levels[missing] = None
    return list(levels.tolist())
