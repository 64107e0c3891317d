"""Chooses the pair of frames for optical flow, at any frame rate and despite repeated frames."""

from __future__ import annotations

import itertools
import math
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from av.video.reformatter import VideoReformatter

#: Sides in pixels. Frames are compared as grey thumbnails, block by block, so that small motion counts.
_THUMBNAIL = 64
_BLOCK = 4
#: A repeat differs from the frame before it by less than this share of the changes around it (coding noise).
_NOISE = 0.35
#: A picture that is shown for more seconds than this is a still scene, not a repeat.
_LONGEST_REPEAT = 0.3
#: A regular pattern of repeats is looked for within this many seconds on either side of a frame.
_CADENCE = 0.2
_LOOKAHEAD_SECONDS = 0.4
_MAX_LOOKAHEAD_FRAMES = 24
#: The number of frames at the beginning of a video that :class:`Repeats` examines.
_COUNTED = 120


@dataclass
class Frame:
    """A decoded frame, with what is needed to choose pairs of frames.

    Attributes:
        image: the decoder's tuple for this frame, whose first element is PyAV's frame.
        time: when it is shown, in seconds.
        stored: whether it is kept at the requested frame rate.
        change: how much it differs from the frame before it, see :func:`change`.
        repeat: whether it shows the same picture as the frame before it.
    """

    image: Any
    time: float
    stored: bool = True
    change: float = math.inf
    repeat: bool = False


def change(before_HW: np.ndarray, after_HW: np.ndarray) -> float:
    """Return the mean absolute difference of two thumbnails, in the block where it is largest."""
    import cv2  # imported late, so that listing videos stays fast

    blocks = _THUMBNAIL // _BLOCK
    difference_HW = cv2.absdiff(after_HW, before_HW).astype(np.float32)  # a block's sum is exact in it
    return float(cv2.resize(difference_HW, (blocks, blocks), interpolation=cv2.INTER_AREA).max())


def compared(frames: Iterable[Frame]) -> Iterator[Frame]:
    """Yield the frames, each with its :func:`change` from the previous one filled in."""
    reformatter = VideoReformatter()
    previous = None
    for frame in frames:
        thumbnail = reformatter.reformat(
            frame.image[0], _THUMBNAIL, _THUMBNAIL, "gray16le", interpolation="AREA", threads=1
        ).to_ndarray()
        if previous is not None:
            frame.change = change(previous, thumbnail)
        previous = thumbnail
        yield frame


def mark_repeats(frames: Sequence[Frame], following: Frame | None) -> None:
    """Mark the last of the frames as repeats if they barely change, between two frames that do.

    A re-encoded repeat is not identical to its original, while slow motion nearly is, so no fixed threshold
    tells them apart. But motion slows down gradually, whereas repeats begin and end abruptly.

    Args:
        frames: consecutive frames.
        following: the next frame, or None at the end of the video.
    """
    next_change = following.change if following else math.inf
    largest_change = 0.0
    for first in range(len(frames) - 1, 0, -1):
        largest_change = max(largest_change, frames[first].change)
        original = frames[first - 1]
        if largest_change >= _NOISE * next_change or frames[-1].time - original.time >= _LONGEST_REPEAT:
            return
        if largest_change < _NOISE * min(original.change, next_change) < math.inf:
            for index in range(first, len(frames)):
                frames[index].repeat = True


class Repeats:
    """Counts the repeated frames at the beginning of a video.

    Attributes:
        share: the share of repeats among the frames that were examined.
    """

    share = 0.0

    def counted(self, frames: Iterator[Frame]) -> Iterator[Frame]:
        """Yield the frames unchanged, and set :attr:`share` from the first of them."""
        seen: list[Frame] = []
        for frame in compared(itertools.islice(frames, _COUNTED)):
            mark_repeats(seen, frame)
            seen.append(Frame(None, frame.time, change=frame.change))
            yield frame
        self.share = sum(frame.repeat for frame in seen) / max(1, len(seen))
        yield from frames


def neighbour_pairs(frames: Iterable[Frame]) -> Iterator[tuple[Any, tuple[Any, Any], float]]:
    """Like :func:`motion_pairs`, but pair each stored frame with the next, or the last with the previous."""
    before = last = None
    for frame in frames:
        if last and last.stored:
            yield last.image, (last.image, frame.image), frame.time - last.time
        before = last or frame
        last = frame
    if before and last and last.stored:
        yield last.image, (before.image, last.image), last.time - before.time


def motion_pairs(frames: Iterable[Frame], interval: float) -> Iterator[tuple[Any, tuple[Any, Any], float]]:
    """Pair each stored frame with a distinct picture that comes about ``interval`` seconds later.

    At the end of the video the pair is the last such one.

    Yields:
        The frame's image, those of the pair, and the seconds between them (0 in a video of one frame).
    """
    window: deque[Frame] = deque()
    done = 0  # how many frames of the window have been processed
    for frame in itertools.chain(compared(frames), [None]):
        mark_repeats(window, frame)
        if frame:
            window.append(frame)
        while done < len(window) and not (frame and _lacks_lookahead(window, done, interval)):
            if window[done].stored:
                yield window[done].image, *_choose_pair(list(window), done, interval)
            if frame:  # large frames take memory, and only the last pair of a video looks back
                window[done].image = None
            done += 1
        while done > 2 * _MAX_LOOKAHEAD_FRAMES:
            window.popleft()
            done -= 1


def _lacks_lookahead(window: Sequence[Frame], index: int, interval: float) -> bool:
    ahead = len(window) - 1 - index
    seconds = window[-1].time - window[index].time
    return ahead < 2 or (ahead < _MAX_LOOKAHEAD_FRAMES and seconds < _LOOKAHEAD_SECONDS + interval)


def _choose_pair(window: Sequence[Frame], index: int, interval: float) -> tuple[tuple[Any, Any], float]:
    """Return the pair of images for the frame at ``index``, and the seconds between them."""
    # The first and the last frame of each run of frames that show one picture.
    starts = [position for position, frame in enumerate(window) if position == 0 or not frame.repeat]
    ends = [start - 1 for start in starts[1:]] + [len(window) - 1]
    times = _capture_times(window, starts, window[index].time)
    first = sum(start <= index for start in starts) - 1

    def nearest(candidates: Iterable[int], other: int) -> int:
        """Return the candidate whose distance in time from ``other`` is closest to the interval."""
        return min(candidates, key=lambda run: round(abs(abs(times[run] - times[other]) - interval), 4))

    if times[-1] - times[first] > interval / 2:
        second = nearest(range(first + 1, len(starts)), first)
        return (window[index].image, window[starts[second]].image), times[second] - times[first]
    # The video ends too soon, so look back from its last picture.
    second = len(starts) - 1
    available = [run for run in range(second) if window[ends[run]].image is not None]
    first = nearest(available or [second], second)
    return (window[ends[first]].image, window[-1].image), times[second] - times[first]


def _capture_times(window: Sequence[Frame], starts: Sequence[int], now: float) -> list[float]:
    """Estimate when the pictures that first appear at ``starts`` were taken, up to a common offset.

    25 pictures a second that are padded to 30 frames are shown for 1, 1, 1, 1, 2 frames, and were taken at
    even distances. Any other repeats fill gaps in the recording.
    """
    near = [start for start in starts if abs(window[start].time - now) <= _CADENCE + 1e-6]
    run_lengths = {later - earlier for earlier, later in itertools.pairwise(near)}
    if len(run_lengths) == 2 and max(run_lengths) - min(run_lengths) == 1:
        step = (window[near[-1]].time - window[near[0]].time) / (len(near) - 1)
        return [step * number for number in range(len(starts))]
    return [window[start].time for start in starts]
