"""The weights of the views in an ensemble, from their cross-validated accuracy on training videos."""

from collections.abc import Iterable, Mapping

import numpy as np

from cocon.classifiers.clips.constants import (
    EVENING_OUT,
    EVENING_OUT_OF_FEW,
    OF_ACTIONS,
    OF_PLACES,
    SAME_PLACE,
    WEIGHT_POWER,
)
from cocon.classifiers.clips.ridge import held_out_scores
from cocon.registry.views import PHOTOGRAPH, SKELETON, view_named

Shares = dict[str, float]

#: views that were made to describe what is done
_ACTION_VIEWS = (SKELETON, "xclip")
#: videos that the weights are measured on, at most
_VIDEOS = 2000


def unlabelled_weights(views: Iterable[str]) -> Shares:
    """The shares of views before there are labels: larger for those of actions, smaller for places."""
    return _shares({view: OF_ACTIONS if view in _ACTION_VIEWS else _prior_weight(view) for view in views})


def _prior_weight(view: str) -> float:
    """Less for rgb and for published encoders of single images."""
    entry = view_named(view)
    shows_place = entry.content == "photograph" or (entry.is_pretrained and view not in _ACTION_VIEWS)
    return OF_PLACES if shows_place else 1.0


class HeldOut:
    """Cross-validates ridge regression on any of the views, leaving out one place at a time.

    Args:
        z: by view the standardised features of N videos, rows of length 1.
        labels_N: class numbers, of two classes or more.
        groups_N: group numbers, see :func:`usable_groups`.
        few: whether most videos have no label. The shares are then more even, and smaller for views of the
            place.

    Attributes:
        noise: the difference in accuracy that this number of videos cannot show.
    """

    def __init__(
        self, z: Mapping[str, np.ndarray], labels_N: np.ndarray, groups_N: np.ndarray, few: bool = False
    ) -> None:
        self.few = few
        rows = np.sort(np.random.RandomState(0).permutation(len(labels_N))[:_VIDEOS])
        z = {view: z_ND[rows] for view, z_ND in z.items()}
        self._labels_N = np.unique(labels_N[rows], return_inverse=True)[1]
        self._places_N = joined_by_place(z, self._labels_N, groups_N[rows])
        self._sizes_C = np.bincount(self._labels_N)
        self._kernels = {view: z_ND.astype(float) @ z_ND.T for view, z_ND in z.items()}
        self.noise = EVENING_OUT / np.sqrt(len(rows)) * (EVENING_OUT_OF_FEW if few else 1)
        self._hits: dict[tuple[tuple[str, float], ...], np.ndarray] = {}

    def hits(self, shares: Mapping[str, float]) -> np.ndarray:
        """Whether the ensemble with these shares is right about each video, bool."""
        if (key := tuple(shares.items())) not in self._hits:
            kernel_NN = np.asarray(sum(share * self._kernels[view] for view, share in shares.items()))
            scores_NC = held_out_scores(kernel_NN, self._labels_N, len(self._sizes_C), self._places_N)
            # Centred scores and the mean per class: a view gains nothing by predicting the largest class.
            self._hits[key] = (scores_NC - scores_NC.mean(0)).argmax(1) == self._labels_N
        return self._hits[key]

    def accuracy(self, shares: Mapping[str, float]) -> float:
        """Its mean accuracy per class."""
        return float(np.mean(np.bincount(self._labels_N, self.hits(shares)) / self._sizes_C))

    def error_of_difference(self, shares: Mapping[str, float], others: Mapping[str, float]) -> float:
        """The standard error of the difference of two such accuracies.

        One more video counts as one on which they differ: that a few videos show no difference proves little.
        """
        parts_N = 1 / (len(self._sizes_C) * self._sizes_C[self._labels_N])
        differs_N = self.hits(shares) != self.hits(others)
        return float(np.sqrt((parts_N[differs_N] ** 2).sum() + (parts_N**2).mean()))

    def shares(self, views: Iterable[str]) -> Shares:
        """The share of each of these views; the shares add up to 1."""
        chance = 1 / len(self._sizes_C)
        weights = {
            view: (max(self.accuracy({view: 1.0}) - chance, 0) + self.noise) ** WEIGHT_POWER for view in views
        }
        if self.few:
            return _shares({view: weight * _prior_weight(view) for view, weight in weights.items()})
        return _shares(weights)


def _shares(weights: Mapping[str, float]) -> Shares:
    return {view: float(weight / sum(weights.values())) for view, weight in weights.items()}


def usable_groups(labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """The same group numbers; a group per video if holding out a group mostly holds out its whole class."""
    classes_P = np.unique(np.c_[labels_N, groups_N], axis=0)[:, 0]
    alone_N = np.bincount(classes_P)[labels_N] == 1
    return np.arange(len(labels_N)) if alone_N.mean() > 0.5 else groups_N


def joined_by_place(z: Mapping[str, np.ndarray], labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """Group numbers (N,) in which groups that look alike are one, up to half of the videos of any class.

    Else a view that only recognises the place would seem to know the class. Appearance is what rgb and
    pretrained models see; without them the groups stay as they are.
    """
    from scipy.cluster.hierarchy import linkage  # not at the top: a model that predicts needs no scipy

    looks = [z_ND for view, z_ND in z.items() if view == PHOTOGRAPH or view_named(view).is_pretrained]
    if not looks:
        return groups_N
    cosines_NN = sum(z_ND @ z_ND.T for z_ND in looks) / len(looks)
    distances = (1 - np.asarray(cosines_NN, float)[np.triu_indices(len(labels_N), 1)]).clip(0)
    places_N, sizes_C = groups_N.copy(), np.bincount(labels_N)
    member = list(range(len(labels_N)))  # a video of each cluster, by the numbers that linkage gives them
    for first, second, distance, _ in linkage(distances, "average"):
        if distance > 1 - SAME_PLACE:
            break
        member.append(member[int(first)])
        place, other = places_N[member[int(first)]], places_N[member[int(second)]]
        both_N = (places_N == place) | (places_N == other)
        if (2 * np.bincount(labels_N[both_N], minlength=len(sizes_C)) <= sizes_C).all():
            places_N[both_N] = place
    return places_N
