"""Draws explanations as sections of a page, which needs no other file."""

import base64
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import cv2
import numpy as np

from cocon.files import write_text
from cocon.files.written import replacing
from cocon.text.terminal import printable

if TYPE_CHECKING:
    from jinja2 import Environment

#: The longer side of a picture on the page, in px.
_SIDE = 320
_HEAT_COLOUR = np.array([255, 60, 0])
_MAX_OPACITY = 0.6
_SATURATION = 0.35
#: Smaller drops of the log-odds stay pale and short, so that noise does not look like evidence.
_FULL_SCALE = 0.5


def section_of(explanation: object) -> str:
    """Return the HTML of an ``Explanation``."""
    template = _environment().get_template("explained.html.jinja")
    return template.render(one=explanation, heated=_heated, full_scale=_FULL_SCALE)


def section_of_unreadable(video: str, reason: str) -> str:
    """Return the HTML that says why a video, which is given by its id, has no explanation."""
    return _environment().get_template("unreadable.html.jinja").render(video=video, reason=reason)


def write_page(path: Path, sections: Iterable[str]) -> None:
    """Write the page around the HTML of its sections."""
    page = _environment().get_template("explanation.html.jinja").render(sections=sections)
    with replacing(path):
        write_text(path, page)


@cache
def _environment() -> "Environment":
    from jinja2 import Environment, PackageLoader

    environment = Environment(loader=PackageLoader(__package__, "assets"), autoescape=True, trim_blocks=True)
    environment.filters["printable"] = lambda text: printable(str(text))
    return environment


def _heated(picture_HWC: np.ndarray, heat_map: np.ndarray) -> str:
    """Return a picture in muted colours below the heat map, as base64-encoded JPEG."""
    scale = _SIDE / max(picture_HWC.shape[:2])
    size = [max(1, round(side * scale)) for side in picture_HWC.shape[1::-1]]
    small_HWC = cv2.resize(picture_HWC, size, interpolation=cv2.INTER_AREA)
    muted_HWC = _SATURATION * small_HWC + (1 - _SATURATION) * small_HWC.mean(2, keepdims=True)
    heat = heat_map.clip(0) / max(heat_map.max(), _FULL_SCALE)
    opacity_HW1 = _MAX_OPACITY * cv2.resize(heat, size, interpolation=cv2.INTER_LINEAR)[..., None]
    blended_HWC = (1 - opacity_HW1) * muted_HWC + opacity_HW1 * _HEAT_COLOUR
    _, jpeg = cv2.imencode(".jpg", blended_HWC[..., ::-1].astype(np.uint8), [cv2.IMWRITE_JPEG_QUALITY, 80])
    return base64.b64encode(jpeg.tobytes()).decode()
