"""Chooses the views of a model's fast clip classifier, by their accuracy and their cost."""

from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.weighting import Shares
from cocon.classifiers.costs import cost_of, view_sets
from cocon.classifiers.view_choice import fast_views


def fast_shares(training: TrainingSet, framing: str) -> Shares | None:
    """Return the weights of the views in the fast classifier; None if all that are cheap enough lose much.

    Args:
        training: the videos on which accuracy is cross-validated. It holds no test video.
        framing: ``clip.framing``, which may add to what trained views cost.
    """
    shares = {subset: training.shares_of(subset) for subset in view_sets(list(training.features), framing)}
    delivered = tuple(training.shares)
    shares[delivered] = training.shares
    costs = {subset: cost_of(subset, framing) for subset in shares}
    fast = fast_views(costs, delivered, lambda subset: training.held_out.accuracy(shares[subset]))
    return shares[fast] if fast else None
