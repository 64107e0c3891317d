"""Which views a model pays for: the cheapest that do as well as all, and fewer for a fast classifier."""

from cocon.classifiers.clips.constants import CHEAPER_MARGIN
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.costs import ALL_VIEWS, DELIVERED, FAST, cheapest_views, cost_of, followed, view_sets
from cocon.classifiers.view_choice import fast_views

Shares = dict[str, float]


def choose_views(training: TrainingSet, framing: str) -> dict[str, Shares]:
    """The shares of the views in the ensemble of all, in the delivered classifier, and in a fast one.

    With ``evaluation.keep_views`` all views are delivered. Else cheaper views have to show that they lose
    little, which few labels cannot; nor can suggested ones, which are no random sample.
    There is no fast classifier if all that are cheap enough lose too much.

    Args:
        training: the videos that decide; no test video.
        framing: ``clip.framing``, which may add to what trained views cost.
    """
    held_out, views, every = training.held_out, list(training.features), training.shares
    crops = followed(framing)

    def assured(some: tuple[str, ...]) -> float:
        shares = held_out.shares(some)
        doubt = held_out.error_of_difference(shares, every) if len(some) < len(views) else 0
        return held_out.accuracy(shares) - doubt

    cheapest = (
        every
        if held_out.keep_views
        else held_out.shares(cheapest_views(views, assured, CHEAPER_MARGIN, **crops))
    )
    delivered = min(every, cheapest, key=lambda shares: cost_of(shares, **crops))
    chosen = {ALL_VIEWS: every, DELIVERED: delivered}
    sets = {some: held_out.shares(some) for some in view_sets(views, **crops)} | {tuple(delivered): delivered}
    costs = {some: cost_of(some, **crops) for some in sets}
    if fast := fast_views(costs, tuple(delivered), lambda some: held_out.accuracy(sets[some])):
        chosen[FAST] = sets[fast]
    return chosen
