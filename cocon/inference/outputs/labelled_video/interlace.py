"""Deinterlaces frames, since the labelled copy is progressive and would show combs on whatever moves."""

import itertools
from collections.abc import Iterable, Iterator
from fractions import Fraction
from typing import Any

import av

#: The filter refuses frames with a shorter side, in px.
_MIN_SIDE = 16


def deinterlaced(frames: Iterable[tuple[Any, float]]) -> Iterator[tuple[Any, float]]:
    """Yield a progressive frame for each frame of PyAV, with the time that has come with it."""
    for (is_interlaced, *size, _), alike in itertools.groupby(frames, lambda timed: _form(timed[0])):
        if is_interlaced and min(size) >= _MIN_SIDE:
            yield from _filtered(alike)
        else:
            yield from alike


def _form(frame: Any) -> tuple[bool, int, int, str]:
    return frame.interlaced_frame, frame.width, frame.height, frame.format.name


def _filtered(frames: Iterator[tuple[Any, float]]) -> Iterator[tuple[Any, float]]:
    """Pass frames of one size and format through FFmpeg's bwdif, which holds one back to compare with."""
    first, held_time = next(frames)
    graph = av.filter.Graph()
    source = graph.add_buffer(None, first.width, first.height, first.format, time_base=Fraction(1))
    graph.link_nodes(source, graph.add("bwdif", "mode=send_frame"), graph.add("buffersink")).configure()
    graph.push(first)
    for frame, time in frames:
        graph.push(frame)
        yield graph.pull(), held_time
        held_time = time
    graph.push(None)
    yield graph.pull(), held_time
