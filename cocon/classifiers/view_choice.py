"""The views of the classifier of ``cocon predict --fast``; for clips and for recordings."""

from collections.abc import Callable, Mapping
from typing import TypeVar

ViewsT = TypeVar("ViewsT")

#: its share of the delivered classifier's cost, and the score that it may lose, at most. They say what
#: "fast" means, and are not tuned.
_COST, _LOSS = 0.6, 0.1


def fast_views(
    costs: Mapping[ViewsT, float], delivered: ViewsT, score: Callable[[ViewsT], float]
) -> ViewsT | None:
    """The best of the sets of views that are cheap enough; None if there is none, or it loses too much.

    Args:
        costs: of each set and of ``delivered``, see :func:`cocon.classifiers.costs.cost_of`.
        delivered: the views of the ordinary classifier.
        score: of a set on held-out groups, from 0 to 1. It is asked only about cheap ones and ``delivered``.
    """
    scores = {views: score(views) for views, cost in costs.items() if cost <= _COST * costs[delivered]}
    best = max(scores, key=scores.__getitem__, default=None)
    return best if best is not None and scores[best] >= score(delivered) - _LOSS else None
