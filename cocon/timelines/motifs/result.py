"""The file ``motifs.json``, and its tables and sentences. Without labels there is no accuracy in it."""

from collections.abc import Sequence
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from cocon.datasets.manifest import TRAIN
from cocon.errors import DatasetError
from cocon.files.checked import read_object, reading
from cocon.migrations.timeline_results import upgraded_motifs
from cocon.text.terminal import duration, printable
from cocon.text.words import counted
from cocon.timelines.classifier.files import Record
from cocon.timelines.recordings.events import NONE, Event, read_events

#: The path of the file within a data set's results. The classifier lies beside it.
MOTIFS = "motifs/motifs.json"
NO_ACCURACY = (
    "Motifs are found without labels, so they have no accuracy, and need not be the behaviours you mean."
)
#: A border of a bout may differ by so many milliseconds in a predicted timeline.
_ROUNDING = 5


class Bout(NamedTuple):
    """An uninterrupted occurrence of a motif.

    Attributes:
        recording: the id of the recording.
        start: when it begins, s.
        end: when it ends, s.
        score: the classifier's mean score for the motif, from 0 to 1.
    """

    recording: str
    start: float
    end: float
    score: float


class Motif(Record):
    """A behaviour that recurs.

    Attributes:
        name: its label in timelines.
        bouts: all its occurrences, by recording and time.
        share: its part of the recorded time, from 0 to 1.
        typical_seconds: the median duration of its bouts.
        alike: the names of similar motifs, the most similar first.
        warning: a sentence if it comes mostly from one recording or individual, otherwise empty.
        numbers: the motifs that the user has given this name; empty if it has none.
    """

    name: str
    bouts: tuple[Bout, ...]
    share: float
    typical_seconds: float
    alike: tuple[str, ...]
    warning: str
    numbers: tuple[int, ...] = ()


class Motifs(Record):
    """The motifs of a data set.

    Attributes:
        motifs: in the order of the classifier's scores.
        requested: how many motifs were asked for; there may be fewer.
        recorded: by recording, the start and the end of each uninterrupted part that is stored, s.
        before_naming: the bouts of each motif by its number, if some have been named.
        highest_number: the highest that this or a former run has given.
        changes: sentences on how the motifs differ from those of the run before.
    """

    motifs: tuple[Motif, ...]
    requested: int
    recorded: dict[str, list[tuple[float, float]]]
    before_naming: dict[int, tuple[Bout, ...]] | None = None
    highest_number: int = 0
    changes: tuple[str, ...] = ()

    @property
    def bouts_by_number(self) -> dict[int, tuple[Bout, ...]]:
        """The bouts of the motifs as they were found, whatever their names."""
        return self.before_naming or {
            int(motif.name.rpartition("_")[2]): motif.bouts for motif in self.motifs
        }

    @property
    def classes(self) -> tuple[str, ...]:
        """The names of the motifs, which are the classes of the model."""
        return tuple(motif.name for motif in self.motifs)

    @property
    def warnings(self) -> list[str]:
        """The sentences on motifs that come mostly from one recording or individual."""
        return [motif.warning for motif in self.motifs if motif.warning]

    def are_source_of(self, events: Sequence[Event]) -> bool:
        """Return whether most events begin and end exactly where bouts do, as in a renamed timeline."""
        bouts = chain(*self.bouts_by_number.values(), *(motif.bouts for motif in self.motifs))
        borders = {
            (bout.recording, round(1000 * time) + error)
            for bout in bouts
            for time in (bout.start, bout.end)
            for error in range(-_ROUNDING, _ROUNDING + 1)
        }
        are_bouts = [
            all((event.recording, round(1000 * time)) in borders for time in (event.start, event.end))
            for event in events
            if event.label != NONE and event.start > 0
        ]
        return 2 * sum(are_bouts) > len(are_bouts)

    def headline(self) -> str:
        """Return how many motifs were found in how much time, as a phrase."""
        seconds = sum(end - start for spans in self.recorded.values() for start, end in spans)
        motifs = counted(len(self.bouts_by_number), "motif")
        headline = f"{motifs} in {duration(seconds)} of {counted(len(self.recorded), 'recording')}"
        if len(self.bouts_by_number) < self.requested:
            headline += f", which is too little or too uniform for {self.requested}"
        return headline

    def table(self) -> list[list[str]]:
        """Return a row of headings, and a row of figures for each motif."""
        rows = [["motif", "share", "bouts", "typical duration", "recordings", "most like"]]
        for motif in self.motifs:
            recordings = {bout.recording for bout in motif.bouts}
            rows.append(
                [
                    motif.name,
                    f"{100 * motif.share:.1f} %",
                    f"{len(motif.bouts):,}",
                    duration(motif.typical_seconds),
                    f"{len(recordings):,}",
                    motif.alike[0] if motif.alike else "",
                ]
            )
        if self.before_naming:
            rows[0].append("numbers")
            for row, motif in zip(rows[1:], self.motifs, strict=True):
                row.append(", ".join(map(str, motif.numbers)))
        return [list(map(printable, row)) for row in rows]


def read_motifs(path: Path) -> Motifs:
    """Read ``motifs.json``; raises DatasetError if it is missing or damaged."""
    hint = "delete its folder, and run `cocon run` in the project"
    with reading(path, "file of motifs", DatasetError, missing="run `cocon run` first", damaged=hint):
        return Motifs.model_validate(upgraded_motifs(read_object(path)))


def former_motifs(path: Path) -> Motifs | None:
    """Return what an earlier run has left in ``motifs.json``, or None if that is missing or damaged."""
    try:
        return read_motifs(path)
    except DatasetError:
        return None


def current_motifs(results: Path) -> Motifs | None:
    """Return the motifs in the results of a data set, unless it has none or labels have replaced them.

    Raises:
        DatasetError: a file is damaged.
    """
    if not (results / MOTIFS).exists():
        return None
    if any(row.label != NONE and row.split == TRAIN for row in read_events(results / "events.csv")):
        return None
    return read_motifs(results / MOTIFS)
