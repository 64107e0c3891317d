"""The file ``motifs.json``, and its tables and sentences. Without labels there is no accuracy in it."""

from pathlib import Path
from typing import NamedTuple

from cocon.datasets.manifest import TRAIN
from cocon.errors import DatasetError
from cocon.files.checked import read_object, reading
from cocon.text.terminal import aligned, duration, printable
from cocon.text.words import counted
from cocon.timelines.classifier.files import Record
from cocon.timelines.recordings.events import NONE, read_events

#: The path of the file within a data set's results. The classifier lies beside it.
MOTIFS = "motifs/motifs.json"
NO_ACCURACY = (
    "Motifs are found without labels, so they have no accuracy, and need not be the behaviours you mean."
)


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
    """

    name: str
    bouts: tuple[Bout, ...]
    share: float
    typical_seconds: float
    alike: tuple[str, ...]
    warning: str


class Motifs(Record):
    """The motifs of a data set.

    Attributes:
        motifs: in the order of the classifier's scores.
        requested: how many motifs were asked for; there may be fewer.
        recorded: by recording, the start and the end of each uninterrupted part that is stored, s.
    """

    motifs: tuple[Motif, ...]
    requested: int
    recorded: dict[str, list[tuple[float, float]]]

    @property
    def classes(self) -> tuple[str, ...]:
        """The names of the motifs, which are the classes of the model."""
        return tuple(motif.name for motif in self.motifs)

    @property
    def warnings(self) -> list[str]:
        """The sentences on motifs that come mostly from one recording or individual."""
        return [motif.warning for motif in self.motifs if motif.warning]

    def headline(self) -> str:
        """Return how many motifs were found in how much time, as a phrase."""
        seconds = sum(end - start for spans in self.recorded.values() for start, end in spans)
        found = counted(len(self.motifs), "motif")
        headline = f"{found} in {duration(seconds)} of {counted(len(self.recorded), 'recording')}"
        if len(self.motifs) < self.requested:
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
        return rows


def read_motifs(path: Path) -> Motifs:
    """Read ``motifs.json``; raises DatasetError if it is missing or damaged."""
    hint = "delete its folder, and run `cocon run` in the project"
    with reading(path, "file of motifs", DatasetError, missing="run `cocon run` first", damaged=hint):
        return Motifs.model_validate(read_object(path))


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


def format_motifs(motifs: Motifs) -> str:
    """Return the table of the motifs and their warnings, for the terminal."""
    lines = [f"{motifs.headline()}; --motifs K asks for another number", "", aligned(motifs.table()), ""]
    return "\n".join([*lines, *map(printable, motifs.warnings), NO_ACCURACY])
