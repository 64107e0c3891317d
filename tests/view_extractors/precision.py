"""The cosine between the pinned models in a quick precision and in float32, on frames that are hard for it.

Rounding errors cancel over the tokens of an ordinary frame. Where many tokens are equal, they add up.
"""

import json
from collections.abc import Sequence

import cv2
import numpy as np

from cocon.registry.published_models import PINNED, PUBLISHED, is_student
from cocon.training.class_similarity import unit_rows
from view_extractors.base import Resources
from view_extractors.registry import extractor_of

#: The pinned models that run in a lower precision.
ROUNDED = [model for model in PINNED if not is_student(model)]
_SIDE = 224
_FPS = 10
_FRAMES = 24  # one segment


def hard_clips() -> dict[str, np.ndarray]:
    """Return clips by name, ``uint8`` RGB (T, H, W, 3), made of scikit-learn's two photographs."""
    from sklearn.datasets import load_sample_image

    landscape = load_sample_image("china.jpg")
    subject = cv2.resize(load_sample_image("flower.jpg")[80:360, 170:450], (36, 36))

    def pan(height: int, width: int) -> np.ndarray:
        """Return a pan across the landscape, in the middle of a black frame."""
        clip_THWC = np.zeros((_FRAMES, _SIDE, _SIDE, 3), np.uint8)
        top = (_SIDE - height) // 2
        left = (_SIDE - width) // 2
        for step, frame in enumerate(clip_THWC):
            part = landscape[: 2 * height, 3 * step : 3 * step + 2 * width]
            frame[top : top + height, left : left + width] = cv2.resize(part, (width, height))
        return clip_THWC

    on_grey_THWC = np.full((_FRAMES, _SIDE, _SIDE, 3), 128, np.uint8)
    for step, frame in enumerate(on_grey_THWC):
        frame[94:130, 35 + 5 * step : 71 + 5 * step] = subject
    return {"upright between bars": pan(_SIDE, 70), "on grey": on_grey_THWC}


def vectors(model: str, precision: str, clip_THWC: np.ndarray) -> np.ndarray:
    """Return the unit vector that the extraction stores for each frame of a clip, (T, D)."""
    extractor = extractor_of(PUBLISHED, json.dumps({"model": model, "precision": precision}))
    extractor.prepare(Resources(1, "auto"))
    extractor.fps = _FPS
    extractor.start(_SIDE, _SIDE)
    return unit_rows(np.array([*extractor.process(list(clip_THWC)), *extractor.finish()], np.float32))


def cosines(model: str, precision: str, names: Sequence[str]) -> dict[str, float]:
    """Return the smallest cosine with float32 in each of the named clips."""
    clips = hard_clips()
    smallest = {}
    for name in names:
        cosines_T = (vectors(model, precision, clips[name]) * vectors(model, "float32", clips[name])).sum(1)
        smallest[name] = round(float(cosines_T.min()), 4)
    return smallest
