"""The times of a video's frames, in a form that lets them outlast the video; see :mod:`.absent_videos`."""

import base64
import zlib
from pathlib import Path

import numpy as np

from cocon import video
from cocon.files.absent_videos import measured
from cocon.video.opening import per_file
from cocon.video.reading import current_reading


def frame_times(path: Path) -> np.ndarray:
    """Return :func:`cocon.video.frame_times`, which is recalled for an absent video.

    Raises:
        VideoError: the video cannot be read.
        DatasetError: see :func:`measured`.
    """
    packed = measured(path, f"times of frames{at_rate()}", lambda: _packed_times(path))
    steps_F = np.frombuffer(zlib.decompress(base64.b64decode(packed)), "<i8")
    return steps_F.cumsum().view(np.float64)


def at_rate() -> str:
    """Return the end of a measurement's name, by which it depends on the rate that pictures are read at."""
    rate = current_reading().rate
    return f" at {rate:g} a second" if rate else ""


@per_file
def _packed_times(path: Path) -> str:
    """Return the exact times as text. The differences of their bits repeat, and so take little space."""
    bits_F = video.frame_times(path).astype(np.float64).view(np.int64)
    return base64.b64encode(zlib.compress(np.diff(bits_F, prepend=0).astype("<i8").tobytes())).decode()
