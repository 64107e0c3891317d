"""Removes views from an ensemble if their weight is small.

A model's classifier loses only the negligible views. Retrieval and ``cocon suggest`` also lose the weak ones.
"""

from collections.abc import Sequence

from cocon.classifiers.clips.constants import MIN_VIEW_WEIGHT
from cocon.classifiers.clips.weighting import HeldOut, Shares
from cocon.registry.views import by_origin

#: Views below this fraction of the largest weight are left out if they add nothing.
_WEAK_WEIGHT_RATIO = 0.2


def without_negligible(shares: Shares) -> Shares:
    """Drop views with a negligible part of their camera's or sensor's weight, and renormalise the weights.

    Each camera and sensor keeps some views, since it must answer alone for a video that lacks the others.
    """
    negligible = set()
    for views in by_origin(shares).values():
        modality_weight = sum(shares[view] for view in views)
        negligible |= {view for view in views if shares[view] < MIN_VIEW_WEIGHT * modality_weight}
    remaining_weight = 1 - sum(shares[view] for view in sorted(negligible))
    return {view: share / remaining_weight for view, share in shares.items() if view not in negligible}


def without_weak(held_out: HeldOut, views: Sequence[str]) -> Shares:
    """Return the weights of the views, leaving out the weak ones unless that costs accuracy."""
    all_shares = held_out.shares(views)
    min_weight = _WEAK_WEIGHT_RATIO * max(all_shares.values())
    strong_shares = held_out.shares(view for view in views if all_shares[view] >= min_weight)
    if strong_shares == all_shares:
        return all_shares
    # A weak view may be the only one that tells two classes apart.
    if held_out.accuracy(all_shares) > held_out.accuracy(strong_shares) + held_out.noise:
        return all_shares
    return strong_shares
