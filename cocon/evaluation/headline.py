"""The result of a run, the figures to compare it with, and the warnings that belong beside it."""

from collections.abc import Iterator, Sequence
from statistics import mean

from cocon.classifiers.costs import ALL_VIEWS, DELIVERED
from cocon.evaluation.accuracy_table import (
    AccuracyTable,
    heading,
    is_ours,
    is_published,
    ordered,
    position,
    what_is_tested,
)
from cocon.evaluation.by_class import ClassMean
from cocon.evaluation.intervals import too_few_groups
from cocon.evaluation.metrics import Result
from cocon.evaluation.paper import OURS, Published
from cocon.registry.pretrainings import RANDOM, main_of
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_LOCAL,
    ENSEMBLE_PUBLISHED,
    SKELETON,
    view_named,
)

_NOTICEABLE = 0.01  # the accuracy that clips of one scene must add to be worth a warning
_FAR_BEHIND = 0.1  # likewise, the accuracy that a model must lose against all views
_FAR_ABOVE_CHANCE = 0.2  # only a small test set leaves such a lead over a guess in doubt


class Headline:
    """The accuracy of all views in one protocol.

    Args:
        results: at least one row.
        pretraining: the pretraining to report. If it is empty or has no results, the main one is used.
        published: the paper's figures of fine-tuning that these results can be compared with. If there are
            any for the pretraining, fine-tuning is reported, and otherwise the first protocol.
        protocol: the protocol to report instead, if it has results.
        checkpoints: the names among the rows that are weights of other code bases.

    Attributes:
        title: what was measured.
        pretraining: the pretraining that is reported.
        accuracy: the result.
        class_mean: the figure to lead with instead, which a summary sets for a user's unequal classes.
        parts: the accuracies of its views by origin, if they are not all our encoders.
        baselines: the accuracies of untrained encoders, if they were evaluated, and of a guess.
        gains: the accuracy of each encoder untrained and pretrained, if both were evaluated.
        paper: the paper's accuracies of this pretraining, and ours of the same views.
    """

    def __init__(
        self,
        results: Sequence[Result],
        pretraining: str = "",
        published: Sequence[Published] = (),
        protocol: str = "",
        checkpoints: Sequence[str] = (),
    ) -> None:
        self.class_mean: ClassMean | None = None
        pretrainings = ordered("pretraining", (row.task.pretraining for row in results))
        wanted = pretraining if pretraining in pretrainings else _main_of(pretrainings, checkpoints)
        figures = [figure for figure in published if OURS[figure.model] == wanted]
        if all(row.task.protocol != protocol for row in results):
            protocol = figures[0].protocol if figures else min(results, key=position).task.protocol
        figures = [figure for figure in figures if figure.protocol == protocol]
        self.table = table = AccuracyTable([row for row in results if row.task.protocol == protocol])
        name = wanted if wanted in table.pretrainings else _main_of(table.pretrainings, checkpoints)
        self.pretraining = name
        cells = table.column(name)
        # An ensemble follows the views that it joins, so the last of some views stands for them all.
        *_, overall_view = cells
        self.accuracy = cells[overall_view]
        tradeoffs = self.accuracy.tradeoffs
        if tradeoffs and tradeoffs[DELIVERED].views != tradeoffs[ALL_VIEWS].views:
            views_title = "the model's views"
        elif overall_view == ENSEMBLE and table.only_view:
            views_title = table.only_view
        elif overall_view == ENSEMBLE:
            views_title = "all views" if table.has_encoders else "the model's views"
        else:
            views_title = overall_view
        self.title = f"{heading(protocol)}, {views_title}, pretraining {name}"

        ours = [view for view in cells if is_ours(view) or "" in table.groups]
        pretrained = [view for view in cells if is_published(view) or view == ENSEMBLE_PUBLISHED]
        encoders = "untrained encoders" if name == RANDOM else "encoders"
        origins = {
            f"CoCon's {encoders} alone": ours,
            "keypoint statistics alone": [SKELETON],
            "without pretrained models": [ENSEMBLE_LOCAL],
            "pretrained models alone": pretrained,
        }
        self.parts = {}
        for origin, views in origins.items():
            if table.has_encoders and views and views[-1] in cells and views[-1] != overall_view:
                self.parts[origin] = cells[views[-1]].value

        untrained = table.cells[ours[-1]].get(RANDOM) if ours and name != RANDOM else None
        # Beside frozen views, "untrained encoders" is the whole model with these.
        baseline = "untrained encoders alone" if self.parts else "untrained encoders"
        self.baselines = {baseline: untrained.value} if untrained else {}
        self.baselines[table.baseline] = self.accuracy.chance

        self.gains = {
            view: (table.cells[view][RANDOM].value, cell.value)
            for view, cell in cells.items()
            if name != RANDOM and view_named(view).is_encoded and RANDOM in table.cells[view]
        }

        self.paper = {}
        for figure in figures:
            judged = "all views" if figure.judged == ENSEMBLE else figure.judged
            self.paper[f"{judged} here"] = cells[figure.judged].value
            self.paper[f"{judged} published"] = figure.accuracy

    @property
    def beside_all_views(self) -> str:
        """A sentence on the accuracy and cost of all views, for a model without encoders; otherwise empty."""
        tradeoffs = self.accuracy.tradeoffs
        if self.table.has_encoders or not tradeoffs:
            return ""
        all_views = tradeoffs[ALL_VIEWS]
        split = f" in split {self.table.splits[0]}" if len(self.table.splits) > 1 else ""
        ratio = round(all_views.cost / tradeoffs[DELIVERED].cost)
        cost = f", and take about {ratio} times as long as the model" if ratio > 1 else ""
        return f"All views together give {100 * all_views.top1:.1f} %{split}{cost}."

    def duplicates(self) -> Iterator[str]:
        """Yield sentences on test videos that resemble training videos, with the accuracy without them."""
        result = self.accuracy
        rows = self.accuracy.rows
        copies, without_copies = _without([(row.top1, row.copies, row.top1_without_copies) for row in rows])
        scenes, without_scenes = _without(
            [(row.top1, row.same_scene, row.top1_without_same_scene) for row in rows]
        )
        if copies:
            what = "is a copy of a training video" if copies == 1 else "are copies of training videos"
            yield f"{copies:,} of {result.n:,} test videos {what}. {_remainder(without_copies)}"
        scenes_matter = without_scenes is None or (without_copies or 0) - without_scenes >= _NOTICEABLE
        if scenes > copies and scenes_matter:
            verb = "shows" if scenes == 1 else "show"
            what = f"probably {verb} the same scene as a training video"
            yield f"{scenes:,} of {result.n:,} test videos {what}. {_remainder(without_scenes)}"

    def warnings(self) -> Iterator[str]:
        """Yield sentences on why the result may mean less than it seems to."""
        yield from self.duplicates()
        result = self.accuracy
        if result.basis and (warning := too_few_groups(result.groups, what_is_tested(self.table.protocol))):
            yield warning
        if self.beside_all_views:
            behind = result.tradeoffs[ALL_VIEWS].top1 - result.tradeoffs[DELIVERED].top1
            if behind >= _FAR_BEHIND:
                yield (
                    f"The model is {100 * behind:.0f} points behind that of all views, which "
                    "`--model-views all` saves instead."
                )
        if warning := self._chance_warning():
            yield warning

    def _chance_warning(self) -> str:
        """Return a sentence if the interval of the leading figure reaches down to a guess; otherwise ""."""
        figure = self.class_mean or self.accuracy
        low = self.class_mean.interval.low if self.class_mean else self.accuracy.low
        if low > figure.chance:
            return ""
        is_majority_baseline = self.table.unequal and not self.class_mean
        guess = "always predicting the most frequent class" if is_majority_baseline else "chance"
        baseline = f"{guess} ({100 * figure.chance:.1f} %)"
        if figure.value - figure.chance >= _FAR_ABOVE_CHANCE:
            accuracy = f"{100 * figure.value:.1f} %"
            return f"The test set is too small to show that {accuracy} is better than {baseline}."
        subject = "On the test videos, the mean per class" if self.class_mean else "The result"
        return f"{subject} is not clearly better than {baseline}."


def _without(rows: Sequence[tuple[float, int | None, float | None]]) -> tuple[int, float | None]:
    """Return the total number of leaked test videos, and the mean accuracy without them.

    Each row holds a result's accuracy, its number of leaked videos, and its accuracy without these.
    """
    accuracies = [without if count else top1 for top1, count, without in rows]
    known = [accuracy for accuracy in accuracies if accuracy is not None]
    return sum(count or 0 for _, count, _ in rows), mean(known) if known else None


def _remainder(accuracy: float | None) -> str:
    if accuracy is None:
        return "No other test video is left, so the result says nothing about new videos."
    return f"On the other test videos the accuracy is {100 * accuracy:.1f} %."


def _main_of(rows: Sequence[str], checkpoints: Sequence[str]) -> str:
    """Return the row of the main result. It is never a checkpoint, which the saved model cannot have."""
    return main_of([name for name in rows if name not in checkpoints])
