"""A video of the stored views of one video, side by side."""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from pathlib import Path

import numpy as np

from cocon.data.windows import nearest_frames
from cocon.renderer.clip import write_video
from cocon.report.view_painter import GAP, ViewPainter, bar, painters_of, widened
from cocon.shards.format import frame_seconds

#: frames that are painted at once, so that a long recording needs no more memory than a clip
_CHUNK = 64


def write_view_video(paths: Sequence[Path], video_id: str, output: Path, *, height: int = 150) -> None:
    """Write the views of a video found in these shards as an MP4 file that browsers play.

    It has every stored frame, at the stored rate. Second videos follow to the right, with their frames that
    are nearest in time.

    Args:
        paths: shards.
        video_id: the video.
        output: name of the MP4 file.
        height: of a picture, px.

    Raises:
        ShardError: when no shard has frames of the video.
    """
    painters = painters_of(paths, video_id, height, samples=_CHUNK)
    rate = Fraction(1 / frame_seconds(painters[0].fps)).limit_denominator(1001)
    write_video(output, _frames(painters), rate)


def _frames(painters: Sequence[ViewPainter]) -> Iterator[np.ndarray]:
    """Yield a picture of all views for each frame of the first painter."""
    lead, *others = painters
    numbers = [np.arange(lead.length), *(_frames_beside(lead, painter) for painter in others)]
    for first in range(0, lead.length, _CHUNK):
        columns = []
        for painter, numbers_T in zip(painters, numbers, strict=True):
            width = painter.width + GAP
            for view, pictures in painter.paint(numbers_T[first : first + _CHUNK].tolist()):
                caption = bar([view], width)
                columns.append([np.vstack([caption, widened(picture, width)]) for picture in pictures])
        for row in zip(*columns, strict=True):
            yield _with_even_sides(np.hstack(row))


def _frames_beside(lead: ViewPainter, other: ViewPainter) -> np.ndarray:
    """Return the frame of a second video for each of the first. Two that share no time start together."""
    seconds_T = lead.times[:-1]
    if other.times[0] >= lead.times[-1] or other.times[-1] <= lead.times[0]:
        seconds_T = seconds_T - lead.times[0] + other.times[0]
    return nearest_frames(seconds_T, other.times)


def _with_even_sides(picture_HW3: np.ndarray) -> np.ndarray:
    height, width = picture_HW3.shape[:2]
    return np.pad(picture_HW3, ((0, height % 2), (0, width % 2), (0, 0)), constant_values=255)
