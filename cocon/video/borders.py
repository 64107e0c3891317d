"""Finds the picture between constant borders, such as the black bars of a wide video in a phone's frame.

Borders are two bars on opposite sides. They have one even shade, nothing moves in them, and they end at a
straight, sharp edge. A night sky lacks the second bar; a dark room and the background of a depth video lack
the edge. A few frames tell where they may be, and :mod:`cocon.video.empty_borders` checks that in all frames.

A blurred copy of the video in the place of bars is not found, nor are some bars around very dark videos.
Depth of more than 8 bit, and a region that the user has named, such as an arena, are left as they are.

Axes: T frames; L lines, which are rows or columns counted from the outside; P pixels along a line.
"""

import contextlib
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from cocon.video.decoder import open_video
from cocon.video.empty_borders import RINGING, edge_blur, within_empty_borders
from cocon.video.footage import Footage, Region
from cocon.video.levels import are_deep_grey
from cocon.video.opening import VideoError, per_file
from cocon.video.samples import sample_instants

#: The search looks at so many frames of a video, and at about so many pixels of each line.
_FRAMES = 12
_PIXELS = 128
#: Grey levels: the noise within a bar, the least step at its edge, and the change that is a movement.
_NOISE = 2
_STEP = 6
_MOVEMENT = 40
#: A bar is black up to this grey level. Many files show black as 16.
_BLACK = 24
#: A logo may cover the first share of a bar's line. A bar is empty if only the second share is covered.
_LOGO = 0.25
_SPECKS = 0.01
#: At a sharp edge, the difference from the bar's shade grows by this factor.
_SHARPNESS = 3
#: Both edges must show along the first share of the frame's side, or one of them along the second.
_SHORTEST_EDGE = 0.33
_SINGLE_EDGE = 0.5
#: Bars that are not black and empty, or differ in width, need edges along this share of the picture's side.
_VERY_CLEAR = 0.8
#: A bar takes at least this share of the frame's side. Thinner ones, as depth cameras have, do no harm.
_THINNEST = 0.025
#: The picture fills at least this share of the frame. A wide film in an upright phone fills 0.23.
_SMALLEST = 0.15
#: What spans less of a side is more likely a person than a picture. 16:9 within 9:16 spans 0.32.
_SLENDER = 0.28
#: A picture is at least so many px high and wide.
_LEAST_SIDE = 16


class _Bar(NamedTuple):
    """The even lines on one side: their number, and the share of their edge that is sharp."""

    width: int
    clarity: float


def without_borders(path: Path, *, check_all: bool = True) -> Path:
    """Return the path of the region between a video's borders, which is the same for all its ranges.

    Args:
        path: that of a whole picture. It stays as it is if the video has no borders or cannot be read.
        check_all: whether borders must be empty in every frame, for which a video that has some is decoded
            once. Without that, they may hold a logo, or a person.
    """
    with contextlib.suppress(VideoError):  # its extraction reports it
        pictures = _checked_pictures_of_file(path) if check_all else _pictures_of_file(path)
        if pictures:
            return Footage.of(path)._replace(region=pictures[-1]).path
    return path


def picture_in(frames: Sequence[np.ndarray] | np.ndarray, *, check_all: bool = True) -> Region | None:
    """Return the region between the borders of ``uint8`` RGB frames (H, W, 3); None if they have none.

    ``check_all`` is as in :func:`without_borders`.
    """
    if not _may_have_borders(frames[0]):
        return None
    numbers = np.linspace(0, len(frames) - 1, min(_FRAMES, len(frames))).astype(int)
    pictures = _nested_pictures(np.stack([_grey(frames[number]) for number in numbers]))
    if check_all:
        pictures = within_empty_borders(frames, pictures)
    return pictures[-1] if pictures else None


@per_file
def _checked_pictures_of_file(path: Path) -> Sequence[Region]:
    pictures = _pictures_of_file(path)
    if not pictures:
        return []
    with open_video(path, as_displayed=True) as video:
        return within_empty_borders(video, pictures)


@per_file
def _pictures_of_file(path: Path) -> Sequence[Region]:
    with open_video(path, as_displayed=True) as video:
        first_HW3 = next(iter(video))
    if not _may_have_borders(first_HW3) or are_deep_grey([path]):
        return []
    samples = sample_instants(path, _FRAMES, lambda instant: _grey(instant.frame), as_displayed=True)
    if any(sample_HW.shape != first_HW3.shape[:2] for sample_HW in samples):
        return []
    return _nested_pictures(np.stack(samples))


def _grey(frame_HW3: np.ndarray) -> np.ndarray:
    return cv2.cvtColor(np.ascontiguousarray(frame_HW3), cv2.COLOR_RGB2GRAY)


def _may_have_borders(frame_HW3: np.ndarray) -> bool:
    """Return whether two opposite sides of a frame have one shade. This spares most videos the search."""
    for sides in (_grey(frame_HW3[[0, -1]]), _grey(frame_HW3[:, [0, -1]])):
        is_uneven = np.abs(sides - np.median(sides)) > _NOISE
        if is_uneven.mean() <= _LOGO:
            return True
    return False


def _nested_pictures(grey_THW: np.ndarray) -> Sequence[Region]:
    """Return the region within each set of borders, from the outside. A film in a phone's frame has two."""
    least_area = _SMALLEST * grey_THW[0].size
    pictures: list[Region] = []
    x = y = 0
    while True:
        top, bottom = _widths_of_bars(grey_THW)
        left, right = _widths_of_bars(grey_THW.transpose(0, 2, 1))
        height = grey_THW.shape[1] - top - bottom
        width = grey_THW.shape[2] - left - right
        if not (top or left) or height * width < least_area or min(height, width) < _LEAST_SIDE:
            return pictures
        grey_THW = grey_THW[:, top : top + height, left : left + width]
        if grey_THW[:, ::4, ::4].std((1, 2)).max() <= _NOISE:  # a plain object, and no picture
            return pictures
        x += left
        y += top
        pictures.append(Region(x, y, width, height))


def _widths_of_bars(grey_TLP: np.ndarray) -> tuple[int, int]:
    """Return how many of the first and of the last lines are borders; both are 0 unless there are two."""
    grey_TLP = grey_TLP[:, :, :: max(1, grey_TLP.shape[2] // _PIXELS)]
    shade = int(np.median(grey_TLP[:, [0, -1]]))
    difference_TLP = np.abs(grey_TLP.astype(np.int16) - shade)
    shown = np.flatnonzero(difference_TLP.mean((0, 1)) > _NOISE)
    if not len(shown):
        return 0, 0
    is_surrounded = shown[0] > 0 and shown[-1] < grey_TLP.shape[2] - 1
    is_black = shade <= _BLACK
    if is_surrounded and not is_black:  # as the walls of an arena are
        return 0, 0
    # Bars on the other two sides do not belong to the edge.
    difference_TLP = difference_TLP[:, :, shown[0] : shown[-1] + 1]
    return _plausible_widths(difference_TLP, difference_TLP.shape[2] / grey_TLP.shape[2], is_black)


def _plausible_widths(difference_TLP: np.ndarray, edge_share: float, is_black: bool) -> tuple[int, int]:
    """Return the widths of two opposite bars, or zeros if they may be a part of the scene.

    Args:
        difference_TLP: by how many grey levels each pixel differs from the shade of the bars.
        edge_share: the share of the frame's side that these pixels span.
        is_black: whether that shade is black.
    """
    lines = difference_TLP.shape[1]
    first = _first_bar(difference_TLP)
    last = _first_bar(difference_TLP[:, ::-1])
    narrow, wide = sorted([first, last])
    if narrow.width < _THINNEST * lines:
        return 0, 0
    outer_lines = max(1, narrow.width - RINGING // 2)
    outer_TLP = np.concatenate([difference_TLP[:, :outer_lines], difference_TLP[:, -outer_lines:]], axis=1)
    is_empty = np.mean(outer_TLP > _NOISE) <= _SPECKS
    is_centred = wide.width - narrow.width <= _THINNEST * lines
    clarity = min(first.clarity, last.clarity)
    has_both_edges = clarity * edge_share >= _SHORTEST_EDGE
    if has_both_edges and clarity >= _VERY_CLEAR and (is_centred or is_empty):
        return first.width, last.width
    # Fainter edges may be furniture in a dark room, which is not empty, or the sides of a silhouette.
    is_slender = lines - first.width - last.width < _SLENDER * lines
    if not is_black or not is_empty or is_slender:
        return 0, 0
    if has_both_edges and is_centred:
        return first.width, last.width
    # A picture that is dark on one side hides that edge, which then mirrors the other one.
    for bar in (narrow, wide) if is_centred else (narrow,):
        if bar.clarity * edge_share >= _SINGLE_EDGE:
            return bar.width, bar.width
    return 0, 0


def _first_bar(difference_TLP: np.ndarray) -> _Bar:
    """Measure the bar in the first lines, given by how many grey levels each pixel differs from its shade."""
    profile_L = np.quantile(difference_TLP.mean(0), 1 - _LOGO, axis=1)
    has_movement_L = np.ptp(difference_TLP, axis=0).max(1) > _MOVEMENT
    even_lines = int(np.argmax((profile_L > _NOISE) | has_movement_L))
    blur = edge_blur(len(profile_L))
    for line in range(max(even_lines, blur), min(even_lines + RINGING, len(profile_L) - blur)):
        outside = profile_L[line - blur]
        inside = profile_L[line : line + 4 * blur].max()
        if inside > _SHARPNESS * outside and profile_L[line] >= max(_STEP, inside / 2):
            step_TP = difference_TLP[:, line + 1] - difference_TLP[:, line - blur]
            return _Bar(line, float(np.mean(step_TP >= _STEP)))
    return _Bar(even_lines, 0.0)
