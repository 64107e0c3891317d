"""Makes an extractor of the function or class that a plugin has registered as a backend."""

import inspect
from collections.abc import Sequence
from functools import cache
from typing import Any, ClassVar

import numpy as np

from cocon.config.schema.extraction import section_of_view
from cocon.errors import ConfigError
from cocon.registry.parts import Part
from cocon.registry.views import VIEWS
from view_extractors.base import Extractor, resize


class _PerFrame(Extractor):
    """Applies a plugin's function to each frame, and stores its pictures at the view's size."""

    part: ClassVar[Part]

    def __init__(self, settings: Any, /, **options: Any) -> None:
        super().__init__(settings)
        self._keywords = options

    def process(self, batch: Sequence[np.ndarray]) -> list[np.ndarray]:
        """Return a picture for each frame. The function gets a copy, since other views share the frames."""
        return [self._checked(self.part.code(frame.copy(), **self._keywords)) for frame in batch]

    def store(self, result: np.ndarray) -> bytes:
        """Scale and encode a picture (h, w, C)."""
        # OpenCV scales at most four channels at once.
        planes = [resize(plane_HW, self.stored_size) for plane_HW in result.transpose(2, 0, 1)]
        return self.encode(np.stack(planes, axis=2))

    def _checked(self, picture: Any) -> np.ndarray:
        channels = VIEWS[self.view].channels
        found = f"a {type(picture).__name__}"
        if isinstance(picture, np.ndarray):
            picture_HWC = picture[:, :, None] if picture.ndim == 2 else picture
            if picture.dtype == np.uint8 and picture_HWC.shape[2:] == (channels,):
                return picture_HWC
            found = f"{picture.dtype} {picture.shape}"
        raise ConfigError(f"{self.part} returns {found}, but it must return uint8 (h, w, {channels})")


@cache
def plugin_extractor(registered: Part) -> type[Extractor]:
    """Return the extractor of a plugin's backend. Like ours, it is created from its view's settings alone.

    Raises:
        ConfigError: the plugin has registered a class that is no extractor.
    """
    base: Any = registered.code if inspect.isclass(registered.code) else _PerFrame
    if not issubclass(base, Extractor):
        raise ConfigError(f"{registered} is neither a function nor a subclass of Extractor")

    class PluginExtractor(base):  # type: ignore[misc]
        part = registered
        view, backend = registered.name.split("/")
        section = section_of_view(view)

        def __init__(self, settings: Any) -> None:
            super().__init__(settings, **dict(getattr(settings, self.backend)))

    return PluginExtractor
