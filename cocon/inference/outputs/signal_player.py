"""Packs tracks and sensor channels for the HTML page of a timeline, which plays them like a video."""

import base64
import contextlib
import math
from typing import Any

import numpy as np

from cocon.errors import DatasetError
from cocon.inference.outputs.result import Result
from cocon.signals.signal import Signal
from cocon.signals.sketch import BACKGROUND, Sketch
from cocon.text.terminal import printable
from cocon.video import Footage, Region, VideoError

#: A page holds at most this many numbers of a signal, 5 MB. Longer signals are subsampled evenly.
_NUMBERS = 2_000_000
#: Values are scaled to 16-bit integers that span the picture. This one marks a missing value.
_MISSING = 0xFFFF


def played(result: Result, begin: float, end: float) -> list[dict[str, Any]]:
    """Return the data from which ``assets/signal_player.js`` draws each of a recording's signals.

    Args:
        result: names the files of the signals. Those that cannot be read any more are left out.
        begin: the start of the time to show, in seconds.
        end: its end, in seconds.
    """
    views = []
    for name, file in result.signals.items():
        with contextlib.suppress(DatasetError, VideoError):  # kept scores outlive their files
            views.append({"view": name, **_drawing(file.read(), Footage.of(result.path).region, begin, end)})
    return views


def _drawing(signal: Signal, region: Region | None, begin: float, end: float) -> dict[str, Any]:
    """Return the style and the packed samples of one signal between two times."""
    sketch = Sketch(signal)
    rows = sketch.rows(begin, end)
    number_count = len(rows) * (sketch.values_NPD[0].size + 2)  # a timestamp takes the room of two values
    stride = max(1, math.ceil(number_count / _NUMBERS))
    kept = slice(rows.start, rows.stop, stride)
    corner, size = sketch.box(4 / 3) if sketch.is_keypoints else (np.zeros(1), np.ones(1))
    scaled_NPD = ((sketch.values_NPD[kept] - corner) / size).clip(0, 1)
    if region and sketch.is_keypoints:
        corner = corner + sketch.origin(region)
    return {
        "names": list(map(printable, sketch.names)),
        "colours": sketch.colours,
        "background": BACKGROUND,
        "bones": sketch.bones,
        "dimensions": signal.values_NPD.shape[2],
        "inPixels": signal.details.in_pixels,
        "box": [*corner.tolist(), *size.tolist()],
        "milliseconds": _packed((sketch.times_N[kept] - begin) * 1000, "<u4"),
        "values": _packed(np.nan_to_num(scaled_NPD * (_MISSING - 1), nan=_MISSING), "<u2"),
    }


def _packed(numbers: np.ndarray, dtype: str) -> str:
    """Round numbers to an integer type, and encode their bytes in base64."""
    return base64.b64encode(numbers.round().astype(dtype).tobytes()).decode()
