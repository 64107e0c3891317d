"""Recognises the pictures of flow and of masks that other programs have written, and their frames."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.video.footage import Footage
from cocon.video.series import Series, counts_of, in_order, numbered_pictures, series_in
from cocon.video.source import frame_times

#: denseflow writes flow_x_00000.jpg, and MMAction2's flow_extraction.py x_00001.jpg.
_FLOW_X = re.compile(r"(.*flow[_-]?)?x([_-]?0)")
#: Flow may have a tree of folders per axis, as the archives of two-stream networks have in u/ and v/.
AXIS_FOLDERS = {"u": "v", "x": "y", "flow_x": "flow_y"}
#: Flow has one picture fewer than its video has frames, and decoders disagree about the last frames.
_MISCOUNTED_FRAMES = 3
_MASK = re.compile("mask|seg|label|silhouette")
#: What the folder of one video holds, for messages.
EXPECTED = {
    "flow": "images such as flow_x_00000.jpg and flow_y_00000.jpg, or one in each of u/ and v/",
    "mask": "numbered masks",
}


def pictures_of(view: str, folder: Path) -> list[tuple[Path, ...]]:
    """Return a picture per channel of flow or mask for each frame; none unless all channels are complete."""
    series = series_in(folder)
    channels = [in_order(folder, series[pattern]) for pattern in patterns_of(view, series)]
    if view == "flow" and not channels:
        channels = _flow_in_two_folders(folder)
    return list(zip(*channels, strict=True))


def _flow_in_two_folders(folder: Path) -> list[list[Path]]:
    """Return the pictures of both axes, given ``u/NAME``, or ``NAME`` with the subfolders ``u`` and ``v``."""
    candidates = [(folder / along_x, folder / along_y) for along_x, along_y in AXIS_FOLDERS.items()]
    for above in (folder, *folder.parents):
        if above.name in AXIS_FOLDERS:
            candidates.append((folder, above.with_name(AXIS_FOLDERS[above.name]) / folder.relative_to(above)))
    for folders in candidates:
        first, second = map(numbered_pictures, folders)
        if first and len(first) == len(second):
            return [first, second]
    return []


class Placement(NamedTuple):
    """When the P pictures of a video's flow or masks are shown.

    Attributes:
        starts_P: the second at which each begins.
        ends_P: the second at which each ends. Between this and the next start, the view is empty.
        rate: the frames per second that they were computed at.
        is_by_number: whether their numbers have placed them, and not their order alone.
        fault: how they fail to match the frames; "" if they do.
    """

    starts_P: np.ndarray
    ends_P: np.ndarray
    rate: float
    is_by_number: bool = False
    fault: str = ""


def place_pictures(view: str, pictures: Sequence[Path], video: Path) -> Placement:
    """Put pictures on the frames of their numbers, or spread them if they are counted at another rate.

    Args:
        view: flow or mask.
        pictures: those of its first channel, in order.
        video: the video that they were computed from.

    Raises:
        VideoError: the video cannot be read.
    """
    times_F = frame_times(video)
    frames = len(times_F) - 1
    seconds = float(times_F[-1] - times_F[0])
    count = len(pictures)
    if not count:
        fault = f"there are no images of {view}, so that view is empty"
        return Placement(np.zeros(0), np.zeros(0), frames / seconds, fault=fault)
    frames_P = _numbered_frames(pictures, video, frames)
    if len(frames_P):
        # Pictures of every fifth frame last five frames.
        stops_P = np.minimum(frames_P + np.diff(frames_P).min(), frames)
        empty = frames - int((stops_P - frames_P).sum())
        fault = f"{empty} of {frames} frames have no image of {view}, and are empty" if empty else ""
        return Placement(times_F[frames_P], times_F[stops_P], frames / seconds, True, fault)
    fault = ""
    if abs(count - frames) > _MISCOUNTED_FRAMES:
        fault = f"{count} images of {view} are spread over {frames} frames"
        times_F = np.linspace(times_F[0], times_F[-1], count + 1)
    starts_P = times_F[:count]
    return Placement(starts_P, np.append(starts_P[1:], np.inf), (len(times_F) - 1) / seconds, fault=fault)


def _numbered_frames(pictures: Sequence[Path], video: Path, frames: int) -> np.ndarray:
    """Return the frame that each picture's number names; none if the numbers only count the pictures."""
    numbers = counts_of(pictures)
    own_numbers = counts_of(numbered_pictures(Footage.of(video).files[0]))
    counts_from_one = bool(numbers) and (numbers[0] == 1 or numbers[-1] == frames)
    numbering = own_numbers or range(counts_from_one, frames + counts_from_one)
    frame_of = {number: frame for frame, number in enumerate(numbering)}
    if not numbers or not frame_of.keys() >= set(numbers):
        return np.zeros(0, int)
    frames_P = np.array([frame_of[number] for number in numbers])
    is_plain_count = frames_P[0] <= 1 and (np.diff(frames_P) <= 1).all()
    return frames_P[:0] if is_plain_count else frames_P


def patterns_of(view: str, series: Series) -> list[str]:
    """Return which of a folder's series are the channels of flow or mask, or [] if that is not clear."""
    if view == "mask":
        patterns = list(filter(_MASK.search, series)) or list(series)
        return patterns if len(patterns) == 1 else []
    for along_x in filter(None, map(_FLOW_X.fullmatch, sorted(series))):
        along_y = along_x.expand(r"\1y\2")
        if len(series.get(along_y, ())) == len(series[along_x[0]]):
            return [along_x[0], along_y]
    return []
