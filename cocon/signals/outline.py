"""What planning needs to know of a tracker's or a sensor's file.

A video says this in its header. A table has to be read whole, so the answer is kept in the cache.
"""

import contextlib
from functools import lru_cache
from pathlib import Path
from typing import Self

import numpy as np
from pydantic import BaseModel
from xxhash import xxh64

from cocon.errors import CoConError, DatasetError
from cocon.files import fingerprint, write_text
from cocon.files.assets import cache_folder
from cocon.signals.layout import Layout
from cocon.signals.read import read_signal
from cocon.signals.sampling import rate_of
from cocon.signals.signal import Signal
from cocon.versions import __version__

#: share of the points at either side that may be a tracker's mistakes
_STRAY = 0.02


class Outline(BaseModel, frozen=True):
    """A file without its samples.

    Attributes:
        layout: its points or channels.
        samples: their number.
        is_blank: whether every value is missing.
        checksum: of their names, values, times and confidences.
        clock: the first and the last time, s, and the usual rate, Hz; None if it has no times.
        box: least x and y, and largest x and y, of nearly all sure points; None unless they are in 2D.
    """

    layout: Layout
    samples: int
    is_blank: bool
    checksum: str
    clock: tuple[float, float, float] | None
    box: tuple[float, ...] | None

    @classmethod
    def of(cls, signal: Signal) -> Self:
        """Of samples that have been read."""
        times_N, clock, box = signal.times_N, None, None
        if times_N is not None:
            clock = float(times_N[0]), float(times_N[-1]), rate_of(times_N)
        sure_NP = np.isfinite(signal.values_NPD).all(2)
        if signal.values_NPD.shape[2] == 2 and sure_NP.any():
            if signal.confidence_NP is not None:
                sure_NP &= signal.confidence_NP >= np.median(signal.confidence_NP[sure_NP])
            box = tuple(
                np.quantile(signal.values_NPD[sure_NP], [_STRAY, 1 - _STRAY], axis=0).ravel().tolist()
            )
        digest = xxh64(ascii(Layout.of(signal)).encode())
        for array in (signal.values_NPD, times_N, signal.confidence_NP):
            digest.update(b"" if array is None else array.tobytes())
        return cls(
            layout=Layout.of(signal),
            samples=len(signal.values_NPD),
            is_blank=not sure_NP.any(),
            checksum=digest.hexdigest(),
            clock=clock,
            box=box,
        )


def outline_of(path: Path) -> Outline:
    """Of a file; errors as of :func:`~cocon.signals.read.read_signal`."""
    return _outline(path, _state_of(path))


def samples_of(path: Path) -> Signal:
    """As that function; a file that has just been read for its outline is not read again."""
    return _samples(path, _state_of(path))


def _state_of(path: Path) -> tuple[str | int, ...]:
    try:
        state = path.stat()
    except OSError as error:
        raise DatasetError(f"{path} cannot be read: {error.strerror}") from None
    return str(path.absolute()), state.st_size, state.st_mtime_ns, state.st_ctime_ns


@lru_cache(maxsize=1)
def _samples(path: Path, state: tuple[str | int, ...]) -> Signal:
    return read_signal(path)


@lru_cache(maxsize=1 << 14)
def _outline(path: Path, state: tuple[str | int, ...]) -> Outline:
    kept = cache_folder() / "signals" / f"{fingerprint([__version__, *state])}.json"
    with contextlib.suppress(OSError, ValueError):
        return Outline.model_validate_json(kept.read_bytes())
    outline = Outline.of(_samples(path, state))
    with contextlib.suppress(OSError, CoConError):  # a cache that cannot be written only costs time
        write_text(kept, outline.model_dump_json())
    return outline
