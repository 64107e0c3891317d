"""The tracks and channels that the page of a timeline plays, with the video or in its place."""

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

#: of a signal in a page, at most: 5 MB. Beyond them, samples are left out evenly.
_NUMBERS = 2_000_000
#: the stored number of a missing value; the others span the picture
_MISSING = 0xFFFF


def played(result: Result, begin: float, end: float) -> list[dict[str, Any]]:
    """What ``assets/signal_player.js`` needs to draw each observed view between two times, s."""
    views = []
    for name, file in result.signals.items():
        with contextlib.suppress(DatasetError, VideoError):  # kept scores outlive their files
            views.append({"view": name, **_drawing(file.read(), Footage.of(result.path).region, begin, end)})
    return views


def _drawing(signal: Signal, region: Region | None, begin: float, end: float) -> dict[str, Any]:
    sketch = Sketch(signal)
    rows = sketch.rows(begin, end)
    kept = slice(
        rows.start, rows.stop, math.ceil(len(rows) * (sketch.values_NPD[0].size + 2) / _NUMBERS) or 1
    )
    corner, size = sketch.box(4 / 3) if sketch.is_keypoints else (np.zeros(1), np.ones(1))
    shares_NPD = ((sketch.values_NPD[kept] - corner) / size).clip(0, 1)
    if region and sketch.is_keypoints:
        corner = corner + sketch.origin(region)
    return {
        "names": list(map(printable, sketch.names)),
        "colours": sketch.colours,
        "background": BACKGROUND,
        "bones": sketch.bones,
        "dimensions": signal.values_NPD.shape[2],
        "box": [*corner.tolist(), *size.tolist()],
        "milliseconds": _packed((sketch.times_N[kept] - begin) * 1000, "<u4"),
        "values": _packed(np.nan_to_num(shares_NPD * (_MISSING - 1), nan=_MISSING), "<u2"),
    }


def _packed(numbers: np.ndarray, kind: str) -> str:
    return base64.b64encode(numbers.round().astype(kind).tobytes()).decode()
