"""Adapts the timeline classifiers (``events.npz``) of 0.6.0 and 0.7.0 to today's code."""

from collections.abc import Mapping, Sequence

import numpy as np

from cocon.timelines.features.tracks import Chunk, Track, joined_frames

#: Values that these releases did not store. Files of 0.7.0 lack only the last three.
_UNSTORED = {
    "kernel": '{"gamma": 0.4, "windows": [[1, 5, 13, 31], [3, 7, 15], [7]]}',
    "familiar": "{}",
    "centred": 0,
    "components": 48,
    "pooled": 1,
    "step": 0.2,
}


def completed(arrays: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """Return the arrays of an old file together with those that it lacks."""
    unstored = {name: np.array(value) for name, value in _UNSTORED.items()}
    return {**unstored, "shares": np.ones_like(arrays["bias_C"]), **arrays}


def former_tracks(chunks: Sequence[Chunk], step: float) -> list[Track]:
    """Join chunks into tracks as these releases did: without resampling, and without thumbnails."""
    return joined_frames([chunk._replace(thumbnails_SHW=None) for chunk in chunks], gap=5 * step)
