"""Moving pictures of a few seconds of a recording: its video, its skeletons or its curves.

The frames of an animation stand below each other in one picture, which the style sheet moves step by step.
"""

import contextlib
from typing import NamedTuple

import numpy as np

from cocon.data.framing import Box, box_of_clip
from cocon.datasets.chunks import range_id
from cocon.report import pictures, signal_pictures
from cocon.report.inputs import Inputs
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of
from cocon.signals.sketch import Sketch
from cocon.video import Span, VideoError, open_video
from cocon.video.reading import Reading

_FRAMES_PER_SECOND = 10
#: The height of a video's frames at most, px, and their JPEG quality. A report holds about a thousand.
_HEIGHT = 144
_QUALITY = 60


class Animation(NamedTuple):
    """A picture, as a data URI, that holds so many frames of this ratio of width to height."""

    picture: str
    frames: int
    aspect: float


def animate(inputs: Inputs, recording: str, spans: list[Span]) -> list[Animation]:
    """Return an animation of each span. Curves show time along their width, and so have a single frame.

    Args:
        inputs: the shards and the videos of the report.
        recording: the id of the recording.
        spans: the times to show, s.

    Raises:
        LookupError: nothing of the recording is stored that could be shown.
    """
    if shards := pictures.shown_by(inputs.shards):
        return [_animate_video(inputs, shards, recording, span) for span in spans]
    for shard in inputs.signals.values():
        if recording in shard.videos:
            sketch = Sketch(shard.signal(recording))
            return [_animate_signal(sketch, span) for span in spans]
    raise LookupError("no stored view is an image, a track or a sensor")


def _animate_signal(sketch: Sketch, span: Span) -> Animation:
    rows = sketch.rows(*span)
    rows = range(max(0, rows.start - 1), max(1, rows.stop))  # a slow sensor may have no sample in the span
    if not sketch.is_keypoints:
        return Animation(signal_pictures.curves(sketch, rows), frames=1, aspect=2)
    shown = pictures.spaced(rows, 1 + round(_FRAMES_PER_SECOND * (span.end - span.start)))
    return Animation(signal_pictures.stacked_skeletons(sketch, shown, 4 / 3), len(shown), 4 / 3)


def _animate_video(inputs: Inputs, shards: ShardSet, recording: str, span: Span) -> Animation:
    """Show what the encoders have seen: the whole picture, or the crop around the subject."""
    video_id = range_id(recording, span)
    stored_F = np.arange(shards.videos[video_id].frames)
    box = box_of_clip(shards, video_id, stored_F, follows=inputs.settings.recipe.clip.follows)
    paths = (video.path for video in inputs.videos.values() if range_of(video.id)[0] == recording)
    reading = Reading.of(shards.shards[0].parameters)
    path = shards.videos[video_id].without_borders(next(paths))
    frames = []
    # The video itself is sharper and smoother than the stored frames, but it may have been moved.
    with contextlib.suppress(VideoError), reading.applied(), open_video(path, span) as video:
        frames = [_crop(instant.frame, box) for instant in video.instants(_FRAMES_PER_SECOND)]
    if not frames:
        frames = [_crop(frame_HWC, box) for frame_HWC in shards.read(video_id, stored_F)]
    height, width, _ = frames[0].shape
    return Animation(pictures.jpeg_uri(np.concatenate(frames), _QUALITY), len(frames), width / height)


def _crop(frame_HWC: np.ndarray, box: Box) -> np.ndarray:
    """Return the box of a frame as a small rgb picture."""
    height, width, channels = frame_HWC.shape
    rows = slice(round(box.top * height), round((box.top + box.height) * height))
    columns = slice(round(box.left * width), round((box.left + box.width) * width))
    small_HWC = pictures.fit(frame_HWC[rows, columns], min(_HEIGHT, rows.stop - rows.start))
    return small_HWC if channels == 3 else pictures.grey_to_rgb(small_HWC)
