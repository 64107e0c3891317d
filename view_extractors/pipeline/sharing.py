"""Lets several regions of a video share one decoding."""

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any, TypeVar

from cocon.video import VideoError

T = TypeVar("T")


def copies(frames: Iterator[T], count: int) -> list[Iterator[T]]:
    """Return ``count`` independent iterators over the same frames.

    :func:`itertools.tee` would hold 57 large frames at a time, and raise a VideoError in only one copy.
    """

    def copy(link: list[Any]) -> Iterator[T]:
        """Walk a shared linked list of [frame, next link]; whoever reaches its empty end extends it."""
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
    """Yield one item of each iterator in turn, until all have ended."""
    waiting = deque(iterators)
    while waiting:
        current = waiting.popleft()
        for item in current:
            waiting.append(current)
            yield item
            break
