"""Chooses the views of a model's default and fast clip classifiers, by their accuracy and their cost."""

from cocon.classifiers.clips.pruning import without_costly
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.weighting import Shares
from cocon.classifiers.costs import ALL_VIEWS, DELIVERED, FAST, cost_of, view_sets
from cocon.classifiers.view_choice import fast_views


def choose_views(training: TrainingSet, framing: str) -> dict[str, Shares]:
    """Return the weights of the views in the classifiers ``ALL_VIEWS``, ``DELIVERED`` and ``FAST``.

    There is no fast classifier if all that are cheap enough lose too much.

    Args:
        training: the videos on which accuracy is cross-validated. It holds no test video.
        framing: ``clip.framing``, which may add to what trained views cost.
    """
    held_out = training.held_out
    views = list(training.features)
    delivered = without_costly(held_out, views, framing) if training.prunes else training.shares
    chosen = {ALL_VIEWS: training.shares, DELIVERED: delivered}
    shares_by_subset = {subset: training.shares_of(subset) for subset in view_sets(views, framing)}
    shares_by_subset[tuple(delivered)] = delivered
    costs = {subset: cost_of(subset, framing) for subset in shares_by_subset}
    fast = fast_views(costs, tuple(delivered), lambda subset: held_out.accuracy(shares_by_subset[subset]))
    if fast:
        chosen[FAST] = shares_by_subset[fast]
    return chosen
