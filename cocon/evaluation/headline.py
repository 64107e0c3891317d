"""The result of a run, the figures to compare it with, and the warnings that belong beside it."""

from collections.abc import Iterator, Sequence
from statistics import mean

from cocon.classifiers.costs import ALL_VIEWS, DELIVERED
from cocon.evaluation.accuracy_table import AccuracyTable, heading, is_ours, is_published, position
from cocon.evaluation.metrics import Result
from cocon.registry.pretrainings import RANDOM, main_of
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_LOCAL,
    ENSEMBLE_PUBLISHED,
    SKELETON,
)

_NOTICEABLE = 0.01  # the accuracy that clips of one scene must add to be worth a warning


class Headline:
    """The accuracy of all views in the first protocol.

    Args:
        results: at least one row.
        pretraining: whose accuracy; by default, or if it has none, that of the one which is delivered.

    Attributes:
        title: what was measured.
        accuracy: the result.
        parts: the accuracies of its views by origin, if they are not all our encoders.
        baselines: the accuracies of untrained encoders, if they were evaluated, and of a guess.
    """

    def __init__(self, results: Sequence[Result], pretraining: str = "") -> None:
        protocol = min(results, key=position).task.protocol
        self.table = table = AccuracyTable([row for row in results if row.task.protocol == protocol])
        name = pretraining if pretraining in table.pretrainings else main_of(table.pretrainings)
        cells = {view: row[name] for view, row in table.cells.items() if name in row}
        # An ensemble follows the views that it joins, so the last of some views stands for them all.
        *_, view = cells
        self.accuracy = cells[view]
        costs = self.accuracy.tradeoffs
        fewer = costs and costs[DELIVERED].views != costs[ALL_VIEWS].views
        joined = "the model's views" if fewer else "all views" if view == ENSEMBLE else view
        self.title = f"{heading(protocol)}, {joined}, pretraining {name}"
        ours = [one for one in cells if is_ours(one) or "" in table.groups]
        origins = {
            f"CoCon's {'untrained ' * (name == RANDOM)}encoders alone": ours,
            "keypoint statistics alone": [SKELETON],
            "without pretrained models": [ENSEMBLE_LOCAL],
            "pretrained models alone": [
                one for one in cells if is_published(one) or one == ENSEMBLE_PUBLISHED
            ],
        }
        self.parts = {
            origin: cells[views[-1]].value
            for origin, views in origins.items()
            if views and views[-1] in cells and views[-1] != view
        }
        untrained = table.cells[ours[-1]].get(RANDOM) if ours and name != RANDOM else None
        self.baselines = {"untrained encoders": untrained.value} if untrained else {}
        self.baselines[table.baseline] = self.accuracy.chance

    def warnings(self) -> Iterator[str]:
        """Sentences on why the result may say less than it seems to."""
        result, rows = self.accuracy, self.accuracy.rows
        copies, no_copies = _without([(row.top1, row.copies, row.top1_without_copies) for row in rows])
        scenes, no_scenes = _without(
            [(row.top1, row.same_scene, row.top1_without_same_scene) for row in rows]
        )
        if copies:
            what = "is a copy of a training video" if copies == 1 else "are copies of training videos"
            yield f"{copies:,} of {result.n:,} test videos {what}. {_remainder(no_copies)}"
        if scenes > copies and (no_scenes is None or (no_copies or 0) - no_scenes >= _NOTICEABLE):
            what = f"probably show{'s' * (scenes == 1)} the same scene as a training video"
            yield f"{scenes:,} of {result.n:,} test videos {what}. {_remainder(no_scenes)}"
        if result.low <= result.chance:
            guess = "always predicting the most frequent class" if self.table.unequal else "chance"
            yield f"The result is not clearly better than {guess} ({100 * result.chance:.1f} %)."


def _without(rows: Sequence[tuple[float, int | None, float | None]]) -> tuple[int, float | None]:
    """The number of videos left out and the mean accuracy on the rest; a row is top-1 and these two."""
    left = [without if count else top1 for top1, count, without in rows]
    known = [accuracy for accuracy in left if accuracy is not None]
    return sum(count or 0 for _, count, _ in rows), mean(known) if known else None


def _remainder(accuracy: float | None) -> str:
    if accuracy is None:
        return "No other test video is left, so the result says nothing about new videos."
    return f"On the other test videos the accuracy is {100 * accuracy:.1f} %."
