"""All answers that a project has seen, so that a table which is overwritten or deleted loses none.

A page dates each answer. An edit by hand is what a table says beyond that: it differs from the rows that the
page has saved or, in a table that has been given to a run, from what the project has last read in that file.
It gets the time of the file, and keeps it from then on.
"""

import json
import math
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple, Self

from cocon.errors import DatasetError
from cocon.files import write_text
from cocon.files.checked import read_object, reading
from cocon.own.answers.order import Answer, Mark, differences, last_of, ranges_of, within

#: The file among the results.
ANSWERS = "answers.json"
#: Stands for the save of a table that no page has written.
BY_HAND = "by hand"


@dataclass(frozen=True)
class AnswerTable:
    """The answers in a file.

    Attributes:
        name: its path, from the working folder if it lies there.
        modified: when it was last changed, in seconds since 1970.
        present: what it says now. The times of these do not matter.
        saved: what it said when a page saved it, as far as it tells.
        save: is equal for a saved table and its edited copies; :data:`BY_HAND`; or empty if it is not known.
        made: when its page was made, which had all answers that the project had seen by then; or 0.
        shows_edits: whether each row still has the label with which it was saved.
    """

    name: str
    modified: float
    present: Sequence[Answer]
    saved: Sequence[Answer] = ()
    save: str = BY_HAND
    made: float = 0.0
    shows_edits: bool = False


class _Seen(NamedTuple):
    """An answer, when the project first saw it, and the save of the table in which it is an edit."""

    answer: Answer
    at: float
    edit_of: str | None


class _Read(NamedTuple):
    """What was last read in a table that has been given to a run, with its file's first and last time."""

    save: str
    since: float
    modified: float
    present: list[Answer]


@dataclass
class KeptAnswers:
    """The content of :data:`ANSWERS`. Answers are only ever added.

    Attributes:
        begun: the time of the last run before the first answer was kept.
        seen: the answers, in the order in which they were found.
        given: the tables that have been given to a run, by name.
    """

    begun: float
    seen: list[_Seen] = field(default_factory=list)
    given: dict[str, _Read] = field(default_factory=dict)

    @classmethod
    def read(cls, path: Path) -> Self:
        """Read the file. Raise DatasetError if it is damaged."""

        def answer(item: str, said: float, marks: list[list[object]], table: str) -> Answer:
            return Answer(item, float(said), tuple(map(Mark._make, marks)), table)

        hint = "delete it; the answers in your tables then count"
        with reading(path, "file of answers", DatasetError, missing=hint, damaged=hint):
            content = read_object(path)
            seen = [_Seen(answer(*fields), float(at), save) for fields, at, save in content["seen"]]
            given = {
                name: _Read(save, float(since), float(modified), [answer(*fields) for fields in present])
                for name, (save, since, modified, present) in content["given"].items()
            }
            return cls(float(content["begun"]), seen, given)

    def write(self, path: Path) -> None:
        """Write the file, unless it says the same already."""
        text = json.dumps({"format": 1, **vars(self)})
        if not (path.is_file() and path.read_text(encoding="ascii") == text):
            write_text(path, text)

    @property
    def answers(self) -> list[Answer]:
        """All answers, as :func:`~cocon.own.answers.order.last_of` takes them."""
        return [seen.answer for seen in self.seen]

    def edits_of(self, table: AnswerTable) -> list[Answer]:
        """Return the kept edits of a saved table, and of its copies."""
        return [seen.answer for seen in self.seen if seen.edit_of == table.save]

    def add(self, answers: Iterable[Answer], edit_of: str | None = None) -> None:
        """Keep those of some answers that are new."""
        known = {seen.answer[:3] for seen in self.seen}
        now = math.floor(1000 * time.time()) / 1000  # as precise as the time of a page
        self.seen += [_Seen(answer, now, edit_of) for answer in answers if answer[:3] not in known]

    def with_known_times(self, guessed: Sequence[Answer]) -> list[Answer]:
        """Return answers whose times are only the latest possible, with the kept ones that they repeat."""
        copied = [
            answer
            for answer in self.answers
            if (parts := within(guessed, ranges_of([answer]))) and not differences([answer], parts)
        ]
        covered = last_of([*guessed, *(answer._replace(time=math.inf) for answer in copied)])
        return [*copied, *(answer for answer in covered if answer.time < math.inf)]

    def take_given(self, table: AnswerTable) -> None:
        """Keep the answers of a table that is or was given to a run. A deleted row withdraws its answer."""
        former = self.given.get(table.name)
        if table.save != BY_HAND:
            reads = filter(None, [former, *self.given.values()])
            former = next((read for read in reads if table.save and read.save == table.save), None)
        if former:
            # An option, a moved clip or a restored file changes the labels, and gives the file no later time.
            changed = table.modified if table.modified > former.modified else time.time()
            # A table that has lost the page's columns may be of an earlier page, which never had some rows.
            is_same = former.save == table.save
            edits = list(_edits(replace(table, modified=changed), former.present, has_deletions=is_same))
        elif table.save == BY_HAND:
            edits = []
        else:
            edits = self.new_edits(table, has_deletions=True)
        self.add(table.saved)
        self.add(edits, table.save)
        since = former.since if former and former.save == table.save else table.modified
        self.given[table.name] = _Read(table.save, since, table.modified, list(table.present))

    def new_edits(
        self, table: AnswerTable, also_known: Sequence[Answer] = (), *, has_deletions: bool = False
    ) -> list[Answer]:
        """Return what has been edited in a table since its page saved it, unless that is kept already.

        Args:
            table: one whose former content is not known.
            also_known: answers of which it may have copies, besides the kept ones.
            has_deletions: whether a missing row is an edit.
        """
        of_the_page = [seen.answer for seen in self.seen if seen.at <= table.made]
        edits = _edits(table, last_of([*table.saved, *of_the_page]), has_deletions=has_deletions)
        if table.shows_edits:
            kept = {(edit.item, edit.marks) for edit in self.edits_of(table)}
            return [edit for edit in edits if (edit.item, edit.marks) not in kept]
        # A row without a time is a copy if it has been said before.
        said = {(answer.item, mark[:3]) for answer in (*self.answers, *also_known) for mark in answer.marks}
        news = (
            edit._replace(marks=tuple(m for m in edit.marks if m.label and (edit.item, m[:3]) not in said))
            for edit in edits
        )
        return [edit for edit in news if edit.marks]


def _edits(table: AnswerTable, former: Sequence[Answer], *, has_deletions: bool) -> Iterator[Answer]:
    """Yield an answer for each stretch in which a table differs from what it said before."""
    # The clock of the browser may be ahead.
    edited = round(max([table.modified, *(answer.time + 0.001 for answer in table.saved)]), 3)
    changed = differences(former, table.present)
    blanks = [
        Answer(item, edited, tuple(Mark(start, end, "") for start, end in ranges))
        for item, ranges in changed.items()
    ]
    if not has_deletions:
        changed = ranges_of(within(blanks, ranges_of(table.present)))
    marks: dict[str, list[Mark]] = {item: [] for item in changed}
    for answer in within(table.present, changed):
        marks[answer.item] += [mark for mark in answer.marks if mark.label]
    for item, ranges in changed.items():
        for start, end in ranges:
            inside = sorted(mark for mark in marks[item] if start <= mark.start < end)
            yield Answer(item, edited, (Mark(start, end, ""), *inside), table.name)
