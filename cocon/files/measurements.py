"""Measures what a listing needs of a video, so that the answers can outlast its file.

A user's table counts in seconds and frames, and may be edited on a machine that has only the results. So the
ledger keeps every answer, and gives it again there; see :mod:`cocon.datasets.known.recall`.
"""

import base64
import os
import zlib
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from cocon import video
from cocon.errors import DatasetError
from cocon.files.videos import is_elsewhere, recorded_files
from cocon.video import sequence, source
from cocon.video.opening import per_file
from cocon.video.reading import current_reading
from cocon.video.series import clock_times

Value = TypeVar("Value")

#: What this process has measured or recalled: by a video's absolute path, and then by its name.
answers: dict[str, dict[str, Any]] = defaultdict(dict)


def measured(path: Path, name: str, measure: Callable[[], Value], *, by_rate: bool = False) -> Value:
    """Measure something of a video, or recall it if the video is on another machine.

    Args:
        path: the video.
        name: says what is measured, in words for the user. Ledgers store it.
        measure: returns a value that JSON can hold. A tuple is recalled as a list.
        by_rate: whether the value depends on the rate that pictures are read at.

    Raises:
        DatasetError: the video is on another machine, and no run has measured this.
    """
    if not recorded_files:  # a process that labels new videos has nothing to note
        return measure()
    if by_rate and (rate := current_reading().rate):
        name += f" at {rate:g} a second"
    of_video = answers[os.path.abspath(path)]
    if not is_elsewhere(path):
        of_video[name] = measure()
    elif name not in of_video:
        raise DatasetError(
            f"{path} is not on this machine, and no run has recorded its {name}",
            "run the project once where the videos are, and copy its results again",
        )
    value: Value = of_video[name]
    return value


def frame_times(path: Path) -> np.ndarray:
    """Return :func:`cocon.video.frame_times`. Raises VideoError, or as :func:`measured` does."""
    packed = measured(path, "times of frames", partial(_packed_times, path), by_rate=True)
    steps_F = np.frombuffer(zlib.decompress(base64.b64decode(packed)), "<i8")
    return steps_F.cumsum().view(np.float64)


@per_file
def _packed_times(path: Path) -> str:
    """Return the exact times as text. The differences of their bits repeat, and so take little space."""
    bits_F = video.frame_times(path).astype(np.float64).view(np.int64)
    return base64.b64encode(zlib.compress(np.diff(bits_F, prepend=0).astype("<i8").tobytes())).decode()


def file_starts(path: Path) -> Sequence[float]:
    """Return :func:`cocon.video.source.file_starts`."""
    return measured(path, "starts of files", partial(source.file_starts, path))


def has_guessed_times(path: Path) -> bool:
    """Return :func:`cocon.video.sequence.has_guessed_times`."""
    return measured(path, "kind", partial(sequence.has_guessed_times, path))


def timestamps_of(path: Path) -> list[float]:
    """Return the times in the names of a video's pictures, if it is read by them."""
    return measured(path, "timestamps", partial(_timestamps, path))


def _timestamps(path: Path) -> list[float]:
    return list(clock_times(video.numbered_pictures(path))) if sequence.has_timestamps(path) else []
