"""What is known about the reasons for a label, and its page."""

import base64
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib.resources import files
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np

from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.files.written import replacing
from cocon.text.terminal import printable

PAGE = ".html"
#: The longer side of a picture on the page, in px.
_SIDE = 320
_HEAT_COLOUR = np.array([255, 60, 0])
_MAX_OPACITY = 0.6
_SATURATION = 0.35
#: Smaller drops of the log-odds stay pale and short, so that noise does not look like evidence.
_FULL_SCALE = 0.5


class Moment(NamedTuple):
    """A part of a clip, in seconds of its file, and by how much the label's log-odds fall without it."""

    start: float
    end: float
    drop: float


@dataclass(frozen=True, eq=False)
class Explanation:
    """Why a video got one label.

    Attributes:
        video: its id.
        label: the label. If the video got none, it is the likeliest one, and ``remarks`` says so.
        score: the label's probability.
        runner_up: the next likeliest class; None for a model of several labels, whose rival is the threshold.
        lead: the label's logit less that of its rival. For a mean of the views' probabilities, as in the
            paper's recipes, it is the difference of the probabilities.
        views: what each view adds to the lead; the sum is ``lead``. Empty for several fine-tuned networks.
        remarks: why the label may be wrong, and what is not explained.
        moments: the parts of the clip, in order.
        heat_map: by how much the label's log-odds fall if a cell of the picture is covered, (5, 5), from the
            top left. None if the clip cannot be covered.
        pictures: an RGB frame of each moment, without any black bars, which the cells divide evenly.
        threshold: the score that the label needs, if it has no runner-up.
    """

    video: str
    label: Any
    score: float
    runner_up: Any
    lead: float
    views: Mapping[str, float]
    remarks: Sequence[str] = ()
    moments: Sequence[Moment] = ()
    heat_map: np.ndarray | None = field(default=None, repr=False)
    pictures: Sequence[np.ndarray] = field(default=(), repr=False)
    threshold: float | None = None


class Explanations(list[Explanation]):
    """An :class:`Explanation` for each label of each readable video, in order."""

    def save(self, path: str | os.PathLike[str]) -> None:
        """Write the page of ``cocon predict --explain``. Raises ConfigError unless it is ``.html``."""
        from jinja2 import Environment

        path = Path(path)
        if path.suffix.lower() != PAGE:
            raise ConfigError(f"{path}: unknown format", f"use {PAGE}")
        template = files(__package__).joinpath("assets", "explanation.html.jinja").read_text(encoding="utf-8")
        environment = Environment(autoescape=True, trim_blocks=True)
        environment.filters["printable"] = lambda text: printable(str(text))
        page = environment.from_string(template).render(
            explanations=self, heated=_heated, full_scale=_FULL_SCALE
        )
        with replacing(path):
            write_text(path, page)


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
