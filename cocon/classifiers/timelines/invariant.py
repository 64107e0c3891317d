"""How much to trust the views that know neither place nor direction.

Encoders keep where things are, which tells gestures apart under a camera that never moves. Where the room or
the subject's heading changes, it misleads. So these views get a classifier of their own, and groups that are
held out of the training decide on its share (stacking; Wolpert 1992).
"""

from collections.abc import Iterable, Sequence

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.intervals import holding
from cocon.classifiers.timelines.measures import SELECTED
from cocon.classifiers.timelines.ridge import Kernel, Regression, Sample
from cocon.registry.views import MOTION, SILHOUETTE, SKELETON

#: of the quick regressions that are compared; and their folds, of a training that has only one
_STEPS, _LANDMARKS, _PARTS = 1500, 160, 3


def invariant_views(views: Iterable[str]) -> list[str]:
    """Those among some views."""
    return [view for view in views if view in (MOTION, SILHOUETTE, SKELETON) or view.endswith(SELECTED)]


def invariant_share(data: Annotated, sample: Sample) -> float:
    """The share of their scores, from 0 to 1, by a sample of annotated time steps in all views."""
    if not 0 < len(invariant_views(sample.contexts)) < len(sample.contexts):
        return 0.0
    sample = sample.thinned(1 + len(sample.times_N) // _STEPS)
    stretches_K3, times_N = np.array(data.stretches), sample.times_N
    folds_N = stretches_K3[holding(stretches_K3[:, :2], times_N + 1e-6), 2]
    if not np.ptp(folds_N):
        folds_N = np.arange(len(times_N)) * _PARTS // len(times_N)
    if not np.ptp(folds_N):
        return 0.0
    all_NC, own_NC = (
        _held_out(sample, views, folds_N)
        for views in (list(sample.contexts), invariant_views(sample.contexts))
    )
    towards_NC = sample.weights_N[:, None] * (own_NC - all_NC)
    share = (towards_NC * (sample.targets_NC - all_NC)).sum() / max(
        (towards_NC * (own_NC - all_NC)).sum(), 1e-9
    )
    least, most = constants.INVARIANT
    return float(min(share, most)) if share >= least else 0.0


def _held_out(sample: Sample, views: Sequence[str], folds_N: np.ndarray) -> np.ndarray:
    """The scores of each fold by a regression on the others, (N, C)."""
    kernel, p_NC = Kernel.fit(sample, views, _LANDMARKS), np.zeros_like(sample.targets_NC)
    k_NM = kernel(sample.contexts)
    for fold in np.unique(folds_N):
        rest_N = folds_N != fold
        regression = Regression.fit(kernel, k_NM[rest_N], sample.targets_NC[rest_N], sample.weights_N[rest_N])
        p_NC[~rest_N] = regression(k_NM[~rest_N])
    return p_NC
