"""Procedural textures of floors, walls and horizons, as float32 sRGB in [0, 1]."""

import cv2
import numpy as np

from cocon.renderer import palette
from cocon.renderer.palette import pick

INDOOR_FLOORS = ("planks", "parquet", "carpet", "tiles", "concrete")
OUTDOOR_FLOORS = ("grass", "asphalt", "sand", "paving")
WALLS = ("plaster", "plaster", "wallpaper", "brick", "panels")
#: The palette, the noise strength and the noise cells of each plain kind of floor.
_MOTTLED = {
    "carpet": (palette.CARPETS, 0.06, (4, 64, 128, 256)),
    "concrete": (palette.STONES, 0.05, (2, 8, 32, 128)),
    "grass": (palette.GRASSES, 0.13, (4, 32, 128, 256)),
    "asphalt": (palette.ASPHALTS, 0.09, (2, 128, 256)),
    "sand": (palette.SANDS, 0.06, (4, 16, 64, 256)),
}
_SIZE = 512  # the side of a floor texture, px
_LEVELS = 6  # the number of levels in its pyramid
_PIXELS_PER_METRE = 40  # the resolution of walls


def noise(rng: np.random.Generator, height: int, width: int, cells: tuple[int, ...]) -> np.ndarray:
    """Return periodic noise (height, width) of unit variance.

    Args:
        rng: random generator.
        height, width: px.
        cells: number of cells along the height of every octave; the amplitude falls by 0.6 each.
    """
    total = np.zeros((height, width), np.float32)
    for octave, count in enumerate(cells):
        grid = rng.standard_normal((count, max(count * width // height, 1)), dtype=np.float32)
        padded = np.pad(grid, 2, mode="wrap")
        step = height / count
        large = cv2.resize(padded, None, fx=step, fy=step, interpolation=cv2.INTER_CUBIC)
        edge = round(2 * step)
        total += 0.6**octave * large[edge : edge + height, edge : edge + width]
    result: np.ndarray = total / total.std()
    return result


def _mottled(
    rng: np.random.Generator, colours: np.ndarray, amount: float, cells: tuple[int, ...]
) -> np.ndarray:
    """Return a square in one of the colours, with lighter and darker patches."""
    colour = pick(rng, colours)
    return colour.astype(np.float32) * (1 + amount * noise(rng, _SIZE, _SIZE, cells))[..., None]


def _boards(rng: np.random.Generator, across: int, length: int) -> np.ndarray:
    """Return a wooden floor of ``across`` x ``length`` boards, with grain and joints."""
    colour = pick(rng, palette.WOODS)
    rows, columns = np.mgrid[0:_SIZE, 0:_SIZE]
    width = _SIZE // across
    lane = columns // width
    shifted = (rows + rng.integers(0, _SIZE, across)[lane % across]) % _SIZE
    board = lane * length + shifted // (_SIZE // length)
    shade = rng.uniform(0.86, 1.1, across * length + length)[board]
    grain = noise(rng, _SIZE // 8, _SIZE, (4, 16, 32))
    grain = cv2.resize(grain, (_SIZE, _SIZE), interpolation=cv2.INTER_CUBIC)
    surface: np.ndarray = colour.astype(np.float32) * (shade * (1 + 0.05 * grain))[..., None]
    joint = (columns % width < 2) | (shifted % (_SIZE // length) < 2)
    surface[joint] *= 0.72
    return surface


def _tiles(rng: np.random.Generator, across: int) -> np.ndarray:
    surface = _mottled(rng, palette.STONES, 0.03, (8, 32, 128))
    rows, columns = np.mgrid[0:_SIZE, 0:_SIZE]
    width = _SIZE // across
    shades = rng.uniform(0.93, 1.05, (across, across)).astype(np.float32)
    surface *= shades[rows // width, columns // width, None]
    if rng.random() < 0.3:
        surface[((rows // width + columns // width) % 2).astype(bool)] *= 0.8
    surface[(rows % width < 3) | (columns % width < 3)] *= 0.78
    return surface


def floor(rng: np.random.Generator, outdoors: bool) -> tuple[np.ndarray, ...]:
    """Return a random floor texture as a pyramid of squares (S, S, 3), to be repeated every 4 m.

    Each level is half as large as the one before, so that distant ground does not flicker.
    """
    kind = str(rng.choice(OUTDOOR_FLOORS if outdoors else INDOOR_FLOORS))
    if kind == "planks":
        surface = _boards(rng, int(rng.choice([16, 32])), 2)
    elif kind == "parquet":
        surface = _boards(rng, 32, 8)
    elif kind == "tiles":
        surface = _tiles(rng, int(rng.choice([8, 16])))
    elif kind == "paving":
        surface = _tiles(rng, 8)
    else:
        surface = _mottled(rng, *_MOTTLED[kind])
    levels = [np.clip(surface, 0.02, 0.98).astype(np.float32)]
    for level in range(1, _LEVELS):
        levels.append(cv2.resize(levels[-1], (_SIZE >> level, _SIZE >> level), interpolation=cv2.INTER_AREA))
    return tuple(levels)


def walls(rng: np.random.Generator, length: float, height: float) -> np.ndarray:
    """Return the four walls (4, H, W, 3) of a room, with skirting board, pictures, doors and windows.

    Args:
        rng: random generator.
        length, height: the size of a wall, m.
    """
    rows = int(height * _PIXELS_PER_METRE)
    columns = int(length * _PIXELS_PER_METRE)
    kind = str(rng.choice(WALLS))
    colour = pick(rng, {"brick": palette.BRICKS, "panels": palette.WOODS}.get(kind, palette.PLASTERS))
    skirting = pick(rng, palette.WOODS if rng.random() < 0.5 else palette.PLASTERS) * 0.9
    faces = []
    for _ in range(4):
        face = _wall_surface(rng, kind, colour, rows, columns)
        _decorate(rng, face)
        face[-int(0.1 * _PIXELS_PER_METRE) :] = skirting
        face[-int(0.1 * _PIXELS_PER_METRE) - 1] *= 0.8
        faces.append(face)
    result: np.ndarray = np.clip(np.stack(faces), 0.02, 0.98).astype(np.float32)
    return result


def _wall_surface(
    rng: np.random.Generator, kind: str, colour: np.ndarray, rows: int, columns: int
) -> np.ndarray:
    size = 256
    speckle = noise(rng, size, size, (2, 8, 64))
    tiled = np.tile(speckle, (-(-rows // size), -(-columns // size)))[:rows, :columns]
    face = colour.astype(np.float32) * (1 + 0.025 * tiled)[..., None]
    y, x = np.mgrid[0:rows, 0:columns]
    if kind == "wallpaper":
        face[(x // 8) % 2 == 0] *= 0.93
    elif kind == "panels":
        face *= (0.92 + 0.12 * ((x // 14 * 7) % 11) / 11)[..., None]
        face[x % 14 == 0] *= 0.7
    elif kind == "brick":
        shifted = x + (y // 4 % 2) * 5
        shade = rng.uniform(0.88, 1.1, 97)[(y // 4 * 31 + shifted // 10 * 17) % 97]
        face *= shade[..., None].astype(np.float32)
        face[(y % 4 == 0) | (shifted % 10 == 0)] *= 0.85
    return face


def _decorate(rng: np.random.Generator, face: np.ndarray) -> None:
    """Hang a few pictures, and now and then a door or a window."""
    rows, columns = face.shape[:2]

    def box(left: float, bottom: float, width: float, height: float, colour: np.ndarray) -> None:
        top_row = max(rows - int((bottom + height) * _PIXELS_PER_METRE), 0)
        bottom_row = rows - int(bottom * _PIXELS_PER_METRE)
        face[top_row:bottom_row, int(left * _PIXELS_PER_METRE) : int((left + width) * _PIXELS_PER_METRE)] = (
            colour
        )

    wall_length = columns / _PIXELS_PER_METRE
    for _ in range(rng.integers(0, 4)):
        width, height = rng.uniform(0.4, 1.1, 2)
        left = rng.uniform(0.2, max(wall_length - 1.4, 0.3))
        bottom = rng.uniform(1.1, 1.6)
        box(left, bottom, width, height, pick(rng, palette.FURNITURE))
        box(left + 0.05, bottom + 0.05, width - 0.1, height - 0.1, pick(rng, palette.PLASTERS))
        box(left + 0.12, bottom + 0.12, width - 0.24, (height - 0.24) * 0.5, pick(rng, palette.FOLIAGE))
    if rng.random() < 0.3:
        left = rng.uniform(0.2, wall_length - 1.2)
        colour = pick(rng, palette.FURNITURE)
        box(left - 0.07, 0, 1.04, 2.1, colour * 0.8)
        box(left, 0, 0.9, 2.03, colour)
    elif rng.random() < 0.4:
        left = rng.uniform(0.2, wall_length - 2.2)
        box(left, 0.9, 1.8, 1.3, pick(rng, palette.PLASTERS))
        for part in (0, 1):
            box(left + 0.06 + part * 0.87, 0.96, 0.81, 1.18, np.array([0.78, 0.86, 0.92]))


def panorama(rng: np.random.Generator, sky: np.ndarray, width: int = 1024, height: int = 128) -> np.ndarray:
    """Return an outdoor panorama (height, width, 3): sky, with trees or houses along the horizon.

    Args:
        rng: random generator.
        sky: (3,) the colour of the sky.
        width: the number of columns, which cover all azimuths.
        height: the number of rows, from 45 degrees of elevation down to the horizon.
    """
    elevation = np.linspace(1, 0, height, dtype=np.float32)[:, None, None]
    clouds = noise(rng, height, width, (3, 6, 12, 24))[..., None]
    haze = 0.72 * sky + 0.26
    picture = (haze * (1 - elevation) + sky * elevation * 0.95) + 0.035 * clouds * elevation**0.5
    y = np.arange(height)[:, None]
    if rng.random() < 0.65:  # a far and a near row of trees
        for depth, cells in ((0.55, (2, 8, 24)), (0.2, (4, 16, 32))):
            profile = noise(rng, 64, width, cells)[0]
            top = height - (10 - 8 * depth + 3.2 * profile * (1 - depth)).clip(1, 40) - 6 * depth
            leaves = pick(rng, palette.FOLIAGE) * (1 + 0.12 * noise(rng, height, width, (16, 64))[..., None])
            picture = np.where((y > top)[..., None], leaves * (1 - depth) + haze * depth, picture)
    else:  # houses
        column = 0
        while column < width:
            span = int(rng.integers(30, 90))
            rise = int(rng.integers(8, 34))
            colour = pick(rng, palette.FACADES)
            house = np.broadcast_to(0.8 * colour + 0.2 * haze, (rise, min(span, width - column), 3)).copy()
            house[3::6, 3::7] *= 0.6
            house[4::6, 3::7] *= 0.6
            picture[height - rise :, column : column + span] = house
            column += span + int(rng.choice([0, 0, 25]))
    result: np.ndarray = np.clip(picture, 0, 1).astype(np.float32)
    return result
