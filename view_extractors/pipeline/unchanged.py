"""Finds the frames of a video that show nothing new, so that nothing is computed twice for them.

Such a frame is replaced by the last one that was new: the very same array. Every later stage recognises a
repeat by its identity, see :class:`view_extractors.base.Once`.
"""

import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from cocon.video import Instant
from view_extractors.base import resize

#: px; frames are compared at this shorter side, at which a person of a twentieth of the height has 6 px
_SIDE = 120
#: grey levels by which 3 x 3 of these pixels must differ; fewer in a frame whose mean is below _DARK
_LEAST, _DARK = 7.0, 28.0
#: in noisy frames, so many times the upper quartile of the differences, up to these levels
_NOISE, _MOST = 8.0, 16.0
#: a camera's colours are so much noisier than its grey
_COLOUR_NOISE = 3.0
#: share by which the light of the whole picture may flicker
_FLICKER = 0.15
#: s after a change in which all frames are new: what moves at all is followed without gaps
_HOLD = 0.5
#: the digits that change together take at most this share of the shorter side
_DIGITS = 1 / 6
#: share of it that their line is taken to have, at least
_LINE = 1 / 9
#: s by which the ticks of a clock may miss whole seconds
_JITTER = 0.15
#: changes at the place of a tick, the next tick included, at most: a codec may sharpen a new digit later
_UNTIL_NEXT = 3
#: what belongs to a pixel of a digit: the codec's ringing reaches so far
_AROUND = np.ones((5, 5), np.uint8)


class _Tick(NamedTuple):
    """A sudden change in a small part of the picture, after a frame without any: when (s), and where."""

    time: float
    where_HW: np.ndarray

    def follows(self, earlier: "_Tick") -> bool:
        """Whether both can be of one clock; a digit may be too like the one before to be noticed."""
        in_step = any(abs(self.time - earlier.time - seconds) <= _JITTER for seconds in (1, 2, 3))
        return in_step and bool((self.where_HW & earlier.where_HW).any())


class Changes:
    """Tells whether the frames of one video differ from the last one that did.

    Since it is not the frame before that counts, slow movements add up until they show. Noise and flicker are
    no change, nor are the seconds of a clock once it has ticked three times.
    """

    def __init__(self, zoom: float = 1.0) -> None:
        self._side = zoom * _SIDE
        self._key_CHW: np.ndarray | None = None
        self._quiet_CHW: np.ndarray | None = None  # the frame before, if it was no change
        self._ticks: deque[_Tick] = deque(maxlen=3)
        self._since_tick = 0
        self._clock = np.s_[:0, :0]

    def changed(self, frame: np.ndarray, time: float) -> bool:
        """Take the next RGB frame, which is shown at this time (s)."""
        now_CHW = _small(frame, self._side)
        if self._key_CHW is not None:
            where_HW = _different(self._key_CHW, now_CHW)
            where_HW[self._clock] = False
            if not where_HW.any():
                self._quiet_CHW = now_CHW
                return False
            self._look_for_clock(where_HW, now_CHW, time)
        self._key_CHW, self._quiet_CHW = now_CHW, None
        return True

    def _look_for_clock(self, where_HW: np.ndarray, now_CHW: np.ndarray, time: float) -> None:
        """A clock changes suddenly, in one small place, and after whole seconds; a drift is not sudden.

        Between its ticks it rests, which a small animal that grooms does not.
        """
        self._since_tick += bool(self._ticks and self._ticks[-1].where_HW[where_HW].any())
        if self._since_tick > _UNTIL_NEXT:
            self._ticks.clear()
        if self._quiet_CHW is None or max(_box(where_HW)[2:]) > _DIGITS * min(where_HW.shape):
            return
        if 2 * (_different(self._quiet_CHW, now_CHW) & where_HW).sum() < where_HW.sum():
            return
        self._ticks.append(_Tick(time, cv2.dilate(where_HW.astype(np.uint8), _AROUND)))
        self._since_tick = 0
        if len(self._ticks) == 3 and all(later.follows(earlier) for earlier, later in pairwise(self._ticks)):
            left, top, width, height = _box(np.any([tick.where_HW for tick in self._ticks], axis=0))
            # Only the strongest part of faint digits may have shown, and the tens stand on the left.
            more = max(0, math.ceil((_LINE * min(where_HW.shape) - height) / 2))
            tens = left - more - 2 * height // 3
            self._clock = np.s_[max(top - more, 0) : top + height + more, max(tens, 0) : left + width + more]


def _box(where_HW: np.ndarray) -> Sequence[int]:
    """Left, top, width and height of what is set."""
    return cv2.boundingRect(where_HW.astype(np.uint8))


def _small(frame: np.ndarray, side: float) -> np.ndarray:
    """Y, Cr and Cb, small and smooth; ``float32`` (3, H, W)."""
    height, width = frame.shape[:2]
    scale = min(1, side / min(height, width))
    small_HWC = cv2.cvtColor(
        resize(frame, (round(height * scale), round(width * scale))), cv2.COLOR_RGB2YCrCb
    )
    return np.stack([cv2.boxFilter(plane_HW, cv2.CV_32F, (3, 3)) for plane_HW in cv2.split(small_HWC)])


def _different(old_CHW: np.ndarray, new_CHW: np.ndarray) -> np.ndarray:
    """Where two small pictures differ by more than noise and flicker, bool (H, W)."""
    difference_CHW = new_CHW - old_CHW
    old_N, difference_N = old_CHW[0, ::3, ::3].ravel(), difference_CHW[0, ::3, ::3].ravel()
    # The change of light: a straight line through the differences, by least squares.
    mean = float(old_N.mean())
    slope = np.mean((old_N - mean) * difference_N) / (old_N.var() + 1)
    gain, shift = np.clip([slope, difference_N.mean() / (mean + 1)], -_FLICKER, _FLICKER).tolist()
    light_HW = (old_CHW[0] - mean) * gain + shift * (mean + 1)
    rest_N = np.sort(np.abs(difference_N - light_HW[::3, ::3].ravel()))
    least = _LEAST * min(max(mean / _DARK, 0.25), 1)
    limit = min(max(_NOISE * float(rest_N[3 * len(rest_N) // 4]), least), _MOST)
    # Highlights and what is burnt in follow the light only in part: anything from none to all of it is fine.
    grey_HW = np.abs(difference_CHW[0] - light_HW / 2) - np.abs(light_HW / 2)
    return np.asarray((grey_HW > limit) | (np.abs(difference_CHW[1:]).max(0) > _COLOUR_NOISE * limit))


def with_repeats(
    instants: Iterable[Instant], prepared: Callable[[Instant], Instant], zoom: float = 1.0
) -> Iterator[Instant]:
    """The instants of a video; one that shows nothing new has the frame of the one before.

    Its pair is that frame twice, unless the next instant is new: then a movement may begin in its own pair.

    Args:
        instants: consecutive ones.
        prepared: is applied to those that are used.
        zoom: multiplies the size at which they are compared.
    """
    changes, new_until, frame = Changes(zoom), 0.0, np.zeros(0)
    waiting: Instant | None = None
    for instant in instants:
        if changes.changed(instant.frame, instant.time):
            new_until = instant.time + _HOLD
        new = instant.time < new_until
        if waiting:
            pair = prepared(waiting).pair if new else (frame,) * len(waiting.pair)
            yield waiting._replace(frame=frame, pair=pair)
        waiting = None if new else instant
        if new:
            frame = (instant := prepared(instant)).frame
            yield instant
    if waiting:
        yield waiting._replace(frame=frame, pair=(frame,) * len(waiting.pair))
