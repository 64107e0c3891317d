"""The weights of the views in an ensemble, from how well each tells the training videos' classes apart."""

from collections.abc import Iterable, Mapping

import numpy as np

from cocon.classifiers.clips.balance import balanced_sample, has_other_groups
from cocon.classifiers.clips.constants import (
    ACCURACY_SMOOTHING,
    ACTION_VIEW_WEIGHT,
    MIN_COSINE_STD,
    SAME_SCENE_COSINE,
    SCENE_VIEW_WEIGHT,
    SEPARATION_POWER,
    WEIGHT_POWER,
)
from cocon.classifiers.clips.ridge import held_out_scores
from cocon.features.clips.rows import Rows
from cocon.registry.views import PHOTOGRAPH, SKELETON, view_named

Shares = dict[str, float]
"""The weight of each view in an ensemble. The weights add up to 1."""

#: Views that were designed to describe actions.
_ACTION_VIEWS = (SKELETON, "xclip", "vjepa2")
#: The weights are measured on at most this many videos.
MAX_VIDEOS = 2000


def unlabelled_weights(views: Iterable[str]) -> Shares:
    """Return the weights to use without labels, which favour views of actions over views of scenes."""
    weights = {view: ACTION_VIEW_WEIGHT if view in _ACTION_VIEWS else _prior_weight(view) for view in views}
    return _normalised(weights)


def _prior_weight(view: str) -> float:
    """Return a lower weight for views that mostly show the scene: rgb and pretrained image models."""
    entry = view_named(view)
    shows_scene = entry.content == "photograph" or (entry.is_pretrained and view not in _ACTION_VIEWS)
    return SCENE_VIEW_WEIGHT if shows_scene else 1.0


class HeldOut:
    """Cross-validates ridge regression on any of the views, leaving out one place at a time.

    Args:
        z: each view's standardised features of N videos, as rows of length 1. Further rows are ignored.
        labels_N: the class indices, of at least two classes.
        groups_N: the group indices, see :func:`usable_groups`.
        spreads: each view's :func:`spread_of`, if most videos have no label. A few labels make accuracies
            too noisy, so the weights then follow from the cosines of the labelled videos.
        balanced: whether a sample of many videos keeps all those of rare classes.

    Attributes:
        noise: the difference in accuracy that this number of videos cannot show.
    """

    def __init__(
        self,
        z: Mapping[str, Rows],
        labels_N: np.ndarray,
        groups_N: np.ndarray,
        spreads: Mapping[str, float] | None = None,
        *,
        balanced: bool = False,
    ) -> None:
        self._spreads = spreads
        if balanced:
            rows = balanced_sample(labels_N, MAX_VIDEOS)
        else:
            rows = np.sort(np.random.RandomState(0).permutation(len(labels_N))[:MAX_VIDEOS])
        sampled = {view: z_ND[rows] for view, z_ND in z.items()}
        self._labels_N = np.unique(labels_N[rows], return_inverse=True)[1]
        self._places_N = joined_by_place(sampled, self._labels_N, groups_N[rows])
        self._sizes_C = np.bincount(self._labels_N)
        self._kernels = {view: _kernel_of(z_ND) for view, z_ND in sampled.items()}
        self.noise = ACCURACY_SMOOTHING / np.sqrt(len(rows))
        self._hits: dict[tuple[tuple[str, float], ...], np.ndarray] = {}

    def hits(self, shares: Mapping[str, float]) -> np.ndarray:
        """Return whether the ensemble with these weights classifies each held-out video correctly."""
        key = tuple(shares.items())
        if key not in self._hits:
            kernel_NN = np.asarray(sum(share * self._kernels[view] for view, share in shares.items()))
            scores_NC = held_out_scores(kernel_NN, self._labels_N, len(self._sizes_C), self._places_N)
            # Centred scores and the mean per class: a view gains nothing by predicting the largest class.
            self._hits[key] = (scores_NC - scores_NC.mean(0)).argmax(1) == self._labels_N
        return self._hits[key]

    def accuracy(self, shares: Mapping[str, float]) -> float:
        """Return the mean per-class accuracy of the ensemble with these weights."""
        return float(np.mean(np.bincount(self._labels_N, self.hits(shares)) / self._sizes_C))

    def shares(self, views: Iterable[str]) -> Shares:
        """Weight these views by how far each one's accuracy lies above chance, unless labels are few."""
        if self._spreads:
            return _normalised({view: self._weight_by_cosines(view, self._spreads[view]) for view in views})
        chance = 1 / len(self._sizes_C)
        weights = {}
        for view in views:
            above_chance = max(self.accuracy({view: 1.0}) - chance, 0)
            weights[view] = (above_chance + self.noise) ** WEIGHT_POWER
        return _normalised(weights)

    def _weight_by_cosines(self, view: str, spread: float) -> float:
        """Weight a view by how much nearer it puts videos of one class, from different places, than others.

        A view of the scene has a few tight clusters, and so large cosines, which would drown those of the
        other views even with a small weight. Dividing by their spread gives all views the same voice first.
        """
        cosines_NN = self._kernels[view]
        is_same_class_NN = self._labels_N[:, None] == self._labels_N
        is_partner_NN = is_same_class_NN & (self._places_N[:, None] != self._places_N)
        has_partner_N = is_partner_NN.any(1)
        separation = 1.0  # one label per class tells nothing about the views
        if has_partner_N.any() and not is_same_class_NN.all():
            within = cosines_NN[has_partner_N].mean(1, where=is_partner_NN[has_partner_N]).mean()
            between = cosines_NN[~is_same_class_NN].mean()
            standard_error = (2 / has_partner_N.sum()) ** 0.5
            separation = max(within - between, 0) / spread + standard_error
        return separation**SEPARATION_POWER / spread * _prior_weight(view)


def _kernel_of(z_ND: np.ndarray) -> np.ndarray:
    """Return the dot products of the rows in double precision, (N, N)."""
    z_ND = z_ND.astype(float)  # NumPy computes only half of the product of one array with itself
    return np.asarray(z_ND @ z_ND.T)


def spread_of(z_ND: np.ndarray) -> float:
    """Return the standard deviation of the cosines between a view's rows, which have length 1 or 0."""
    z_ND = z_ND[z_ND.any(1)][:MAX_VIDEOS]
    if len(z_ND) < 3:  # a view that shows nothing gets the least weight
        return 1.0
    cosines_NN = z_ND @ z_ND.T
    return max(float(cosines_NN[np.triu_indices(len(z_ND), 1)].std()), MIN_COSINE_STD)


def _normalised(weights: Mapping[str, float]) -> Shares:
    return {view: float(weight / sum(weights.values())) for view, weight in weights.items()}


def usable_groups(labels_N: np.ndarray, groups_N: np.ndarray, *, balanced: bool = False) -> np.ndarray:
    """Return the groups to cross-validate by, (N,).

    Holding out the only group of a class would remove the class, so each of its videos becomes its own group.
    Unless classes are ``balanced``, that is done for all videos or for none, as most of them need it.
    """
    class_has_one_group_N = ~has_other_groups(labels_N, groups_N)
    if balanced:
        return np.where(class_has_one_group_N, groups_N.max() + 1 + np.arange(len(labels_N)), groups_N)
    if class_has_one_group_N.mean() > 0.5:
        return np.arange(len(labels_N))
    return groups_N


def joined_by_place(z: Mapping[str, np.ndarray], labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """Merge groups that look alike, and return the new group indices, (N,).

    Without this, a view that only recognises the place would seem to know the class. A merged group holds at
    most half of the videos of any class.

    Args:
        z: each view's features, as rows of length 1. Only rgb and pretrained models count as appearance;
            without them the groups stay as they are.
        labels_N: the class indices.
        groups_N: the group indices.
    """
    from scipy.cluster.hierarchy import linkage  # not at the top: a model that predicts needs no scipy

    appearances = [z_ND for view, z_ND in z.items() if view == PHOTOGRAPH or view_named(view).is_pretrained]
    if not appearances:
        return groups_N
    cosines_NN = sum(z_ND @ z_ND.T for z_ND in appearances) / len(appearances)
    distances = (1 - np.asarray(cosines_NN, float)[np.triu_indices(len(labels_N), 1)]).clip(0)
    places_N = groups_N.copy()
    sizes_C = np.bincount(labels_N)
    member = list(range(len(labels_N)))  # a video of each cluster, by the numbers that linkage gives them
    for first, second, distance, _ in linkage(distances, "average"):
        if distance > 1 - SAME_SCENE_COSINE:
            break
        member.append(member[int(first)])
        place = places_N[member[int(first)]]
        other = places_N[member[int(second)]]
        both_N = (places_N == place) | (places_N == other)
        if (2 * np.bincount(labels_N[both_N], minlength=len(sizes_C)) <= sizes_C).all():
            places_N[both_N] = place
    return places_N
