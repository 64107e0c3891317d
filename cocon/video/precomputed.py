"""Recognises the pictures of flow and of masks that other programs have written for a video."""

import re
from pathlib import Path

from cocon.video.series import Series, in_order, series_in

#: denseflow writes flow_x_00000.jpg, and MMAction2's flow_extraction.py x_00001.jpg.
_FLOW_X = re.compile(r"(.*flow[_-]?)?x([_-]?0)")
_MASK = re.compile("mask|seg|label|silhouette")
#: What the folder of one video holds, for messages.
EXPECTED = {"flow": "pictures such as flow_x_00000.jpg and flow_y_00000.jpg", "mask": "numbered masks"}


def pictures_of(view: str, folder: Path) -> list[tuple[Path, ...]]:
    """Return a picture per channel of flow or mask for each frame; none unless all channels are complete."""
    series = series_in(folder)
    channels = [in_order(folder, series[pattern]) for pattern in patterns_of(view, series)]
    return list(zip(*channels, strict=True))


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
