"""Leaves out views that are weak or costly.

Retrieval and suggestions do without weak views. A model's classifier has all views, except in projects
of 0.5.0 and 0.6.0.
"""

from collections.abc import Sequence

from cocon.classifiers.clips.weighting import HeldOut, Shares
from cocon.classifiers.costs import cheapest_views, cost_of, followed

#: views below this fraction of the largest weight are left out if they add nothing
_WEAK = 0.2
#: accuracy that cheaper views may lose, with one standard error of that loss added
_MARGIN = 0.02


def without_weak(held_out: HeldOut, views: Sequence[str]) -> Shares:
    """The shares of those views that are worth having."""
    every = held_out.shares(views)
    strong = held_out.shares(view for view in views if every[view] >= _WEAK * max(every.values()))
    # A weak view may be the only one that tells two classes apart.
    needed = strong == every or held_out.accuracy(every) > held_out.accuracy(strong) + held_out.noise
    return every if needed else strong


def without_costly(held_out: HeldOut, views: Sequence[str], framing: str) -> Shares:
    """The shares of the cheapest views that are shown to do as well as all, with this ``clip.framing``."""
    every, crops = without_weak(held_out, views), followed(framing)

    def assured(some: tuple[str, ...]) -> float:
        shares = without_weak(held_out, some)
        doubt = held_out.error_of_difference(shares, every) if len(some) < len(views) else 0
        return held_out.accuracy(shares) - doubt

    cheapest = without_weak(held_out, cheapest_views(views, assured, _MARGIN, **crops))
    return min(every, cheapest, key=lambda shares: cost_of(shares, **crops))
