"""Leaves out views that are weak or costly.

Retrieval and suggestions do without weak views. A model's classifier has all but negligible ones,
except in projects of 0.5.0 and 0.6.0.
"""

from collections.abc import Sequence

from cocon.classifiers.clips.constants import LEAST_SHARE
from cocon.classifiers.clips.weighting import HeldOut, Shares
from cocon.classifiers.costs import cheapest_views, cost_of, followed
from cocon.registry.views import by_origin

#: Views below this fraction of the largest weight are left out if they add nothing.
_WEAK = 0.2
#: Cheaper views may lose this much accuracy, including one standard error of the loss.
_MARGIN = 0.02


def without_negligible(shares: Shares) -> Shares:
    """Return the weights without the views that have next to none among those of their camera or sensor.

    Each camera and sensor keeps some views, since it must answer alone for a video that lacks the others.
    """
    negligible = set()
    for views in by_origin(shares).values():
        of_origin = sum(shares[view] for view in views)
        negligible |= {view for view in views if shares[view] < LEAST_SHARE * of_origin}
    left = 1 - sum(shares[view] for view in sorted(negligible))
    return {view: share / left for view, share in shares.items() if view not in negligible}


def without_weak(held_out: HeldOut, views: Sequence[str]) -> Shares:
    """Return the weights of the views, leaving out the weak ones unless that costs accuracy."""
    all_shares = held_out.shares(views)
    strong_shares = held_out.shares(
        view for view in views if all_shares[view] >= _WEAK * max(all_shares.values())
    )
    # A weak view may be the only one that tells two classes apart.
    if strong_shares == all_shares:
        return all_shares
    if held_out.accuracy(all_shares) > held_out.accuracy(strong_shares) + held_out.noise:
        return all_shares
    return strong_shares


def without_costly(held_out: HeldOut, views: Sequence[str], framing: str) -> Shares:
    """Return the weights of the cheapest views that demonstrably do as well as all.

    Args:
        held_out: cross-validates any ensemble of the views.
        views: the candidates.
        framing: the value of ``clip.framing``, which affects what views cost.
    """
    all_shares = without_weak(held_out, views)
    crops = followed(framing)

    def accuracy_lower_bound(subset: tuple[str, ...]) -> float:
        shares = without_weak(held_out, subset)
        standard_error = held_out.error_of_difference(shares, all_shares) if len(subset) < len(views) else 0
        return held_out.accuracy(shares) - standard_error

    cheapest = without_weak(held_out, cheapest_views(views, accuracy_lower_bound, _MARGIN, **crops))
    return min(all_shares, cheapest, key=lambda shares: cost_of(shares, **crops))
