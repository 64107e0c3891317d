"""Which views a model pays for, and the fewer ones of its fast classifier."""

from cocon.classifiers.clips.pruning import without_costly
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.weighting import Shares
from cocon.classifiers.costs import ALL_VIEWS, DELIVERED, FAST, cost_of, followed, view_sets
from cocon.classifiers.view_choice import fast_views


def choose_views(training: TrainingSet, framing: str) -> dict[str, Shares]:
    """The shares of the views in the ensemble of all, in the delivered classifier, and in a fast one.

    There is no fast classifier if all that are cheap enough lose too much.

    Args:
        training: the videos that decide; no test video.
        framing: ``clip.framing``, which may add to what trained views cost.
    """
    held_out, views, crops = training.held_out, list(training.features), followed(framing)
    delivered = without_costly(held_out, views, framing) if training.prunes else training.shares
    chosen = {ALL_VIEWS: training.shares, DELIVERED: delivered}
    sets = {some: training.shares_of(some) for some in view_sets(views, **crops)}
    sets[tuple(delivered)] = delivered
    costs = {some: cost_of(some, **crops) for some in sets}
    if fast := fast_views(costs, tuple(delivered), lambda some: held_out.accuracy(sets[some])):
        chosen[FAST] = sets[fast]
    return chosen
