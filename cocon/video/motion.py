"""Chooses the two frames that show the motion at a frame, at any frame rate and among repeated frames."""

from __future__ import annotations

import itertools
import math
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from av.video.reformatter import VideoReformatter

#: px; frames are compared as grey thumbnails of this side, in blocks, so that a small moving thing counts
_THUMBNAIL, _BLOCK = 64, 4
#: a repeat differs from the frame before it by less than this share of the changes around it (coding noise)
_NOISE = 0.35
#: s; a picture that is shown for longer is a still scene
_LONGEST_REPEAT = 0.3
#: s on either side of a frame in which a regular pattern of repeats is looked for
_CADENCE = 0.2
#: s and frames that are decoded ahead, at most
_AHEAD, _MOST_AHEAD = 0.4, 24
#: frames at the beginning of a video in which :class:`Repeats` counts
_COUNTED = 120


@dataclass
class Frame:
    """A decoded frame on its way to being stored or passed over.

    Attributes:
        image: what the decoder makes a picture from; the first element is PyAV's frame.
        time: when it is shown, s.
        stored: whether it is one of those that are kept.
        change: how much it differs from the frame before it, see :func:`change`.
        repeat: whether it shows the same picture as the frame before it.
    """

    image: Any
    time: float
    stored: bool = True
    change: float = math.inf
    repeat: bool = False


def change(before_HW: np.ndarray, after_HW: np.ndarray) -> float:
    """The mean absolute difference of two thumbnails in the block where it is largest."""
    import cv2  # whoever only lists videos does not wait for it

    blocks = _THUMBNAIL // _BLOCK
    difference_HW = cv2.absdiff(after_HW, before_HW).astype(np.float32)  # a block's sum is exact in it
    return float(cv2.resize(difference_HW, (blocks, blocks), interpolation=cv2.INTER_AREA).max())


def compared(frames: Iterable[Frame]) -> Iterator[Frame]:
    """The frames, each with its :func:`change`."""
    reformatter, before = VideoReformatter(), None
    for frame in frames:
        small = reformatter.reformat(
            frame.image[0], _THUMBNAIL, _THUMBNAIL, "gray16le", interpolation="AREA", threads=1
        ).to_ndarray()
        if before is not None:
            frame.change = change(before, small)
        before = small
        yield frame


def mark_repeats(frames: Sequence[Frame], following: Frame | None) -> None:
    """Mark the last of the frames as repeats if they barely change, between two frames that do.

    A recoded repeat is not equal to its original, and slow motion is nearly so: no fixed limit tells them
    apart. But motion slows down gradually, while repeats begin and end abruptly.

    Args:
        frames: consecutive ones.
        following: the next one; None at the end of the video.
    """
    after = following.change if following else math.inf
    largest = 0.0
    for first in range(len(frames) - 1, 0, -1):
        largest, original = max(largest, frames[first].change), frames[first - 1]
        if largest >= _NOISE * after or frames[-1].time - original.time >= _LONGEST_REPEAT:
            return
        if largest < _NOISE * min(original.change, after) < math.inf:
            for index in range(first, len(frames)):
                frames[index].repeat = True


class Repeats:
    """Counts the repeated frames at the beginning of a video, where pairs are neighbours.

    Attributes:
        share: of the frames that were looked at.
    """

    share = 0.0

    def counted(self, frames: Iterator[Frame]) -> Iterator[Frame]:
        """The same frames."""
        seen: list[Frame] = []
        for frame in compared(itertools.islice(frames, _COUNTED)):
            mark_repeats(seen, frame)
            seen.append(Frame(None, frame.time, change=frame.change))
            yield frame
        self.share = sum(frame.repeat for frame in seen) / max(1, len(seen))
        yield from frames


def neighbour_pairs(frames: Iterable[Frame]) -> Iterator[tuple[Any, tuple[Any, Any], float]]:
    """As :func:`motion_pairs`, with each stored frame and the next one, or the last two."""
    before = last = None
    for frame in frames:
        if last and last.stored:
            yield last.image, (last.image, frame.image), frame.time - last.time
        before, last = last or frame, frame
    if before and last and last.stored:
        yield last.image, (before.image, last.image), last.time - before.time


def motion_pairs(frames: Iterable[Frame], interval: float) -> Iterator[tuple[Any, tuple[Any, Any], float]]:
    """For each stored frame, two distinct pictures about ``interval`` s apart, of which it shows the first.

    At the end of the video the pair is the last such one.

    Yields:
        The frame's image, those of the pair, and the seconds between them (0 in a video of one frame).
    """
    window: deque[Frame] = deque()
    done = 0  # frames of the window that lie behind
    for frame in itertools.chain(compared(frames), [None]):
        mark_repeats(window, frame)
        if frame:
            window.append(frame)
        while done < len(window) and not (frame and _lacks_lookahead(window, done, interval)):
            if window[done].stored:
                yield window[done].image, *_pair(list(window), done, interval)
            if frame:  # large frames take memory, and only the last pair of a video looks back
                window[done].image = None
            done += 1
        while done > 2 * _MOST_AHEAD:
            window.popleft()
            done -= 1


def _lacks_lookahead(window: Sequence[Frame], index: int, interval: float) -> bool:
    ahead, seconds = len(window) - 1 - index, window[-1].time - window[index].time
    return ahead < 2 or (ahead < _MOST_AHEAD and seconds < _AHEAD + interval)


def _pair(window: Sequence[Frame], index: int, interval: float) -> tuple[tuple[Any, Any], float]:
    starts = [at for at, frame in enumerate(window) if not (at and frame.repeat)]
    ends = [start - 1 for start in starts[1:]] + [len(window) - 1]
    times = _capture_times(window, starts, window[index].time)
    first = sum(start <= index for start in starts) - 1

    def nearest(candidates: Iterable[int], other: int) -> int:
        return min(candidates, key=lambda at: round(abs(abs(times[at] - times[other]) - interval), 4))

    if times[-1] - times[first] > interval / 2:
        second = nearest(range(first + 1, len(starts)), first)
        return (window[index].image, window[starts[second]].image), times[second] - times[first]
    second = len(starts) - 1
    first = nearest([at for at in range(second) if window[ends[at]].image is not None] or [second], second)
    return (window[ends[first]].image, window[-1].image), times[second] - times[first]


def _capture_times(window: Sequence[Frame], starts: Sequence[int], now: float) -> list[float]:
    """When the pictures that are first shown at ``starts`` were taken, up to a common offset.

    25 pictures a second that are padded to 30 frames are shown for 1, 1, 1, 1, 2 frames, and were taken at
    even distances. Any other repeats fill gaps in the recording.
    """
    near = [start for start in starts if abs(window[start].time - now) <= _CADENCE + 1e-6]
    shown = {later - earlier for earlier, later in itertools.pairwise(near)}
    if len(shown) == 2 and max(shown) - min(shown) == 1:
        step = (window[near[-1]].time - window[near[0]].time) / (len(near) - 1)
        return [step * number for number in range(len(starts))]
    return [window[start].time for start in starts]
