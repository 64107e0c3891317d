"""Shows, before the long work, which regions and which files were taken for a recording."""

import contextlib
import math
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import OutputError
from cocon.files import atomic_path
from cocon.text.terminal import printable
from cocon.text.words import counted, listed
from cocon.video import Footage, Region, VideoError, duration
from cocon.video.samples import frame_near

#: px of a file's picture, and of the line above it
_WIDTH, _CAPTION = 640, 26
#: files in the picture, and recordings whose files are listed
_MOST_SHOWN, _MOST_LISTED = 100, 5
#: RGB, by Okabe and Ito: colour-blind readers tell them apart
_COLOURS = ((230, 159, 0), (86, 180, 233), (0, 158, 115), (240, 228, 66), (204, 121, 167))
_WHITE = (255, 255, 255)


def preview(videos: Sequence[Video], picture: Path) -> Iterator[str]:
    """Yield lines on the videos that are not one whole file, and draw their regions into a JPEG file."""
    regions: dict[Path, dict[Region, str]] = {}
    divided: dict[tuple[Path, ...], list[str]] = {}
    for video in videos:
        files, region = Footage.of(video.path)
        if region:
            name = " ".join(video.cells.values()) if "xywh=" in video.id else video.id
            regions.setdefault(files[0], {}).setdefault(region, name.strip() or str(region))
        if files[1:]:
            divided.setdefault(files, []).append(video.id)
    for files, ids in list(divided.items())[:_MOST_LISTED]:
        names = listed((file.name for file in files), quoted=False)
        yield printable(f"{listed(ids, 3, quoted=False)}: {len(files):,} files with one clock: {names}")
    if len(divided) > _MOST_LISTED:
        yield f"and {len(divided) - _MOST_LISTED:,} more of several files"
    tiles = []
    for file, own in list(regions.items())[:_MOST_SHOWN]:
        with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
            tiles.append(_tile(file, own))
    if tiles:
        of_all = f" of {len(regions):,}" * (len(tiles) < len(regions))
        try:
            _write(picture, tiles)
            yield f"{picture} shows the regions in {counted(len(tiles), 'video')}{of_all}: check them"
        except (OSError, OutputError):
            yield f"the picture of the regions cannot be written to {picture}"


def _tile(file: Path, regions: dict[Region, str]) -> np.ndarray:
    """The middle frame of a file, with its name and its regions; RGB."""
    import cv2

    frame_HWC = frame_near(file, duration(file) / 2)
    scale = _WIDTH / frame_HWC.shape[1]
    size = _WIDTH, math.ceil(scale * len(frame_HWC))
    tile_HWC = cv2.resize(frame_HWC, size, interpolation=cv2.INTER_AREA)
    for number, (region, name) in enumerate(regions.items()):
        x, y, width, height = (math.floor(scale * each) for each in region)
        colour = _COLOURS[number % len(_COLOURS)]
        cv2.rectangle(tile_HWC, (x + 1, y + 1), (x + width - 2, y + height - 2), colour, 2)
        _label(tile_HWC, name, x, y, width, colour)
    tile_HWC = np.pad(tile_HWC, ((_CAPTION, 4), (4, 4), (0, 0)), constant_values=255)
    _label(tile_HWC, f"{file}, {frame_HWC.shape[1]}x{len(frame_HWC)} px", 2, 4, _WIDTH, _WHITE)
    return tile_HWC


def _label(picture_HWC: np.ndarray, text: str, x: int, y: int, room: int, colour: Sequence[int]) -> None:
    """Write on a coloured ground from a top left corner, as small as ``room`` px require."""
    import cv2

    text, font = printable(text), cv2.FONT_HERSHEY_SIMPLEX
    size = float(np.clip((room - 8) / cv2.getTextSize(text, font, 1, 1)[0][0], 0.25, 0.5))
    (width, height), below = cv2.getTextSize(text, font, size, 1)
    cv2.rectangle(picture_HWC, (x, y), (x + width + 6, y + height + below + 4), colour, cv2.FILLED)
    cv2.putText(picture_HWC, text, (x + 3, y + height + 2), font, size, (0, 0, 0), 1, cv2.LINE_AA)


def _write(path: Path, tiles: Sequence[np.ndarray]) -> None:
    import cv2

    across, height, width = math.ceil(math.sqrt(len(tiles))), max(map(len, tiles)), tiles[0].shape[1]
    sheet_HWC = np.full((math.ceil(len(tiles) / across) * height, across * width, 3), 255, np.uint8)
    for number, tile_HWC in enumerate(tiles):
        row, column = divmod(number, across)
        sheet_HWC[row * height :, column * width :][: len(tile_HWC), :width] = tile_HWC
    with atomic_path(path) as temporary:
        temporary.write_bytes(cv2.imencode(".jpg", sheet_HWC[..., ::-1])[1].tobytes())
