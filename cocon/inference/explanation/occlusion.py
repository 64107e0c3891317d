"""Makes copies of a clip in which a part of the picture is covered, or a moment is held still.

Source: Zeiler and Fergus 2014, arXiv 1311.2901. Axes: T frames of H x W px with C channels.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Self

import numpy as np

from cocon.datasets.manifest import Video
from cocon.video import Region, Span, open_video
from cocon.video.borders import picture_in
from cocon.video.decoder import EARLY_SIDE
from cocon.video.reading import current_reading
from cocon.video.whole import USUAL_FPS

#: The picture has so many rows and columns of cells, and the clip so many moments. Each costs a prediction.
GRID = 5
MOMENTS = 6
#: Frames are read at no higher rate and size, which bounds the memory.
_MAX_FPS = 30.0
_MAX_SIDE = 3 * EARLY_SIDE // 2
#: The frames of a longer clip are smaller, so that it takes no more memory.
_SECONDS_AT_FULL_SIZE = 30.0


@dataclass(frozen=True)
class Occluder:
    """A decoded clip.

    Attributes:
        frames_THWC: its RGB frames, ``uint8``.
        fps: their mean rate.
        times: when each is shown in its file, and when the last one ends: T + 1 seconds.
        picture: the part of the frames between any black bars, which the cells divide.
    """

    frames_THWC: np.ndarray
    fps: float
    times: Sequence[float]
    picture: Region

    @classmethod
    def of(cls, video: Video, seconds: float = 0.0, stored_fps: float = 0.0, fill_gaps: bool = False) -> Self:
        """Decode a video for a model.

        Args:
            video: the clip.
            seconds: about how long it is; 0 keeps the size of a short clip's frames.
            stored_fps: how many frames a second the model keeps; with 0, all.
            fill_gaps: whether the model repeats a frame where the camera has dropped some.
        """
        max_fps = stored_fps and max(stored_fps, _MAX_FPS)
        share_of_pixels = _SECONDS_AT_FULL_SIZE / max(seconds, _SECONDS_AT_FULL_SIZE)
        short_side = round(_MAX_SIDE * share_of_pixels**0.5)
        reading = video.readings.get("") or current_reading()
        with (
            reading.applied(),
            open_video(video.path, video.span, as_displayed=True, fill_gaps=fill_gaps) as reader,
        ):
            instants = list(reader.instants(max_fps, short_side=short_side))
            fps = reader.fps or USUAL_FPS
            times = [*(instant.time for instant in instants), reader.end]
        frames_THWC = np.array([instant.frame for instant in instants])
        height, width = frames_THWC.shape[1:3]
        picture = picture_in(frames_THWC) or Region(0, 0, width, height)
        return cls(frames_THWC, min(fps, max_fps or fps), times, picture)

    @property
    def moments(self) -> list[range]:
        """The frames of each moment."""
        count = len(self.frames_THWC)
        edges = np.linspace(0, count, min(MOMENTS, count) + 1).round().astype(int)
        return [range(first, stop) for first, stop in pairwise(edges)]

    def span_of(self, moment: range) -> Span:
        """Return the seconds of a moment in the video's file."""
        return Span(self.times[moment.start], self.times[moment.stop])

    def picture_of(self, moment: range) -> np.ndarray:
        """Return a copy of the picture in the middle of a moment."""
        x, y, width, height = self.picture
        return np.array(self.frames_THWC[moment[len(moment) // 2], y : y + height, x : x + width])

    def without_cells(self, cells: Iterable[int]) -> np.ndarray:
        """Return the frames with some cells, counted row by row, in the picture's mean colour."""
        x, y, width, height = self.picture
        rows = np.linspace(y, y + height, GRID + 1).round().astype(int)
        columns = np.linspace(x, x + width, GRID + 1).round().astype(int)
        colour_C = self.picture_of(range(len(self.frames_THWC))).mean((0, 1))
        covered_THWC = self.frames_THWC.copy()
        for cell in cells:
            row, column = divmod(cell, GRID)
            covered_THWC[:, rows[row] : rows[row + 1], columns[column] : columns[column + 1]] = colour_C
        return covered_THWC

    def without_moment(self, moment: range) -> np.ndarray:
        """Return the frames with a moment replaced by the frame before it, or at the start by that after it.

        Blank frames would be unlike any video, and cutting the moment out would shift all later ones.
        """
        held = moment.start - 1 if moment.start else min(moment.stop, len(self.frames_THWC) - 1)
        frozen_THWC = self.frames_THWC.copy()
        frozen_THWC[moment] = self.frames_THWC[held]
        return frozen_THWC
