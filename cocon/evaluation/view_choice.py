"""Which views a model pays for: the cheapest that do as well as all, and fewer for a fast classifier."""

from collections.abc import Mapping

from cocon.classifiers.costs import cheapest_views, cost_of, followed, view_sets
from cocon.datasets.labelled_split import Split
from cocon.evaluation.fusion import TrainingSet
from cocon.evaluation.metrics import ALL_VIEWS, DELIVERED, FAST, Task, Tradeoff
from cocon.evaluation.scores import ClassScores

#: accuracy that cheaper views may lose on held-out groups, with one standard error of that loss added
_MARGIN = 0.02
#: of the fast classifier: its share of the delivered one's cost and the accuracy that it may lose, at most
_FAST_COST, _FAST_LOSS = 0.6, 0.1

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
        every if held_out.keep_views else held_out.shares(cheapest_views(views, assured, _MARGIN, **crops))
    )
    delivered = min(every, cheapest, key=lambda shares: cost_of(shares, **crops))
    chosen = {ALL_VIEWS: every, DELIVERED: delivered}
    budget = _FAST_COST * cost_of(delivered, **crops)
    cheap = [some for some in view_sets(views, **crops) if cost_of(some, **crops) <= budget]
    fast = max(map(held_out.shares, cheap), key=held_out.accuracy, default=None)
    if fast and held_out.accuracy(fast) >= held_out.accuracy(delivered) - _FAST_LOSS:
        chosen[FAST] = fast
    return chosen


def fuse_cheapest(
    task: Task, split: Split, training: TrainingSet, framing: str
) -> tuple[ClassScores, Shares, Mapping[str, Tradeoff]]:
    """The scores of the test videos by the delivered views, their shares, and accuracy against cost.

    Raises:
        DatasetError: No test video is in all views, or features are not finite.
    """
    chosen = choose_views(training, framing)
    scores = {name: training.tested(task, split, shares) for name, shares in chosen.items()}
    tradeoffs = {
        name: Tradeoff(tuple(shares), cost_of(shares, **followed(framing)), float(scores[name].hits().mean()))
        for name, shares in chosen.items()
    }
    return scores[DELIVERED], chosen[DELIVERED], tradeoffs
