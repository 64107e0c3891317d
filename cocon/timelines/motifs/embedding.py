"""Describes each time step by a short vector, in which similar behaviour lies close together.

The vector holds the directions along which each view predicts the other views a moment later: a multiset
canonical correlation with a time lag. What only one view shows, or what passes at once, is mostly noise.
Where that shows no distinct states, but the recordings repeat a routine, the vector also holds its phase.
"""

from collections.abc import Sequence

import numpy as np

from cocon.registry.views import SPARSE_SILHOUETTE, SWAY
from cocon.timelines.features.components import principal_axes
from cocon.timelines.features.sources import filled, has_views
from cocon.timelines.features.tracks import WINDOWS, context
from cocon.timelines.motifs.clustering import k_means
from cocon.timelines.motifs.pieces import Piece
from cocon.timelines.motifs.routine import routine_phase

#: The context of a step is its means over 0.2 to 6 s, at the usual step. The classifier's changes are left
#: out: they make motifs of transitions, which halves the F1 on HuGaDB.
_WINDOWS = WINDOWS._replace(changes=(), deviations=())
#: The length of the vectors, and the time steps by which the predicted views are later.
_DIMENSIONS = 16
_LAG = 3
#: Behaviour has distinct states if so many clusters leave less than this mean squared distance. Worn sensors
#: leave under 0.2, and a routine's phase would only divide their states; Suturing leaves 0.38.
_STATES = 12
_MAX_SCATTER = 0.28
#: The weight of a routine's phase beside a vector of length 1. With 9, Suturing does as well.
_PHASE_WEIGHT = 2
#: This share of a view's mean variance is added before whitening, so that faint noise stays faint.
_RIDGE = 0.5
#: Views also agree on who is recorded. So this share of each recording's mean is subtracted while the
#: directions are chosen. The vectors themselves keep the mean, which may be the effect of a treatment.
_CENTRING = 0.7
#: Principal components of a view's features, and of their context in time.
_FEATURE_COMPONENTS = 24
_CONTEXT_COMPONENTS = 32
#: Principal axes are estimated from about this many time steps.
_STEPS_FOR_AXES = 6000
#: A view is used if it is present at least this often, relative to the most complete view.
_NEARLY_ALWAYS = 0.9


def describe_steps(pieces: Sequence[Piece]) -> list[np.ndarray]:
    """Return for each view the principal components of the context of the pieces' N time steps, (N, D)."""
    return [_describe_view(pieces, view) for view in _complete_views(pieces)]


def embed_steps(views: Sequence[np.ndarray], pieces: Sequence[Piece]) -> np.ndarray:
    """Return a vector of length 1 for each time step, float32 (N, D), from :func:`describe_steps`."""
    z_NC = np.hstack([_whitened(x_ND) for x_ND in views])
    covariance_CC = _lagged_covariance(z_NC, pieces)
    if len(views) > 1:  # a single view can only predict itself
        view_C = np.repeat(np.arange(len(views)), [z_ND.shape[1] for z_ND in views])
        covariance_CC[view_C[:, None] == view_C] = 0
    agreement_C, directions_CC = np.linalg.eigh(covariance_CC)
    shared_ND = _unit_rows(z_NC @ (directions_CC * agreement_C.clip(0))[:, -_DIMENSIONS:])
    _, scatter = k_means(shared_ND, _STATES, seed=0)
    if scatter < _MAX_SCATTER:
        return shared_ND
    phase_NP = routine_phase(z_NC, [len(piece.rows) for piece in pieces])
    return _unit_rows(np.hstack([shared_ND, _PHASE_WEIGHT * phase_NP]))


def _unit_rows(x_ND: np.ndarray) -> np.ndarray:
    return np.asarray(x_ND / np.linalg.norm(x_ND, axis=1, keepdims=True).clip(1e-3))


def _whitened(x_ND: np.ndarray) -> np.ndarray:
    """Scale principal components to a variance of nearly 1, except for the faint ones."""
    variances_D = x_ND.var(0)
    return np.asarray(x_ND / np.sqrt(variances_D + _RIDGE * variances_D.mean()).clip(1e-3))


def _lagged_covariance(z_NC: np.ndarray, pieces: Sequence[Piece]) -> np.ndarray:
    """Return the symmetric covariance between each step and the one ``_LAG`` steps later, (C, C)."""
    _, recording_P = np.unique([piece.recording for piece in pieces], return_inverse=True)
    recording_N = np.repeat(recording_P, [len(piece.rows) for piece in pieces])
    covariance_CC = np.zeros((z_NC.shape[1], z_NC.shape[1]), np.float32)
    for recording in np.unique(recording_P):
        z_TC = z_NC[recording_N == recording]
        z_TC -= _CENTRING * z_TC.mean(0)
        covariance_CC += z_TC[:-_LAG].T @ z_TC[_LAG:]  # the few pairs across two pieces do no harm
    return np.asarray((covariance_CC + covariance_CC.T) / (2 * len(z_NC)))


def _complete_views(pieces: Sequence[Piece]) -> list[str]:
    """Return the views that are rarely absent. The lack of a sensor must not become a motif."""
    views = [view for view in pieces[0].track.components if view != SPARSE_SILHOUETTE]
    views = [view for view in views if not view.endswith(SWAY)]  # only labels can say that it counts
    steps = dict.fromkeys(views, 0)
    for _, track, rows in pieces:
        for view in views:
            steps[view] += int(has_views(track.components, [view])[rows].sum())
    return [view for view in views if steps[view] >= _NEARLY_ALWAYS * max(steps.values())]


def _describe_view(pieces: Sequence[Piece], view: str) -> np.ndarray:
    """Return the principal components of each step's context in one view, (N, D)."""
    surroundings = [_with_surroundings(piece, view) for piece in pieces]
    axes_FK = principal_axes(np.concatenate(surroundings), _FEATURE_COMPONENTS, _STEPS_FOR_AXES)
    contexts = []
    for features_LF in surroundings:
        own_rows = np.arange(WINDOWS.reach, len(features_LF) - WINDOWS.reach)
        contexts.append(context(features_LF @ axes_FK, own_rows, _WINDOWS))
    context_NPK = np.concatenate(contexts)
    context_NPK -= context_NPK.mean(0)
    context_NPK /= np.sqrt(context_NPK.var(0).sum(1, keepdims=True)).clip(1e-3)
    context_NC = context_NPK.reshape(len(context_NPK), -1)
    return np.asarray(context_NC @ principal_axes(context_NC, _CONTEXT_COMPONENTS, _STEPS_FOR_AXES))


def _with_surroundings(piece: Piece, view: str) -> np.ndarray:
    """Return the features of a piece and of ``WINDOWS.reach`` steps to either side, without NaN."""
    rows = np.arange(piece.rows[0] - WINDOWS.reach, piece.rows[-1] + 1 + WINDOWS.reach)
    return filled(piece.track.components[view].take(rows, axis=0, mode="clip"), WINDOWS.reach)
