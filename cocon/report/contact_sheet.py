"""A contact sheet: one video, a row per view, a column per frame."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from cocon.files import atomic_path
from cocon.report.pictures import encoded, spaced
from cocon.report.view_painter import GAP, ViewPainter, bar, painters_of, widened


def write_sheet(
    paths: Sequence[Path], video_id: str, output: Path, *, columns: int = 8, height: int = 150
) -> None:
    """Draw the views of a video found in these shards, and write them as PNG.

    Second videos follow below, with their own frames.

    Args:
        paths: shards.
        video_id: the video.
        output: name of the PNG file.
        columns: frames, evenly spaced from the first to the last.
        height: of a picture, px.

    Raises:
        ShardError: when no shard has frames of the video.
    """
    rows = []
    for painter in painters_of(paths, video_id, height, columns):
        rows += _rows(painter, columns)
    width = max(row.shape[1] for row in rows)
    with atomic_path(output) as temporary:
        temporary.write_bytes(encoded(np.concatenate([widened(row, width) for row in rows]), "png"))


def _rows(painter: ViewPainter, columns: int) -> list[np.ndarray]:
    """Return the captions and the rows of pictures of views that have the same frames."""
    frames = spaced(range(painter.length), columns)
    rows = [bar([f"frame {frame}" for frame in frames], painter.width + GAP)]
    for view, pictures in painter.paint(frames):
        row = np.hstack([widened(picture, painter.width + GAP) for picture in pictures])
        rows += [bar([view], row.shape[1]), row]
    return rows
