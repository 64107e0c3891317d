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

from cocon.video.decoder import Instant

#: Frames are compared at this shorter side (px), at which a person of a twentieth of the height has 6 px.
_SIDE = 120
#: A change needs at least this many grey levels in the mean of 3 x 3 pixels.
_MIN_THRESHOLD = 7.0
#: In a frame whose mean grey level is below this, smaller changes count.
_DARK = 28.0
#: In a noisy frame, the threshold is this multiple of the upper quartile of the differences.
_NOISE_FACTOR = 8.0
#: The threshold never exceeds this many grey levels.
_MAX_THRESHOLD = 16.0
#: A camera's colour channels are this many times noisier than its brightness.
_COLOUR_NOISE = 3.0
#: The brightness of the whole picture may flicker by this share.
_FLICKER = 0.15
#: For this many seconds after a change all frames count as new, so that a movement has no gaps.
_HOLD_SECONDS = 0.5
#: The digits of a burnt-in clock that change together take at most this share of the shorter side.
_DIGITS = 1 / 6
#: The clock's line is taken to be at least this high, as a share of the shorter side.
_LINE = 1 / 9
#: The ticks of a clock may miss whole seconds by this many seconds.
_JITTER = 0.15
#: A clock's digits change at most this often up to the next tick; a codec may sharpen a new digit later.
_MAX_CHANGES_PER_TICK = 3
#: Dilates a digit by the reach of the codec's ringing.
_RINGING_KERNEL = np.ones((5, 5), np.uint8)


class _Tick(NamedTuple):
    """A sudden change in a small part of the picture, after a frame without any: when (s), and where."""

    time: float
    where_HW: np.ndarray

    def follows(self, earlier: "_Tick") -> bool:
        """Return whether both ticks can be of one clock; up to two ticks between them may be missed."""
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
        """Return whether the next RGB frame, which is shown at this time (s), shows something new."""
        now_CHW = _thumbnail(frame, self._side)
        if self._key_CHW is not None:
            where_HW = _different(self._key_CHW, now_CHW)
            where_HW[self._clock] = False
            if not where_HW.any():
                self._quiet_CHW = now_CHW
                return False
            self._look_for_clock(where_HW, now_CHW, time)
        self._key_CHW = now_CHW
        self._quiet_CHW = None
        return True

    def _look_for_clock(self, where_HW: np.ndarray, now_CHW: np.ndarray, time: float) -> None:
        """Record a change that may be a clock's tick, and ignore the clock's area after three ticks.

        A clock changes suddenly, unlike a drift, in one small place and after whole seconds. Between its
        ticks it rests, unlike a small animal that grooms.
        """
        self._since_tick += bool(self._ticks and self._ticks[-1].where_HW[where_HW].any())
        if self._since_tick > _MAX_CHANGES_PER_TICK:
            self._ticks.clear()
        if self._quiet_CHW is None or max(_box(where_HW)[2:]) > _DIGITS * min(where_HW.shape):
            return
        if 2 * (_different(self._quiet_CHW, now_CHW) & where_HW).sum() < where_HW.sum():
            return
        self._ticks.append(_Tick(time, cv2.dilate(where_HW.astype(np.uint8), _RINGING_KERNEL)))
        self._since_tick = 0
        if len(self._ticks) == 3 and all(later.follows(earlier) for earlier, later in pairwise(self._ticks)):
            left, top, width, height = _box(np.any([tick.where_HW for tick in self._ticks], axis=0))
            # Only the strongest part of faint digits may have shown, and the tens stand on the left.
            more = max(0, math.ceil((_LINE * min(where_HW.shape) - height) / 2))
            tens = left - more - 2 * height // 3
            self._clock = np.s_[max(top - more, 0) : top + height + more, max(tens, 0) : left + width + more]


def _box(where_HW: np.ndarray) -> Sequence[int]:
    """Return the left, top, width and height of a mask's bounding box."""
    return cv2.boundingRect(where_HW.astype(np.uint8))


def _thumbnail(frame: np.ndarray, side: float) -> np.ndarray:
    """Return a small, smoothed copy of an RGB frame in YCrCb, as ``float32`` (3, H, W)."""
    height, width = frame.shape[:2]
    scale = min(1, side / min(height, width))
    size = round(width * scale), round(height * scale)
    small_HWC = cv2.cvtColor(cv2.resize(frame, size, interpolation=cv2.INTER_AREA), cv2.COLOR_RGB2YCrCb)
    return np.stack([cv2.boxFilter(plane_HW, cv2.CV_32F, (3, 3)) for plane_HW in cv2.split(small_HWC)])


def _different(old_CHW: np.ndarray, new_CHW: np.ndarray) -> np.ndarray:
    """Return where two small pictures differ by more than noise and flicker, bool (H, W)."""
    difference_CHW = new_CHW - old_CHW
    old_N = old_CHW[0, ::3, ::3].ravel()
    difference_N = difference_CHW[0, ::3, ::3].ravel()
    # The change of light: a straight line through the differences, by least squares.
    mean = float(old_N.mean())
    slope = np.mean((old_N - mean) * difference_N) / (old_N.var() + 1)
    gain, shift = np.clip([slope, difference_N.mean() / (mean + 1)], -_FLICKER, _FLICKER).tolist()
    light_HW = (old_CHW[0] - mean) * gain + shift * (mean + 1)
    rest_N = np.sort(np.abs(difference_N - light_HW[::3, ::3].ravel()))
    least = _MIN_THRESHOLD * min(max(mean / _DARK, 0.25), 1)
    limit = min(max(_NOISE_FACTOR * float(rest_N[3 * len(rest_N) // 4]), least), _MAX_THRESHOLD)
    # Highlights and what is burnt in follow the light only in part: anything from none to all of it is fine.
    grey_HW = np.abs(difference_CHW[0] - light_HW / 2) - np.abs(light_HW / 2)
    return np.asarray((grey_HW > limit) | (np.abs(difference_CHW[1:]).max(0) > _COLOUR_NOISE * limit))


def with_repeats(
    instants: Iterable[Instant], prepared: Callable[[Instant], Instant], zoom: float = 1.0
) -> Iterator[Instant]:
    """Yield a video's frames, with each one that shows nothing new replaced by the frame before it.

    The flow pair of a repeat is that frame twice, unless the next frame is new: a movement may then begin
        within the pair.

    Args:
        instants: consecutive frames of one video, with their times and pairs.
        prepared: a function, such as brightening, that is applied only to the frames that are used.
        zoom: multiplies the size at which frames are compared.
    """
    changes = Changes(zoom)
    new_until = 0.0
    frame = np.zeros(0)
    waiting: Instant | None = None
    for instant in instants:
        if changes.changed(instant.frame, instant.time):
            new_until = instant.time + _HOLD_SECONDS
        is_new = instant.time < new_until
        if waiting:
            pair = prepared(waiting).pair if is_new else (frame,) * len(waiting.pair)
            yield waiting._replace(frame=frame, pair=pair)
        waiting = None if is_new else instant
        if is_new:
            instant = prepared(instant)
            frame = instant.frame
            yield instant
    if waiting:
        yield waiting._replace(frame=frame, pair=(frame,) * len(waiting.pair))
