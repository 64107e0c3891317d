"""Which annotated time is learned from, and which is measured on."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Self

from cocon.classifiers.timelines.annotated import Annotated, classes_in
from cocon.datasets.manifest import TEST
from cocon.datasets.own.untrimmed.events import Event
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.errors import DatasetError
from cocon.features.steps.encode import STEP
from cocon.features.steps.tracks import WINDOWS, Track
from cocon.video import Span


class HeldOut(NamedTuple):
    """The two sides of a table of events.

    Attributes:
        training_rows: without the time that shares its context with a test row.
        training: these rows, in folds.
        tested: the test rows; without an event among them, ``training`` itself.
        shared_recordings: the number of recordings that have rows on both sides.
    """

    training_rows: list[Event]
    training: Annotated
    tested: Annotated
    shared_recordings: int

    @classmethod
    def of(cls, rows: Sequence[Event], tracks: Mapping[str, Sequence[Track]]) -> Self:
        """Divide the rows by their split; raises DatasetError if there is no event to learn from."""
        classes, test_rows = classes_in(rows), [row for row in rows if row.split == TEST]
        own, has_test = [row for row in rows if row.split != TEST], bool(classes_in(test_rows))
        if not classes_in(own):
            raise DatasetError("the training rows have no event", "mark some, or give them the split 'train'")
        if not has_test:
            training = Annotated.of(own, tracks, classes)
            return cls(own, training, training, 0)
        shared = {row.recording for row in own} & {row.recording for row in test_rows}
        apart = _apart_from(own, test_rows)
        own = apart if classes_in(apart) else own
        tested = Annotated.of(test_rows, tracks, classes, folds=False)
        return cls(own, Annotated.of(own, tracks, classes), tested, len(shared))

    @property
    def has_test(self) -> bool:
        """Whether test rows are measured on, and not folds."""
        return self.tested is not self.training

    def pairs(self) -> list[tuple[Annotated, Annotated]]:
        """What to learn from and what to measure on: once with test rows, else for each fold."""
        return [(self.training, self.tested)] if self.has_test else self.training.in_turn()


def _apart_from(rows: Sequence[Event], tested: Sequence[Event]) -> list[Event]:
    gap, near = WINDOWS.reach * STEP, defaultdict(list)
    for row in tested:
        near[row.recording].append(Span(row.start - gap, row.end + gap))
    kept = []
    for row in rows:
        touched = [span for span in near[row.recording] if span.start < row.end and row.start < span.end]
        parts = gaps(touched, Span(row.start, row.end)) if touched else [Span(row.start, row.end)]
        kept += [row._replace(start=start, end=end) for start, end in parts]
    return kept
