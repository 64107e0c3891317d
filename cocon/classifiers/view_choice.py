"""Chooses the views for ``cocon predict --fast``, in models of clips and of recordings."""

from collections.abc import Callable, Mapping
from typing import TypeVar

ViewsT = TypeVar("ViewsT")

# These two define what "fast" means, and are not tuned.
#: The fast classifier may cost this fraction of the default one.
_MAX_COST_RATIO = 0.6
#: Its score may be lower by this much.
_MAX_LOSS = 0.1


def cheap_views(costs: Mapping[ViewsT, float], delivered: ViewsT) -> list[ViewsT]:
    """Return the sets of views that are cheap enough; the arguments are those of :func:`fast_views`."""
    return [views for views, cost in costs.items() if cost <= _MAX_COST_RATIO * costs[delivered]]


def fast_views(
    costs: Mapping[ViewsT, float], delivered: ViewsT, score: Callable[[ViewsT], float]
) -> ViewsT | None:
    """Return the best set of views that is cheap enough, or None if there is none or it loses too much.

    Args:
        costs: the extraction cost of each candidate set, including ``delivered``.
        delivered: the views of the default classifier.
        score: returns the cross-validated score of a set, from 0 to 1. It is called only for the cheap sets
            and for ``delivered``.
    """
    scores = {views: score(views) for views in cheap_views(costs, delivered)}
    best = max(scores, key=scores.__getitem__, default=None)
    if best is not None and scores[best] >= score(delivered) - _MAX_LOSS:
        return best
    return None
