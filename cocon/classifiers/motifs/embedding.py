"""Describes each time step by a short vector, in which similar behaviour lies close together."""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.motifs.pieces import Piece
from cocon.features.steps.sources import filled, has_views
from cocon.features.steps.tracks import WINDOWS, context
from cocon.registry.views import SPARSE_SILHOUETTE

#: Principal components of a view's features, and of their context in time.
_FEATURE_COMPONENTS = 24
_CONTEXT_COMPONENTS = 32
#: Principal axes are estimated from about this many time steps.
_STEPS_FOR_AXES = 6000
#: A view is used if it is present at least this often, relative to the most complete view.
_NEARLY_ALWAYS = 0.9


def embed_steps(pieces: Sequence[Piece]) -> np.ndarray:
    """Return a vector of length 1 for each of the N time steps of the pieces, float32 (N, D)."""
    x_ND = np.hstack([_describe_view(pieces, view) for view in _complete_views(pieces)])
    return np.asarray(x_ND / np.linalg.norm(x_ND, axis=1, keepdims=True).clip(1e-6))


def _complete_views(pieces: Sequence[Piece]) -> list[str]:
    """Return the views that are rarely absent. The lack of a sensor must not become a motif."""
    views = [view for view in pieces[0].track.components if view != SPARSE_SILHOUETTE]
    steps = dict.fromkeys(views, 0)
    for _, track, rows in pieces:
        for view in views:
            steps[view] += int(has_views(track.components, [view])[rows].sum())
    return [view for view in views if steps[view] >= _NEARLY_ALWAYS * max(steps.values())]


def _describe_view(pieces: Sequence[Piece], view: str) -> np.ndarray:
    """Return the principal components of each step's context in one view, (N, D), of total variance 1."""
    surroundings = [_with_surroundings(piece, view) for piece in pieces]
    axes_FK = _principal_axes(np.concatenate(surroundings), _FEATURE_COMPONENTS)
    contexts = []
    for features_LF in surroundings:
        own_rows = np.arange(WINDOWS.reach, len(features_LF) - WINDOWS.reach)
        contexts.append(context(features_LF @ axes_FK, own_rows))
    context_NPK = np.concatenate(contexts)
    context_NPK -= context_NPK.mean(0)
    context_NPK /= np.sqrt(context_NPK.var(0).sum(1, keepdims=True)).clip(1e-3)
    context_NC = context_NPK.reshape(len(context_NPK), -1)
    x_ND = context_NC @ _principal_axes(context_NC, _CONTEXT_COMPONENTS)
    return np.asarray(x_ND / np.sqrt(x_ND.var(0).sum()).clip(1e-3))


def _with_surroundings(piece: Piece, view: str) -> np.ndarray:
    """Return the features of a piece and of ``WINDOWS.reach`` steps to either side, without NaN."""
    rows = np.arange(piece.rows[0] - WINDOWS.reach, piece.rows[-1] + 1 + WINDOWS.reach)
    return filled(piece.track.components[view].take(rows, axis=0, mode="clip"), WINDOWS.reach)


def _principal_axes(x_ND: np.ndarray, count: int) -> np.ndarray:
    """Return at most ``count`` principal axes as columns, the most important first."""
    sample_MD = x_ND[:: 1 + len(x_ND) // _STEPS_FOR_AXES].astype(np.float32)
    sample_MD -= sample_MD.mean(0)
    _, axes_DD = np.linalg.eigh(sample_MD.T @ sample_MD)
    return np.ascontiguousarray(axes_DD[:, ::-1][:, :count])
