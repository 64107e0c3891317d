"""Previews the regions and the joined files of recordings, so that users can check them before a run."""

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

#: In pixels. A tile shows one file.
_TILE_WIDTH = 640
_CAPTION_HEIGHT = 26
_MAX_TILES = 100
_MAX_LISTED_RECORDINGS = 5
#: RGB, by Okabe and Ito: colour-blind readers tell them apart.
_COLOURS = ((230, 159, 0), (86, 180, 233), (0, 158, 115), (240, 228, 66), (204, 121, 167))
_WHITE = (255, 255, 255)


def preview(videos: Sequence[Video], picture: Path) -> Iterator[str]:
    """Yield lines on the videos that are not one whole file, and draw their regions into a JPEG file."""
    regions: dict[Path, dict[Region, str]] = {}
    divided: dict[tuple[Path, ...], list[str]] = {}
    for video in videos:
        files, region, _ = Footage.of(video.path)
        if region:
            name = " ".join(video.cells.values()) if "xywh=" in video.id else video.id
            regions.setdefault(files[0], {}).setdefault(region, name.strip() or str(region))
        if len(files) > 1:
            divided.setdefault(files, []).append(video.id)
    for files, ids in list(divided.items())[:_MAX_LISTED_RECORDINGS]:
        names = listed((file.name for file in files), quoted=False)
        yield printable(f"{listed(ids, 3, quoted=False)}: {len(files):,} files with one clock: {names}")
    if len(divided) > _MAX_LISTED_RECORDINGS:
        yield f"and {len(divided) - _MAX_LISTED_RECORDINGS:,} more of several files"
    tiles = []
    for file, file_regions in list(regions.items())[:_MAX_TILES]:
        with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
            tiles.append(_tile(file, file_regions))
    if tiles:
        of_all = f" of {len(regions):,}" if len(tiles) < len(regions) else ""
        try:
            _write_contact_sheet(picture, tiles)
            yield f"{picture} shows the regions in {counted(len(tiles), 'video')}{of_all}: check them"
        except (OSError, OutputError):
            yield f"the image of the regions cannot be written to {picture}"


def _tile(file: Path, regions: dict[Region, str]) -> np.ndarray:
    """Return the middle frame of a file as RGB, with its name and its regions drawn in."""
    import cv2

    frame_HWC = frame_near(file, duration(file) / 2)
    scale = _TILE_WIDTH / frame_HWC.shape[1]
    size = _TILE_WIDTH, math.ceil(scale * len(frame_HWC))
    tile_HWC = cv2.resize(frame_HWC, size, interpolation=cv2.INTER_AREA)
    for number, (region, name) in enumerate(regions.items()):
        x, y, width, height = (math.floor(scale * pixels) for pixels in region)
        colour = _COLOURS[number % len(_COLOURS)]
        cv2.rectangle(tile_HWC, (x + 1, y + 1), (x + width - 2, y + height - 2), colour, 2)
        _draw_label(tile_HWC, name, x, y, width, colour)
    tile_HWC = np.pad(tile_HWC, ((_CAPTION_HEIGHT, 4), (4, 4), (0, 0)), constant_values=255)
    _draw_label(tile_HWC, f"{file}, {frame_HWC.shape[1]}x{len(frame_HWC)} px", 2, 4, _TILE_WIDTH, _WHITE)
    return tile_HWC


def _draw_label(picture_HWC: np.ndarray, text: str, x: int, y: int, room: int, colour: Sequence[int]) -> None:
    """Draw a text on a coloured box at the top left corner (x, y), shrunk to fit ``room`` pixels."""
    import cv2

    text = printable(text)
    font = cv2.FONT_HERSHEY_SIMPLEX
    (full_width, _), _ = cv2.getTextSize(text, font, 1, 1)
    size = float(np.clip((room - 8) / full_width, 0.25, 0.5))
    (width, height), baseline = cv2.getTextSize(text, font, size, 1)
    cv2.rectangle(picture_HWC, (x, y), (x + width + 6, y + height + baseline + 4), colour, cv2.FILLED)
    cv2.putText(picture_HWC, text, (x + 3, y + height + 2), font, size, (0, 0, 0), 1, cv2.LINE_AA)


def _write_contact_sheet(path: Path, tiles: Sequence[np.ndarray]) -> None:
    import cv2

    columns = math.ceil(math.sqrt(len(tiles)))
    height = max(map(len, tiles))
    width = tiles[0].shape[1]
    sheet_HWC = np.full((math.ceil(len(tiles) / columns) * height, columns * width, 3), 255, np.uint8)
    for number, tile_HWC in enumerate(tiles):
        row, column = divmod(number, columns)
        top = row * height
        left = column * width
        sheet_HWC[top : top + len(tile_HWC), left : left + width] = tile_HWC
    with atomic_path(path) as temporary:
        temporary.write_bytes(cv2.imencode(".jpg", sheet_HWC[..., ::-1])[1].tobytes())
