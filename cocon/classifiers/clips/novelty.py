"""Notices clips whose features lie far from those that a classifier has learned from.

Axes: N clips, D features.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self

import numpy as np

from cocon.classifiers.clips.fitted import ByView, LinearEnsemble
from cocon.classifiers.clips.scaling import Scaler
from cocon.registry.views import MOBILENET, by_origin, view_named

#: A z-score counts as at most this, since a feature that was nearly constant would outweigh all others.
MAX_Z_SCORE = 5.0
#: At most this share of the held-out clips lies above the limit.
_FALSE_ALARMS = 0.03
#: Without groups, held-out clips show known persons, and give too low a limit. New persons stay below this.
_LOWEST_LIMIT = 0.5
#: The limit of a model that has stored none, before an allowance for few training clips.
_USUAL_LIMIT = 0.6
#: Holding out one of fewer groups loses much of their variety, and gives too high a limit. It is then at most
#: this, before the same allowance.
_MANY_GROUPS = 6
_LIMIT_OF_FEW_GROUPS = 0.7
#: Fewer clips do not tell how much a feature varies.
_MIN_CLIPS = 8
_FOLDS = 10
_LIMIT_KEY = "novelty_limit"


def scene_views(views: Iterable[str]) -> list[str]:
    """Return the views of one camera or sensor in which another place shows best.

    These are the pretrained models, if there are any. Flow and poses change as much with the action.
    """
    views = list(views)
    return [view for view in views if view_named(view).is_pretrained] or views


@dataclass(frozen=True)
class Novelty:
    """A test for unfamiliar clips. By default it finds none.

    A clip's distance is the logarithm of its mean squared z-score, averaged over the views. It is about 0 for
    the clips that the scalers were fitted on.

    Attributes:
        scalers: the mean and the deviation of the familiar clips, by view.
        limit: the distance above which a clip is unfamiliar.
    """

    scalers: Mapping[str, Scaler] = field(default_factory=dict)
    limit: float = math.inf

    @classmethod
    def fit(cls, x: ByView, groups: Sequence[str]) -> Self:
        """Describe familiar clips, and choose the limit on held-out groups.

        Args:
            x: the features (N, D) of each view that a classifier reads.
            groups: the group of each clip. If there is only one, single clips are held out.
        """
        x = {view: _compared_columns(view, x[view]) for view in _compared_views(x)}
        if not x or len(groups) < _MIN_CLIPS:
            return cls()
        folds_N = np.unique(groups, return_inverse=True)[1] % _FOLDS
        if len(groups) - np.bincount(folds_N).max() < _MIN_CLIPS:
            folds_N = np.arange(len(groups)) % _FOLDS
        distances_N = np.empty(len(groups))
        for fold in np.unique(folds_N):
            held_out_N = folds_N == fold
            others = cls({view: Scaler.fit(x_ND[~held_out_N]) for view, x_ND in x.items()})
            distances_N[held_out_N] = others.distances({view: x_ND[held_out_N] for view, x_ND in x.items()})
        limit = max(float(np.quantile(distances_N, 1 - _FALSE_ALARMS)), _LOWEST_LIMIT)
        if len(np.unique(folds_N)) < _MANY_GROUPS:
            limit = min(limit, _LIMIT_OF_FEW_GROUPS + _expected_distance(len(groups)))
        return cls({view: Scaler.fit(x_ND) for view, x_ND in x.items()}, limit)

    @classmethod
    def of_classifier(cls, classifier: LinearEnsemble, training_clips: int) -> Self:
        """Return the test of a model that has stored none, from the scalers of its classifier."""
        if training_clips < _MIN_CLIPS:
            return cls()
        scalers = {}
        for view in _compared_views(classifier.probes):
            mean_D, scale_D, _ = classifier.probes[view].scaler
            scalers[view] = Scaler(_compared_columns(view, mean_D), _compared_columns(view, scale_D))
        return cls(scalers, _USUAL_LIMIT + _expected_distance(training_clips))

    def distances(self, x: ByView) -> np.ndarray:
        """Return the distance of each clip, (N,), given the features (N, D) of each view."""
        by_view = []
        for view, scaler in self.scalers.items():
            varies_D = scaler.scale_D > 0
            if varies_D.any():
                z_ND = scaler.standard(x[view])[:, varies_D].clip(-MAX_Z_SCORE, MAX_Z_SCORE)
                by_view.append(np.log(np.square(z_ND).mean(1) + 1e-3))
        clip_count = len(next(iter(x.values())))
        return np.mean(by_view, axis=0) if by_view else np.zeros(clip_count)

    def is_unfamiliar(self, x: ByView) -> np.ndarray:
        """Return which clips lie above the limit, bool (N,)."""
        return self.distances(x) > self.limit

    def arrays(self) -> dict[str, np.ndarray]:
        """Return named arrays, which are stored beside the classifier's."""
        arrays = {_LIMIT_KEY: np.array([self.limit])}
        for view, scaler in self.scalers.items():
            arrays[f"{view}.novelty"] = np.array([scaler.mean_D, scaler.scale_D], np.float32)
        return arrays

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self | None:
        """Restore the test from the result of :meth:`arrays`; None if the file has none."""
        if _LIMIT_KEY not in arrays:
            return None
        names = [name for name in arrays if name.endswith(".novelty")]
        scalers = {name.removesuffix(".novelty"): Scaler(*arrays[name]) for name in names}
        return cls(scalers, float(arrays[_LIMIT_KEY][0]))


def _expected_distance(clip_count: int) -> float:
    """Return the distance of a new clip, if mean and deviation come from so many normal samples."""
    return math.log((clip_count + 1) / (clip_count - 3))


def _compared_views(views: Iterable[str]) -> list[str]:
    """Return the scene views of the video itself, which no clip lacks."""
    return scene_views(by_origin(views).get("", ()))


def _compared_columns(view: str, features: np.ndarray) -> np.ndarray:
    """Return a view's features (..., D), or of MobileNet's only the first third: their means over time.

    The others are changes over time. They are small in any calm clip, which would hide a strange scene.
    """
    return features[..., : features.shape[-1] // 3] if view == MOBILENET else features
