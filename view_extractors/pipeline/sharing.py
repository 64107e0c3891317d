"""Lets the regions of a video take turns at one decoding."""

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any, TypeVar

from cocon.video import VideoError

T = TypeVar("T")


def copies(frames: Iterator[T], count: int) -> list[Iterator[T]]:
    """As :func:`itertools.tee`, which would hold 57 large frames, and give a VideoError to one copy only."""

    def copy(link: list[Any]) -> Iterator[T]:
        while True:
            if not link:
                try:
                    link += next(frames), []
                except StopIteration:
                    return
                except VideoError as error:
                    link += error, []
            frame, link = link
            if isinstance(frame, VideoError):
                raise frame
            yield frame

    first: list[Any] = []
    return [copy(first) for _ in range(count)]


def in_turns(iterators: Iterable[Iterator[T]]) -> Iterator[T]:
    """An item of each iterator after the other, until all have ended."""
    waiting = deque(iterators)
    while waiting:
        for item in (current := waiting.popleft()):
            waiting.append(current)
            yield item
            break
