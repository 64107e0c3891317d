"""The mask view by background subtraction, which needs no network and also finds a resting subject.

Noise, flicker and a shaking camera are ignored. If the camera pans, the crop is the full frame.
"""

import functools
from collections.abc import Callable
from pathlib import Path

import numpy as np

from cocon.config.schema import MaskExtraction
from cocon.video import open_video
from cocon.video.samples import spread_frames
from cocon.video.source import per_file
from cocon.video.subject import Subject
from view_extractors.base import EARLY_SIDE, Extractor, resize, resize_once, scaled_size
from view_extractors.mask.known_subject import remove_subject, zoom_to
from view_extractors.mask.scene import Scene

#: The number of frames that the background is computed from. An unknown subject must have left its place in
#: at least one of them.
_SAMPLES = 32


class MotionMask(Extractor):
    """How clearly a pixel differs from the scene; zero everywhere while the camera moves.

    Attributes:
        subject: the size and contrast that a model has learned. With them, the subject is also found in a
            file in which it never leaves its place.
    """

    view = "mask"
    backend = "motion"
    section = MaskExtraction
    subject: Subject | None = None

    @property
    def reads_detail(self) -> bool:
        """Whether the masks are stored finely, or the settings ask for the frames as they are."""
        return bool(self.options.preset == "exact" or 2 * self.settings.short_side > EARLY_SIDE)

    def zoom_of(self, path: Path, as_displayed: bool) -> float:
        """Return the zoom at which a file shows :attr:`subject` at its usual size; raises VideoError."""
        with open_video(path, as_displayed=as_displayed) as video:
            height, width = next(iter(video)).shape[:2]
        size = scaled_size(height, width, self.settings.short_side)
        return _surveys(size, as_displayed, self.options.preset, self.subject)(path)[1]

    def survey(self, path: Path, as_displayed: bool) -> None:
        """Compute the background of the file."""
        self._scene = _surveys(self.stored_size, as_displayed, self.options.preset, self.subject)(path)[0]

    def store(self, result: np.ndarray) -> bytes:
        """Encode the mask of an RGB frame."""
        return self.encode(self._scene.mask(resize_once(result, self.stored_size))[:, :, None])


@functools.lru_cache(maxsize=256)  # each region of a picture may have another size
def _surveys(
    size: tuple[int, int], as_displayed: bool, preset: str, subject: Subject | None
) -> Callable[[Path], tuple[Scene, float]]:
    """Return a function that gives a file's background and zoom, cached for the file's other ranges."""

    def survey(path: Path) -> tuple[Scene, float]:
        shrunk = functools.partial(resize, size=size)
        samples = spread_frames(path, _SAMPLES, shrunk, as_displayed=as_displayed)
        scene = Scene(samples, fast=preset == "fast")
        if subject is None:
            return scene, 1.0
        remove_subject(scene, samples, subject)
        return scene, zoom_to(subject, [scene.mask(sample) for sample in samples])

    return per_file(survey)
