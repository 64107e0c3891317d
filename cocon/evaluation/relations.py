"""Similarity between classes and within them, the claimed gain of cooperating views (Rai et al. 2021).

Between classes, :func:`relate`: the paper (section 4.4) counts the classes whose nearest classes are the same
in every view. 41 of UCF101's 101 classes share at least 4 of their 5 nearest ones with CoCon, 10 with L_cpc
alone.

Within a class, :func:`likeness`: a contrastive loss pushes all other videos of a batch away, those of the
same class as well: these are its false negatives. An encoder that keeps them together has a higher cosine
between videos of one class than between others, and finds videos of the same class among the nearest ones.
"""

import logging
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from math import comb

import numpy as np

from cocon.config.schema import Relations
from cocon.datasets.labelled_split import Split
from cocon.errors import DatasetError
from cocon.features.clips.rows import Rows, blocks_of
from cocon.features.clips.table import Features
from cocon.training.class_similarity import NEAREST, Pairs, mean_products, nearest_share, unit_rows

log = logging.getLogger(__name__)
_SAME = 1e-9
"""Cosines closer to 1 count as equal to 1: the precision of float32 features."""
_FEWEST_CLASSES = 4
"""Three classes have three pairs, whose correlation says nothing."""


@dataclass(frozen=True)
class ClassRelations:
    """Class similarities in each view, and their agreement.

    Attributes:
        classes: names of the C classes.
        cosines: by view, cosine similarity of the classes' mean features, (C, C).
        nearest: by view, each class's k nearest other classes, best first, (C, k).
        shared: how many of its nearest classes each class has in common in all views, (C,).
        agreeing: number of classes for which that is at least the required number.
        collapsed: views in which all classes have the same mean: no class is nearer than another, so none has
            nearest classes in common with other views.
        chance: expectation of ``agreeing`` if every view ordered the classes at random.
    """

    classes: tuple[str, ...]
    cosines: Mapping[str, np.ndarray]
    nearest: Mapping[str, np.ndarray]
    shared: np.ndarray
    agreeing: int
    chance: float
    collapsed: tuple[str, ...] = ()

    def document(self) -> dict[str, object]:
        """Return the results for JSON, with class names in place of indices."""
        names_C = np.array(self.classes)
        return {
            "classes": list(self.classes),
            "nearest": {view: names_C[nearest_CK].tolist() for view, nearest_CK in self.nearest.items()},
            "cosines": {view: np.round(cosines, 4).tolist() for view, cosines in self.cosines.items()},
            "shared": self.shared.tolist(),
            "agreeing": self.agreeing,
            "chance": self.chance,
        }


def relate(split: Split, features: Mapping[str, Features], settings: Relations) -> ClassRelations:
    """Compare the classes of the test videos that all views have.

    A class is the unit mean of its videos' unit features. Ties between classes are broken by number.

    Args:
        split: labels of the test videos.
        features: features by view; ``encoder`` is used.
        settings: how many neighbours, and how many of them must be shared.

    Raises:
        DatasetError: if there are too few classes for so many neighbours.
    """
    common = set.intersection(*(set(view.rows) for view in features.values()))
    ids = [video for video in split.test if video in common]
    labels_N = np.array([split.test[video] for video in ids], dtype=np.int64)
    present = np.unique(labels_N)
    if len(present) <= settings.neighbours:
        raise DatasetError(
            f"{len(present)} classes have test videos in all views, too few to compare the "
            f"{settings.neighbours} nearest classes of each",
            "lower evaluation.relations.neighbours",
        )
    cosines = {}
    nearest = {}
    for view, table in features.items():
        cosines[view] = _class_cosines(table.lazy_vectors(ids, ["encoder"]), labels_N)
        others_CC = np.where(np.eye(len(present), dtype=bool), -np.inf, cosines[view])
        nearest[view] = np.argsort(-others_CC, axis=1, kind="stable")[:, : settings.neighbours]
    collapsed = tuple(view for view, cosines_CC in cosines.items() if cosines_CC.min() > 1 - _SAME)
    shared_C = np.array(
        [len(set.intersection(*map(set, rows))) for rows in zip(*nearest.values(), strict=True)]
    )
    if collapsed:
        log.warning("all classes have the same features in %s: nothing is nearest", ", ".join(collapsed))
        shared_C = np.zeros_like(shared_C)
    chance_per_class = chance_of_sharing(
        len(present) - 1, len(features), settings.neighbours, settings.shared
    )
    return ClassRelations(
        classes=tuple(split.classes[number] for number in present),
        cosines=cosines,
        nearest=nearest,
        shared=shared_C,
        agreeing=int((shared_C >= settings.shared).sum()),
        chance=len(present) * chance_per_class,
        collapsed=collapsed,
    )


def _class_cosines(x_ND: Rows, labels_N: np.ndarray) -> np.ndarray:
    """Return the cosines (C, C) between the classes that occur, in the order of their labels."""
    classes_C, numbers_N = np.unique(labels_N, return_inverse=True)
    sums_CD = np.zeros((len(classes_C), x_ND.shape[1]))
    for block in blocks_of(len(x_ND)):
        for number, unit_D in zip(numbers_N[block], unit_rows(x_ND[block].astype(np.float64)), strict=True):
            sums_CD[number] += unit_D
    means_CD = unit_rows(sums_CD / np.bincount(numbers_N)[:, None])
    cosines_CC: np.ndarray = means_CD @ means_CD.T
    return cosines_CC


def agreement_on_classes(tables: Iterable[Features], labels: Mapping[str, str]) -> float | None:
    """Return the correlation of two views' cosines between classes, averaged over the pairs of views.

    It is 0 for views that have nothing in common. Unlike the paper's count in :func:`relate`, it also shows
    an agreement that is slight.

    Args:
        tables: the features of each view.
        labels: the class of each video to compare. Only those that all views have count.

    Returns:
        None for a single view, for fewer than four classes, and if a view makes all classes equal.
    """
    tables = list(tables)
    ids = [video for video in labels if all(video in table.rows for table in tables)]
    labels_N = np.array([labels[video] for video in ids])
    classes = len(set(labels_N))
    if len(tables) < 2 or classes < _FEWEST_CLASSES:
        return None
    pairs_of_classes = np.triu_indices(classes, 1)
    cosines = []
    for table in tables:
        x_ND = table.lazy_vectors(ids, ["encoder"])
        cosines.append(_class_cosines(x_ND, labels_N)[pairs_of_classes])
    if min(map(np.ptp, cosines)) < _SAME:
        return None
    pairs_of_views = np.triu_indices(len(tables), 1)
    return float(np.corrcoef(cosines)[pairs_of_views].mean())


def chance_of_sharing(others: int, views: int, k: int, least: int) -> float:
    """Return the probability that views agree on a class's nearest classes by chance.

    Args:
        others: the number of other classes.
        views: the number of views, each of which picks its nearest classes at random.
        k: how many each view picks.
        least: how many all views must have in common.
    """
    sizes = np.zeros(k + 1)  # distribution of the size of the intersection so far
    sizes[k] = 1.0
    for _ in range(views - 1):
        following = np.zeros(k + 1)
        for size, probability in enumerate(sizes):
            for kept in range(size + 1):
                ways = comb(size, kept) * comb(others - size, k - kept)
                following[kept] += probability * ways / comb(others, k)
        sizes = following
    return float(sizes[least:].sum())


@dataclass(frozen=True)
class Likeness:
    """Similarity of the test videos of one class in a view; figures without a pair of videos are None.

    Attributes:
        same: mean cosine of pairs of videos of one class.
        other: mean cosine of pairs of videos of different classes.
        share: mean share of videos of the same class among the 5 nearest ones.
        chance: what ``share`` would be if the nearest ones were drawn at random.
        n: test videos that have another one of their class.
    """

    same: float | None
    other: float | None
    share: float | None
    chance: float | None
    n: int


def likeness(features: Features, split: Split, groups: Mapping[str, str]) -> Likeness:
    """Compare every test video with those of other groups.

    Clips of a group (a film, a person) are not independent: UCF101's are cut from one video. If all test
    videos are one group, as in a fold, every video is its own group.

    Args:
        features: the features of one view; ``encoder`` is used.
        split: labels of the test videos.
        groups: group of each video; a video without one is its own group.

    Raises:
        DatasetError: no test video has features, or one is not finite.
    """
    ids = [video for video in split.test if video in features.rows]
    if not ids:
        raise DatasetError(
            f"split {split.name}: none of the {len(split.test)} test videos has features",
            "look at the status of the videos in the shards: all of these were skipped",
        )
    x_ND = unit_rows(features.select("encoder", ids).astype(np.float64))
    pairs = Pairs.of([split.test[video] for video in ids], [groups.get(video) or video for video in ids])
    same, other = mean_products(x_ND, x_ND, pairs)
    return Likeness(same, other, *nearest_share(x_ND, pairs, NEAREST))
