"""Draws explanations as sections of a page, which needs no other file."""

from collections.abc import Iterable
from pathlib import Path

import cv2
import numpy as np

from cocon.files import write_text
from cocon.files.written import replacing
from cocon.report.pictures import jpeg_uri, with_long_side
from cocon.text.pages import render_page

#: The longer side of a picture on the page, in px.
_SIDE = 320
_HEAT_COLOUR = np.array([255, 60, 0])
_MAX_OPACITY = 0.6
_SATURATION = 0.35
#: Smaller drops of the log-odds stay pale and short, so that noise does not look like evidence.
_FULL_SCALE = 0.5


def section_of(explanation: object) -> str:
    """Return the HTML of an ``Explanation``."""
    return render_page(
        __package__, "explained.html.jinja", one=explanation, heated=_heated, full_scale=_FULL_SCALE
    )


def section_of_unreadable(video: str, reason: str) -> str:
    """Return the HTML that says why a video, which is given by its id, has no explanation."""
    return render_page(__package__, "unreadable.html.jinja", video=video, reason=reason)


def write_page(path: Path, sections: Iterable[str]) -> None:
    """Write the page around the HTML of its sections."""
    page = render_page(__package__, "explanation.html.jinja", sections=sections)
    with replacing(path):
        write_text(path, page)


def _heated(picture_HWC: np.ndarray, heat_map: np.ndarray) -> str:
    """Return a picture in muted colours below the heat map, as a JPEG data URI."""
    small_HWC = with_long_side(picture_HWC, _SIDE)
    size = small_HWC.shape[1::-1]
    muted_HWC = _SATURATION * small_HWC + (1 - _SATURATION) * small_HWC.mean(2, keepdims=True)
    heat = heat_map.clip(0) / max(heat_map.max(), _FULL_SCALE)
    opacity_HW1 = _MAX_OPACITY * cv2.resize(heat, size, interpolation=cv2.INTER_LINEAR)[..., None]
    blended_HWC = (1 - opacity_HW1) * muted_HWC + opacity_HW1 * _HEAT_COLOUR
    return jpeg_uri(blended_HWC.astype(np.uint8), 80)
