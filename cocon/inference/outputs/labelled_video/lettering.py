"""Renders a line of text in any script, with fonts that really have its characters."""

import contextlib
import functools
import itertools
import math
import os
import unicodedata
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
import PIL
from PIL import Image, ImageDraw, ImageFont, features

from cocon.errors import CoConError

#: Those of Linux, macOS, Windows and conda.
_FONT_FOLDERS = (
    "/usr/share/fonts",
    "/usr/local/share/fonts",
    "~/.local/share/fonts",
    "~/.fonts",
    "/System/Library/Fonts",
    "/Library/Fonts",
    "~/Library/Fonts",
    "$WINDIR/Fonts",
    "$LOCALAPPDATA/Microsoft/Windows/Fonts",
    "$CONDA_PREFIX/fonts",
)
_PREFERRED_FONTS = ("dejavusans", "notosans-regular", "arial", "arial unicode", "msyh", "segoeui")
#: No font has this character, so it shows what a font draws for those that it lacks.
_NO_CHARACTER = "\U0010ffff"
_PROBE_SIZE = 18
#: The height of a line and the depth of its baseline, in font sizes. Thai stacks two marks above a letter.
_LINE_HEIGHT = 1.55
_BASELINE = 1.12

FontFile = Path | None
"""None stands for the font that comes with Pillow, which has little more than ASCII."""
#: That font has any size from Pillow 10.1 on.
_BUILT_IN = () if PIL.__version__.startswith("10.0.") else (None,)


class IllegibleError(CoConError):
    """A text that this machine would draw wrongly. The message has the reason, without the text."""


def render_text(text: str, size: int) -> np.ndarray:
    """Return the opacity of a line of text, ``uint8`` (H, W). H depends only on the font's ``size`` in px.

    Raises:
        IllegibleError: no font has its characters, or they cannot be joined and ordered.
    """
    text = unicodedata.normalize("NFC", text)
    needs_shaping = _is_right_to_left(text) or any(map(_is_mark, text))
    if needs_shaping and not features.check("raqm"):
        raise IllegibleError(
            "Pillow needs the library FriBiDi to lay out this script",
            "install it: libfribidi0 on Debian, fribidi in conda or Homebrew",
        )
    if runs := _runs_by_font(text):
        return np.hstack([_render_by_pillow(run, _font(file, size)) for run, file in runs])
    if not needs_shaping and all(map(_opencv_has, text)):
        return _render_by_opencv(text, size)
    raise IllegibleError(
        "no installed font has all the characters", "install one for the script, such as Noto Sans"
    )


def _is_right_to_left(text: str) -> bool:
    return any(unicodedata.bidirectional(character) in ("R", "AL") for character in text)


def _is_mark(character: str) -> bool:
    return unicodedata.category(character).startswith("M")


def _runs_by_font(text: str) -> list[tuple[str, FontFile]]:
    """Divide a text into the longest parts that one font can draw. Return none if that is impossible."""
    runs = []
    rest = text
    while rest:
        best_file = None
        best_length = 0
        for file in (*_font_files(), *_BUILT_IN):
            length = len(list(itertools.takewhile(functools.partial(_has, file), rest)))
            while 0 < length < len(rest) and _is_mark(rest[length]):  # a mark stays with its letter
                length -= 1
            if length > best_length:
                best_file = file
                best_length = length
            if length == len(rest):
                break
        if not best_length:
            return []
        runs.append((rest[:best_length], best_file))
        rest = rest[best_length:]
    # Pillow orders the letters within a run, but nothing would order the runs.
    return [] if len(runs) > 1 and _is_right_to_left(text) else runs


@functools.cache
def _font_files() -> list[Path]:
    """Return the installed fonts, upright ones without serifs first."""

    def rank(file: Path) -> tuple[bool, bool, bool, Path]:
        name = file.stem.lower()
        is_styled = any(style in name for style in ("bold", "italic", "oblique", "light", "thin", "black"))
        return name not in _PREFERRED_FONTS, is_styled, "sans" not in name, file

    return sorted(itertools.chain.from_iterable(map(_fonts_in, _FONT_FOLDERS)), key=rank)


def _fonts_in(folder: str) -> Iterator[Path]:
    for parent, _, names in os.walk(os.path.expanduser(os.path.expandvars(folder))):
        for name in names:
            # Apple's LastResort has a box for every character.
            if name.lower().endswith((".ttf", ".ttc", ".otf")) and not name.startswith("LastResort"):
                yield Path(parent, name)


@functools.lru_cache(maxsize=32)
def _font(file: FontFile, size: int, layout: ImageFont.Layout | None = None) -> ImageFont.FreeTypeFont:
    font = ImageFont.truetype(str(file), size, layout_engine=layout) if file else ImageFont.load_default(size)
    assert isinstance(font, ImageFont.FreeTypeFont)
    return font


@functools.cache
def _has(file: FontFile, character: str) -> bool:
    """Return whether a font has a character. Pillow tells it only by what it draws."""
    with contextlib.suppress(OSError, ValueError):  # a damaged font, or one of bitmaps in other sizes
        font = _font(file, _PROBE_SIZE, ImageFont.Layout.BASIC)
        # A mark is drawn over what comes before it.
        glyph_HW = _render_by_pillow(f"  {character}", font)
        missing_HW = _render_by_pillow(f"  {_NO_CHARACTER}", font)
        is_blank = unicodedata.category(character) in ("Zs", "Cf") or "\ufe00" <= character <= "\ufe0f"
        return (is_blank or bool(glyph_HW.any())) and not np.array_equal(glyph_HW, missing_HW)
    return False


def _render_by_pillow(text: str, font: ImageFont.FreeTypeFont) -> np.ndarray:
    left, _, right, _ = font.getbbox(text, anchor="ls")
    image = Image.new("L", (math.ceil(right - left), round(_LINE_HEIGHT * font.size)))
    ImageDraw.Draw(image).text((-left, round(_BASELINE * font.size)), text, 255, font, anchor="ls")
    return np.asarray(image)


@functools.cache
def _opencv_has(character: str) -> bool:
    """Return whether OpenCV has a character. From version 5 on, it has Cyrillic, Greek and CJK."""
    if not hasattr(cv2, "FontFace"):
        return False
    missing_HW = _render_by_opencv(_NO_CHARACTER, _PROBE_SIZE)
    return character.isascii() or not np.array_equal(_render_by_opencv(character, _PROBE_SIZE), missing_HW)


def _render_by_opencv(text: str, size: int) -> np.ndarray:
    line_HW = np.zeros((round(_LINE_HEIGHT * size), 2 * size * (len(text) + 1)), np.uint8)
    (end, _), _ = cv2.putText(line_HW, text, (0, round(_BASELINE * size)), (255,), cv2.FontFace("sans"), size)
    return line_HW[:, : end + 1]
