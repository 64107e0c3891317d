"""Base class of the backends that read another program's pictures and infer nothing.

The video is still decoded: its times say which pictures are stored, so all views have the same frames.
"""

import contextlib
import zlib
from abc import abstractmethod
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from cocon.registry.backends import FROM_FILES
from cocon.registry.views import view_named
from cocon.shards.format import FileState
from cocon.video import Footage, Instant, open_video
from cocon.video.precomputed import pictures_of, place_pictures
from view_extractors.base import Extractor

#: Containers round times by up to so many seconds.
_ROUNDING = 1e-3


class Precomputed(Extractor):
    """Stores for each frame the picture that :func:`~cocon.video.precomputed.place_pictures` puts on it.

    Attributes:
        folders: the folder of pictures by the path of its video. A video without one gets empty frames.
        rate: the pictures per second of the current video.
    """

    backend = FROM_FILES
    reads_times = True

    def __init__(self, settings: Any) -> None:
        super().__init__(settings)
        self.folders: Mapping[Path, Path] = {}

    @property
    def reads_detail(self) -> bool:
        """False, since it never looks at the frames."""
        return False

    def source_of(self, path: Path, state: FileState) -> FileState:
        """Return a video's state with a hash of that of its pictures added to the size."""
        pictures = FileState.of_pictures(self.view, self.folders.get(path))
        return FileState(state.size + zlib.crc32(repr(tuple(pictures)).encode()) % 2**20, state.modified)

    def survey(self, path: Path, as_displayed: bool) -> None:
        """Find the video's pictures, and when each is shown."""
        # A video whose borders are cut off is listed without its region.
        folder = self.folders.get(path) or self.folders.get(Footage.of(path).uncropped)
        self._pictures = pictures_of(self.view, folder) if folder else []
        self._placement = place_pictures(self.view, [channels[0] for channels in self._pictures], path)
        self.fault = self._placement.fault
        self.rate = self._placement.rate
        self._corners_22 = _corners_of_region(path)

    def process_instants(self, instants: Sequence[Instant]) -> list[Any]:
        """Return the pictures of each frame, as a path per channel."""
        if not self._pictures:
            return [()] * len(instants)
        times_B = np.array([instant.time for instant in instants]) + _ROUNDING
        numbers_B = np.searchsorted(self._placement.starts_P[1:], times_B)
        is_shown_B = (times_B >= self._placement.starts_P[0]) & (times_B < self._placement.ends_P[numbers_B])
        return [
            self._pictures[number] if is_shown else ()
            for number, is_shown in zip(numbers_B, is_shown_B, strict=True)
        ]

    def store(self, result: Sequence[Path]) -> bytes:
        """Read and encode the pictures of a frame. It is empty if one cannot be read."""
        pictures = [picture for picture in map(self._read, result) if picture is not None]
        view = view_named(self.view)
        if len(pictures) < view.channels:
            return self.encode(np.full((*self.stored_size, view.channels), view.zero, np.uint8))
        return self.encode(self.convert(pictures, is_lossy=result[0].suffix.lower() in (".jpg", ".jpeg")))

    @abstractmethod
    def convert(self, pictures: Sequence[np.ndarray], is_lossy: bool) -> np.ndarray:
        """Turn a picture (H, W, C) per channel, as OpenCV reads it, into a stored ``uint8`` frame."""

    def _read(self, path: Path) -> np.ndarray | None:
        picture = None
        with contextlib.suppress(OSError, cv2.error):
            picture = cv2.imdecode(np.fromfile(path, np.uint8), cv2.IMREAD_UNCHANGED)
        if picture is None:
            self.fault = f"{path.name!a} cannot be read, so its frame is empty"
            return None
        first, last = self._corners_22 * picture.shape[:2]
        top, left = np.floor(first).astype(int)
        bottom, right = np.ceil(last).astype(int)
        return np.atleast_3d(picture[top:bottom, left:right])


def _corners_of_region(path: Path) -> np.ndarray:
    """Return the (top, left) and (bottom, right) of a video's region, as shares of the whole picture."""
    footage = Footage.of(path)
    if not footage.region:
        return np.array([[0, 0], [1, 1]])
    x, y, width, height = footage.region
    with open_video(footage.uncropped, as_displayed=True) as video:
        size = next(iter(video)).shape[:2]
    return np.asarray(np.divide([[y, x], [y + height, x + width]], size))
