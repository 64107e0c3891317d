"""Views come and go with their source: the video, or a file of tracks or of a sensor.

A row of NaN in the components of a view means that it is absent at that time step.
"""

from collections.abc import Iterable, Mapping

import numpy as np

from cocon.registry.views import shards_of, view_named

#: the source of all views that are computed from pixels
VIDEO = "video"


def by_source(views: Iterable[str]) -> dict[str, list[str]]:
    """Some views, by :data:`VIDEO` or by the name of their observed view."""
    sources: dict[str, list[str]] = {}
    for view in views:
        sources.setdefault(shards_of(view) if view_named(view).is_observed else VIDEO, []).append(view)
    return sources


def has_views(components: Mapping[str, np.ndarray], views: Iterable[str]) -> np.ndarray:
    """Whether each of T time steps has all of these views, bool (T,), from the components (T, K) by view."""
    return np.asarray(~np.any([np.isnan(components[view][:, 0]) for view in views], axis=0))


def filled(z_TK: np.ndarray, reach: int) -> np.ndarray:
    """Components without NaN: the nearest row within ``reach`` steps, and beyond that their mean, 0."""
    rows_S, rows_T = np.flatnonzero(~np.isnan(z_TK[:, 0])), np.arange(len(z_TK))
    if len(rows_S) == len(rows_T):
        return z_TK
    if not len(rows_S):
        return np.zeros_like(z_TK)
    nearest_T = rows_S[np.searchsorted((rows_S[1:] + rows_S[:-1]) / 2, rows_T)]
    return np.asarray(z_TK[nearest_T] * (np.abs(nearest_T - rows_T) <= reach)[:, None])
