"""What goes into a flow backend, and what it stores."""

import cv2
import numpy as np

from cocon.config.schema import FlowExtraction
from cocon.shards.codecs import decode
from view_extractors.base import Resources, finished
from view_extractors.registry import extractor_class


def prepared(backend: str, threads: int = 1, **settings):
    """The extractor of a backend, on the CPU."""
    extractor = extractor_class("flow", backend)(FlowExtraction(backend=backend, **settings))
    extractor.prepare(Resources(threads, device="cpu"))
    return extractor


def grey(frames) -> np.ndarray:
    return np.stack([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames])


def results_of(extractor, frames, cuts=()) -> list[np.ndarray]:
    """A result per frame of a video, with a new batch from each of the frames ``cuts`` on."""
    extractor.start(*frames[0].shape[:2])
    results = [r for batch in np.split(np.stack(frames), cuts) for r in extractor.process(list(batch))]
    return finished(results + extractor.finish())


def stored_by(extractor, frames, cuts=()) -> np.ndarray:
    """The stored bytes of :func:`results_of`, as int (T, h, w, 2)."""
    return np.stack([decode(extractor.store(r), 2) for r in results_of(extractor, frames, cuts)]).astype(int)
