"""Nearest classes in each view, their agreement, and a tree of all classes."""

from collections.abc import Sequence
from contextlib import suppress

import numpy as np
from markupsafe import Markup

from cocon.config.schema import Network
from cocon.errors import CoConError
from cocon.evaluation.accuracy_table import ordered
from cocon.evaluation.paper import AGREEING_CLASSES
from cocon.evaluation.relations import ClassRelations, relate
from cocon.registry.views import VIEWS
from cocon.report.charts import element, svg, ticks
from cocon.report.inputs import Inputs, Missing, Values

_WIDTH = 560.0
_LEAF = 17.0
_TOP = 8.0
_SHORTEST = 1e-6  # of the axis: below that, distances are rounding errors


def section(inputs: Inputs, missing: Missing) -> Values:
    """Relate the classes of the test videos by every encoder whose features there are."""
    settings = inputs.settings.recipe.evaluation.relations
    views = [view for view in inputs.views if view in inputs.evaluated]  # training views have no features
    views = views or list(inputs.evaluated)  # the model has no encoder
    features = inputs.shown_features(views, missing)
    related = {}
    if features:
        with missing.on_failure(f"The relations between classes by {inputs.pretraining} are not known"):
            related[inputs.pretraining] = relate(inputs.split(), features, settings)
    if not related:
        return {}
    for name in {path.name for path in (inputs.results / "features").glob("[!.]*")} - related.keys():
        with suppress(CoConError):
            related[name] = relate(inputs.split(), inputs.features(name, features), settings)
    shown = related[inputs.pretraining]
    shares = inputs.fusion_shares(features)
    if shown.collapsed:
        missing.append(
            f"All classes have the same features in {', '.join(shown.collapsed)}, so no class is nearer than "
            "another there, and the views agree about none."
        )
    cosines_CC = np.asarray(sum(share * shown.cosines[view] for view, share in shares.items()))
    return {
        "settings": settings,
        "shown": shown,
        "related": {name: related[name] for name in ordered("pretraining", related)},
        "published": {
            name: n for name, n in AGREEING_CLASSES.items() if name in related and _as_paper(inputs)
        },
        "rows": _rows(shown),
        "tree": draw_tree(cosines_CC, shown.classes),
    }


def _as_paper(inputs: Inputs) -> bool:
    """Return whether the paper counted in the same way: on all of UCF101, 4 of 5, with its networks."""
    settings = inputs.settings.recipe.evaluation.relations
    network = inputs.settings.recipe.network
    setting = inputs.summary.setting
    return (
        inputs.settings.kind == "ucf101"
        and not (setting and setting.other_classes)
        and (settings.neighbours, settings.shared) == (5, 4)
        and all(network.of(view) == Network(dropout=network.dropout) for view in VIEWS)
    )


def _rows(relations: ClassRelations) -> list[Values]:
    """Return a row per class: its ``nearest`` classes in each view, and those ``common`` to all views."""
    rows: list[Values] = []
    for number, name in enumerate(relations.classes):
        nearest = [
            [relations.classes[other] for other in near_CK[number]] for near_CK in relations.nearest.values()
        ]
        common = set.intersection(*map(set, nearest))
        rows.append({"name": name, "shared": relations.shared[number], "nearest": nearest, "common": common})
    return sorted(rows, key=lambda row: (-row["shared"], row["name"]))


def draw_tree(cosines_CC: np.ndarray, names: Sequence[str]) -> Markup:
    """Draw the tree with a leaf per class; a joint stands at the mean cosine of the two groups it joins.

    Args:
        cosines_CC: symmetric similarities of at least two classes.
        names: of the classes.
    """
    from scipy.cluster.hierarchy import dendrogram, linkage
    from scipy.spatial.distance import squareform

    distance_CC = np.maximum(1 - (cosines_CC + cosines_CC.T) / 2, 0)
    np.fill_diagonal(distance_CC, 0)
    joints = linkage(squareform(distance_CC, checks=False), "average", optimal_ordering=len(names) <= 200)
    tree = dendrogram(joints, no_plot=True)
    leaves = [names[int(leaf)] for leaf in tree["leaves"]]
    right = _WIDTH - 10 - 7.0 * max(len(name) for name in names)
    marks = ticks(0.0, max(float(joints[:, 2].max()), _SHORTEST))
    scale = (right - 10) / marks[-1]
    bottom = _TOP + _LEAF * len(leaves)
    parts = []
    for mark in marks:
        at = right - mark * scale
        cosine = f"{round(1 - mark, 6):g}"
        parts.append(element("line", "grid", x1=at, x2=at, y1=_TOP, y2=bottom))
        parts.append(element("text", "tick", cosine, x=at, y=bottom + 15, text_anchor="middle"))
    # SciPy puts the leaves at 5, 15, 25, ... and gives each joint as four corners.
    for places, distances in zip(tree["icoord"], tree["dcoord"], strict=True):
        y = [_TOP + _LEAF * place / 10 for place in places]
        x = [right - distance * scale for distance in distances]
        path = f"M{x[0]:.1f} {y[0]:.1f}H{x[1]:.1f}V{y[2]:.1f}H{x[3]:.1f}"
        parts.append(element("path", "branch", element("title", "", f"{1 - distances[1]:.3f}"), d=path))
    for index, name in enumerate(leaves):
        parts.append(element("text", "axis", name, x=right + 8, y=_TOP + _LEAF * (index + 0.5) + 4))
    return svg("tree", f"0 0 {_WIDTH} {bottom + 22:.0f}", "Tree of classes by their mean cosine", parts)
