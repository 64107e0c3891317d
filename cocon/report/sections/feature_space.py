"""The feature space: a map of the test videos, and cosines within and between classes."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass

import numpy as np
from markupsafe import Markup

from cocon.classifiers.clips.scaling import concatenate_weighted
from cocon.errors import CoConError
from cocon.features.clips.table import Features
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import ENSEMBLE, view_named
from cocon.report.charts import element, svg
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.pictures import spaced
from cocon.system import without_second_openmp
from cocon.training.class_similarity import unit_rows

#: at most so many test videos: t-SNE of 2,000 takes about 10 s per view, pairs grow with the square
_VIDEOS = 2000


def section(inputs: Inputs, missing: Missing) -> Values:
    """Embed and compare the test videos of the first split that all views have features of."""
    tables = inputs.shown_features(inputs.evaluated, missing)
    features = {}
    untrained = {}
    if tables:
        with missing.on_failure(f"The features of {inputs.pretraining} cannot be shown"):
            ids, labels_N, names, total = _test_videos(inputs, tables.values())
            features = unit_features(inputs, tables, ids)
    if not features:
        return {}
    if inputs.pretraining != RANDOM:
        with suppress(CoConError, KeyError):  # without the baseline, or one that lacks some of these videos
            trained = [view for view in tables if view_named(view).is_encoded]
            untrained = unit_features(inputs, inputs.features(RANDOM, trained), ids)
            if len(trained) < len(tables):
                untrained.pop(ENSEMBLE, None)
    styles = dict(zip(names, colours(len(names)), strict=True))
    views: dict[str, Values] = {}
    for view, x_ND in features.items():
        cosines = {RANDOM: compare(untrained[view], labels_N)} if view in untrained else {}
        cosines[inputs.pretraining] = compare(x_ND, labels_N)
        style = f"view-{view}" if view_named(view).is_encoded else "view-all"
        views[view] = {
            "map": draw_map(embed(x_ND), labels_N, styles, f"t-SNE of {view}"),
            "histograms": draw_cosines(cosines, style, f"Cosines of {view}"),
            "separation": cosines[inputs.pretraining].separation,
            "untrained": cosines[RANDOM].separation if view in untrained else None,
        }
        if collapsed(x_ND):
            missing.append(
                f"All {len(ids)} test videos have the same features in {view}: the map is one point, and the "
                "cosines say nothing. Either the videos are copies of each other, or the encoder collapsed."
            )
    if any(view["separation"] is None for view in views.values()):
        missing.append("No two of these videos share a class, or all of them do, so there is no separation.")
    return {"views": views, "styles": styles, "shown": len(ids), "total": total}


def _test_videos(
    inputs: Inputs, tables: Collection[Features]
) -> tuple[list[str], np.ndarray, list[str], int]:
    """Return a sample of the test videos as ids, class numbers and class names, and their full count."""
    split = inputs.split()
    _, tested = split.available(set.intersection(*(set(table.rows) for table in tables)))
    kept = np.sort(np.random.default_rng(0).permutation(len(tested))[:_VIDEOS])
    ids = [tested[index] for index in kept]
    present, labels_N = np.unique([split.test[video] for video in ids], return_inverse=True)
    return ids, labels_N, [split.classes[number] for number in present], len(tested)


def unit_features(inputs: Inputs, tables: Mapping[str, Features], ids: list[str]) -> dict[str, np.ndarray]:
    """Return rows of length 1, (N, D), for each view and for the weighted ensemble of the views.

    Args:
        inputs: give the weights of the ensemble.
        tables: the features by view.
        ids: the N videos.

    Raises:
        DatasetError: when features are missing or not finite.
    """
    by_view = {
        view: unit_rows(table.select("encoder", ids).astype(np.float64)) for view, table in tables.items()
    }
    if len(by_view) > 1:
        shares = inputs.fusion_shares(by_view)
        by_view[ENSEMBLE] = concatenate_weighted(by_view, shares)
    return by_view


COLOURS = 12
"""Number of coloured classes; if there are more, the others are grey, and the coloured ones evenly spaced."""

_SAME = 1e-6  # coordinates of unit rows
_SIZE = 320.0
_MARGIN = 8.0
_PERPLEXITY = 30.0
_DIMENSIONS = 50
#: up to this many videos, sums over all pairs are no slower than their approximation
_EXACT = 60
#: up to this many videos, a map has settled after half of the usual 1,000 iterations
_SETTLES_EARLY = 300


def collapsed(x_ND: np.ndarray) -> bool:
    """Return whether all unit rows are the same, up to the rounding of float32."""
    return bool(np.ptp(x_ND, axis=0).max(initial=0.0) <= _SAME)


def embed(x_ND: np.ndarray) -> np.ndarray:
    """Return the t-SNE map of features, (N, 2) in [0, 1]; the same input gives the same map.

    As its authors do, the features are reduced to 50 principal components first. Features that are all the
    same (see :func:`collapsed`) have one place, the middle.
    """
    from sklearn.decomposition import PCA
    from sklearn.manifold import TSNE

    if collapsed(x_ND):
        return np.full((len(x_ND), 2), 0.5)
    x_ND = np.pad(x_ND, ((0, 0), (0, max(0, 2 - x_ND.shape[1]))))  # t-SNE begins with two components
    n, dimensions = x_ND.shape
    if n < 4:
        places_N2 = np.stack([np.arange(n), np.zeros(n)], axis=1).astype(np.float64)
    else:
        if min(n, dimensions) > _DIMENSIONS:
            x_ND = PCA(_DIMENSIONS, svd_solver="full").fit_transform(x_ND)
        perplexity = min(_PERPLEXITY, (n - 1) / 3)
        method = "exact" if n <= _EXACT else "barnes_hut"
        iterations = 500 if _EXACT < n <= _SETTLES_EARLY else 1000
        tsne = TSNE(2, perplexity=perplexity, init="pca", method=method, max_iter=iterations, random_state=0)
        with without_second_openmp():
            places_N2 = tsne.fit_transform(x_ND)
    low = places_N2.min(0)
    high = places_N2.max(0)
    centred_N2 = (places_N2 - (low + high) / 2) / max(float((high - low).max()), 1e-12)
    return np.asarray(np.clip(centred_N2 + 0.5, 0, 1))


def colours(classes: int) -> list[str]:
    """Return the CSS class of each class; that of the grey ones is empty."""
    coloured = spaced(range(classes), COLOURS)
    return [f"class-{coloured.index(number)}" if number in coloured else "" for number in range(classes)]


def draw_map(places_N2: np.ndarray, labels_N: np.ndarray, styles: Mapping[str, str], name: str) -> Markup:
    """Draw the map as one path of dots per class, with the grey ones below.

    Args:
        places_N2: places in [0, 1].
        labels_N: class numbers.
        styles: by the names of the classes, in the order of their numbers; see :func:`colours`.
        name: alternative text.
    """
    at_N2 = _MARGIN + (_SIZE - 2 * _MARGIN) * places_N2
    width = 7.0 if len(at_N2) <= 300 else 4.5
    clouds = []
    for number, (label, style) in sorted(enumerate(styles.items()), key=lambda entry: bool(entry[1][1])):
        dots = "".join(f"M{x:.1f} {y:.1f}h0" for x, y in at_N2[labels_N == number])
        kind = f"cloud {style or 'class-other'}"
        title = element("title", "", label)
        clouds.append(element("path", kind, title, data_class=label, stroke_width=width, d=dots))
    return svg("map", f"0 0 {_SIZE:.0f} {_SIZE:.0f}", name, clouds)


_BINS = 200  # of the counts, from -1 to 1
_DRAWN = 50
_WIDTH = 370.0
_PANEL = 92.0
_GAP = 26.0
_LEFT = 8.0
_RIGHT = 362.0


@dataclass(frozen=True)
class Cosines:
    """Shares of pairs per bin of [-1, 1], of one class and of different classes.

    ``separation`` is the probability that a pair of one class is more alike than a pair of different
    classes: 0.5 is chance, 1 is perfect separation (the area under the ROC curve). It is None if all pairs
    are of one kind.
    """

    same: np.ndarray
    other: np.ndarray
    separation: float | None


def compare(x_ND: np.ndarray, labels_N: np.ndarray) -> Cosines:
    """Count the cosines of all pairs of rows.

    Args:
        x_ND: unit rows.
        labels_N: class numbers.
    """
    from scipy.stats import rankdata

    first, second = np.triu_indices(len(x_ND), 1)
    # Rounded, so that the last bits of a matrix product put no order into pairs that are equally alike.
    cosines_P = np.clip((x_ND @ x_ND.T)[first, second], -1, 1).round(9)
    same_P = labels_N[first] == labels_N[second]
    same, other = (
        np.histogram(cosines_P[chosen], _BINS, (-1, 1))[0] / max(1, chosen.sum())
        for chosen in (same_P, ~same_P)
    )
    pairs = int(same_P.sum())
    if pairs in (0, len(same_P)):
        return Cosines(same, other, None)
    ranks = float(rankdata(cosines_P)[same_P].sum())
    separation = (ranks - pairs * (pairs + 1) / 2) / (pairs * (len(same_P) - pairs))
    return Cosines(same, other, separation)


def draw_cosines(rows: Mapping[str, Cosines], style: str, name: str) -> Markup:
    """Draw a histogram per encoder, over a common axis that ends where there are no more pairs.

    Args:
        rows: the cosines by the name of the encoder.
        style: class that sets ``--series``.
        name: alternative text.
    """
    used = np.flatnonzero(sum(cosines.same + cosines.other for cosines in rows.values()))
    low, high = (int(used[0]), int(used[-1]) + 1) if len(used) else (0, _BINS)
    merged = max(1, (high - low) // _DRAWN)
    high = min(_BINS, low + -(-(high - low) // merged) * merged)
    starts = np.arange(low, high, merged)
    parts = []
    for index, (encoder, cosines) in enumerate(rows.items()):
        top = 16 + index * (_PANEL + _GAP)
        curves = [np.add.reduceat(shares[:high], starts) for shares in (cosines.other, cosines.same)]
        most = max(float(curve.max()) for curve in curves) or 1.0
        parts.append(element("text", "row", encoder, x=_LEFT, y=round(top - 3)))
        for kind, curve in zip(("other", "same"), curves, strict=True):
            parts.append(element("path", f"pairs {kind} {style}", d=_steps(curve / most, top + _PANEL)))
        parts.append(element("line", "grid", x1=_LEFT, x2=_RIGHT, y1=top + _PANEL, y2=top + _PANEL))
    bottom = round(16 + len(rows) * (_PANEL + _GAP) - _GAP)
    for x, edge in zip(np.linspace(_LEFT, _RIGHT, 5), np.linspace(low, high, 5), strict=True):
        cosine = 2 * edge / _BINS - 1
        anchor = {_LEFT: "start", _RIGHT: "end"}.get(x, "middle")
        parts.append(element("text", "tick", f"{cosine:.2f}", x=x, y=bottom + 15, text_anchor=anchor))
    return svg("cosines", f"0 0 {_WIDTH} {bottom + 20}", name, parts)


def _steps(curve: np.ndarray, bottom: float) -> str:
    """Return the SVG path of a histogram whose values are between 0 and 1."""
    width = (_RIGHT - _LEFT) / len(curve)
    steps = "".join(f"V{bottom - (_PANEL - 4) * value:.1f}h{width:.2f}" for value in curve)
    return f"M{_LEFT} {bottom:.1f}{steps}V{bottom:.1f}z"
