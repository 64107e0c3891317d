"""Describes moments of recordings without labels, and measures how well excerpts stand for them."""

from collections.abc import Sequence

import numpy as np

from cocon.registry.views import SWAY
from cocon.timelines.features.components import principal_axes
from cocon.timelines.features.tracks import Track, context

#: Principal components that are kept of each view, and of the contexts of all views together.
_VIEW_COMPONENTS = 24
_COMPONENTS = 64
#: Rows from which principal axes are computed, at most.
_SAMPLE = 3000
#: The similarity of two moments is exp(-gamma * squared distance), for vectors of total variance 1.
_GAMMA = 0.4


def describe_moments(tracks: Sequence[Track], steps: Sequence[np.ndarray]) -> np.ndarray:
    """Return a vector for some rising time steps of each track: float32 (N, D), of total variance 1.

    A vector holds what the classifier sees around that step. All views count the same, except for a
    sensor's sway, which would draw the excerpts to the moments of rest.
    """
    views = []
    tracks = [track.filled() for track in tracks]
    for view in tracks[0].components:
        if view.endswith(SWAY):
            continue
        at_steps = [track.components[view][rows] for track, rows in zip(tracks, steps, strict=True)]
        axes_DK = principal_axes(np.concatenate(at_steps), _VIEW_COMPONENTS, _SAMPLE)
        contexts = [
            context(track.components[view] @ axes_DK, rows) for track, rows in zip(tracks, steps, strict=True)
        ]
        x_NPK = np.concatenate(contexts)
        x_NPK /= np.sqrt(x_NPK.var(0).sum(1, keepdims=True)).clip(1e-3)
        views.append(x_NPK.reshape(len(x_NPK), -1))
    x_ND = np.hstack(views)
    x_NK = (x_ND - x_ND.mean(0)) @ principal_axes(x_ND, _COMPONENTS, _SAMPLE)
    return np.asarray(x_NK / max(np.sqrt(x_NK.var(0).sum()), 1e-6), np.float32)


def coverage(excerpts_EMD: np.ndarray, moments_RD: np.ndarray) -> np.ndarray:
    """Return the similarity of R moments to the nearest moment of each excerpt, (E, R), from 0 to 1."""
    nearest_ER = np.full((len(excerpts_EMD), len(moments_RD)), np.inf, np.float32)
    for x_ED in excerpts_EMD.swapaxes(0, 1):
        distances_ER = (-2 * x_ED) @ moments_RD.T
        distances_ER += np.square(x_ED).sum(1, keepdims=True)
        np.minimum(nearest_ER, distances_ER, out=nearest_ER)
    nearest_ER += np.square(moments_RD).sum(1)
    return np.asarray(np.exp(-_GAMMA * nearest_ER))
