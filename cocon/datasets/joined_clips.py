"""Notices the frames of several clips in one folder, which would be read as a single video."""

import re
import statistics
from collections.abc import Sequence
from itertools import groupby, islice, pairwise
from pathlib import Path

from cocon.datasets.manifest import role_of
from cocon.errors import DatasetError
from cocon.files.videos import videos_below
from cocon.video.series import names_medium, numbered_pictures, numbers_in, series_in

#: So many videos are looked at, and so many cuts in each.
_SAMPLE = 5
#: Fewer pictures are no clip.
_FEWEST_FRAMES = 4
#: More series of equal length are hardly the cameras of one take.
_MOST_CAMERAS = 6
#: At a cut, the picture changes so many times more than between two frames.
_CUT = 2.5
_CLIP_NUMBER = re.compile(r"(?:clip|video|take|trial)[ _-]?([0-9]+)", re.IGNORECASE)


def refuse_joined_clips(folder: Path) -> None:
    """Raise DatasetError if one of the first videos below a folder is the frames of several clips."""
    for video in islice(videos_below(folder), _SAMPLE) if folder.is_dir() else ():
        # Below a class folder, named series may be cameras of different rates, which only get the warning.
        may_be_class = folder in (video, video.parent) or role_of(video.parent.name)
        if (may_be_class or _numbered_clips(video)) and (doubt := doubt_about_clips(video)):
            raise DatasetError(
                doubt,
                "give each clip a folder of its own, as walking/a/001.jpg; if it is one video, list it in a "
                "table, and give that with --table",
            )


def doubt_about_clips(folder: Path) -> str:
    """Return a sentence if a folder seems to have the frames of several clips, and otherwise ""."""
    firsts = _numbered_clips(folder) or _named_clips(folder)
    if not firsts:
        return ""
    return (
        f"{folder} seems to have the frames of {len(firsts):,} clips, such as '{firsts[0]}' and "
        f"'{firsts[1]}', but a folder of images is one video"
    )


def _numbered_clips(folder: Path) -> list[str]:
    """Return the first picture of each clip, for names like ``clip03-0001.jpg``.

    The last number also starts again in a time such as ``12-59-24.jpg``, but there the picture goes on.
    """
    pictures = numbered_pictures(folder)
    runs = [list(run) for _, run in groupby(pictures, lambda path: numbers_in(path.name)[:-1])]
    runs = [run for run in runs if len(run) >= _FEWEST_FRAMES]
    if len(runs) < 2:
        return []
    firsts = [run[0].name for run in runs]
    clip_numbers = {match[1] for match in map(_CLIP_NUMBER.search, firsts) if match}
    if len(clip_numbers) > 1:
        return firsts
    cuts = [_is_cut([*before[-2:], *after[:2]]) for before, after in islice(pairwise(runs), _SAMPLE)]
    return firsts if statistics.mean(cuts) > 0.5 else []


def _is_cut(four_pictures: Sequence[Path]) -> bool:
    """Return whether the scene changes between the second picture and the third."""
    import cv2  # it takes time to load
    import numpy as np

    thumbnails = []
    for path in four_pictures:
        content = np.fromfile(path, np.uint8)
        picture = cv2.imdecode(content, cv2.IMREAD_GRAYSCALE) if content.size else None
        if picture is None:
            return False
        thumbnails.append(cv2.resize(picture, (16, 16), interpolation=cv2.INTER_AREA))
    before, across, after = (cv2.absdiff(one, other).mean() for one, other in pairwise(thumbnails))
    return bool(across > _CUT * max(before, after, 1))  # one grey level is noise


def _named_clips(folder: Path) -> list[str]:
    """Return a picture of each clip, for names like ``anna_001.jpg``. Cameras have as many frames each."""
    series = [
        names
        for pattern, names in series_in(folder).items()
        if len(names) >= _FEWEST_FRAMES and not names_medium(pattern)
    ]
    if len(series) < 3:  # the second may be thumbnails
        return []
    lengths = sorted(map(len, series))
    are_cameras = len(series) <= _MOST_CAMERAS and lengths[0] > 0.9 * lengths[-1]
    return [] if are_cameras else sorted(map(min, series))
