"""Handles views that are absent for a part of a recording.

Views are present or absent together with their source: the video, or the file of an observed view. A
row of NaN in the components of a view means that it is absent at that time step.
"""

from collections.abc import Iterable, Mapping

import numpy as np

from cocon.grouping import grouped
from cocon.registry.views import view_named

#: The source of all views that are computed from the recording's own video.
VIDEO = "video"


def by_source(views: Iterable[str]) -> dict[str, list[str]]:
    """Group views by their source, which is :data:`VIDEO` or the name of an observed view."""
    return grouped(views, lambda view: view_named(view).origin or VIDEO)


def has_views(components: Mapping[str, np.ndarray], views: Iterable[str]) -> np.ndarray:
    """Return whether each time step has all of these views, bool (T,), given components (T, K) by view."""
    return np.asarray(~np.any([np.isnan(components[view][:, 0]) for view in views], axis=0))


def filled(z_TK: np.ndarray, reach: int) -> np.ndarray:
    """Replace each row of NaN by the nearest present row within ``reach`` steps, or else by the mean, 0."""
    present_S = np.flatnonzero(~np.isnan(z_TK[:, 0]))
    rows_T = np.arange(len(z_TK))
    if len(present_S) == len(rows_T):
        return z_TK
    if not len(present_S):
        return np.zeros_like(z_TK)
    nearest_T = present_S[np.searchsorted((present_S[1:] + present_S[:-1]) / 2, rows_T)]
    return np.asarray(z_TK[nearest_T] * (np.abs(nearest_T - rows_T) <= reach)[:, None])
