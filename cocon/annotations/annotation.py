"""What the readers of all formats take and give, and what the writers take."""

import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from cocon.annotations.video_names import VideoNames
from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.text.tables import cell_text, check_text
from cocon.text.terminal import printable

#: the label of time that was watched, and in which nothing happens
NONE = "none of the classes"
#: what stands for the empty label in the tools, which need a name for it
UNWATCHED = "not annotated"
#: by which our own files are known
AUTHOR = "CoCon"

Segment = tuple[float, float, str | None, float]
"""Start and end (s), label and score. The label None is background; the empty one, time nobody looked at."""


class NoAnnotationsError(DatasetError):
    """A file is something else, or of a format that is not read. Beside annotations it is only named."""


class Annotation(NamedTuple):
    """One event of a recording.

    Attributes:
        video: the path of the recording below the folder of videos, with ``/``.
        start: s, as a player shows them.
        end: the same; ``start`` for a point event, ``math.inf`` for the end of the recording.
        label: the behaviour; :data:`NONE`: there is none; empty: this time was not watched.
        origin: the file and the place in it, for messages.
        observer: who has marked it, if the file says so.
        subject: who shows the behaviour, if the file says so.
        cells: the split and the group of a table's row, by column; none for other formats.
        observation: tells apart the observations or tasks that one file holds.
    """

    video: str
    start: float
    end: float
    label: str
    origin: str
    observer: str = ""
    subject: str = ""
    cells: Mapping[str, str] = MappingProxyType({})
    observation: str = ""


@dataclass(frozen=True)
class Context:
    """What a reader knows besides its file.

    Attributes:
        names: finds the videos.
        columns: what the user has said about columns and tiers.
        in_folder: the file was found in a folder, and not named by the user.
        alone: there is no other file; then the only video of the folder may have any name.
        literal: ``nan`` in a table is a text.
        maybe_clips: a table may as well be one of clips.
    """

    names: VideoNames
    columns: Columns
    in_folder: bool
    alone: bool
    literal: bool
    maybe_clips: bool

    def video_of(self, path: Path) -> str:
        """The video that a table is named after; raises NoAnnotationsError if there is none."""
        if video := self.names.named_like(path, alone=self.alone):
            return video
        error = self.names.none_like(path)
        raise NoAnnotationsError(error.message, error.hint)


@dataclass
class Export:
    """What was read from one file, or from one sheet.

    Attributes:
        form: the name of its format.
        place: the file and the sheet, for messages.
        ours: :data:`AUTHOR` wrote it, and somebody may have corrected it.
        predicted: it holds what a model has said, and nobody has changed it.
        annotations: in the order of the file.
        watched: the recordings that it is about, with the place that names each.
        classes: labels that are one class each, whatever signs they have.
        named: those of the user's names of columns and tiers that it has.
        notes: what was taken from where, assumed or left out, for the lines that are logged.
        doubts: what may be wrong, for warnings.
    """

    form: str
    place: str
    ours: bool = False
    predicted: bool = False
    annotations: list[Annotation] = field(default_factory=list)
    watched: dict[str, str] = field(default_factory=dict)
    classes: set[str] = field(default_factory=set)
    named: set[str] = field(default_factory=set)
    notes: list[str] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)

    def add(self, event: Annotation, *, typed: bool = False) -> None:
        """Add an event of a tool; what lies before the recording begins is cut off.

        Args:
            event: as the file has it.
            typed: its label is free text, so ``walk;sniff`` may be two.

        Raises:
            DatasetError: it ends before it starts or before the recording does, or its label is no text.
        """
        video, start, end, label, where, *_ = event
        if not start <= end or start == math.inf:
            raise DatasetError(f"{where}: the event ends at {end:g} s, before {start:g} s", "correct it")
        if end < 0:
            raise DatasetError(
                f"{where}: the event ends {-end:g} s before {video} begins", "correct it, or the time offset"
            )
        check_text(label, "label", where)
        label = as_meant(cell_text(label) if self.ours else " ".join(cell_text(label).split()))
        if self.ours or not (typed and re.search("[;|]", label)):
            self.classes.add(label)
        start, end = (round(round(time, 6), 3) for time in (max(start, 0.0), end))
        self.annotations.append(event._replace(start=start, end=end, label=label))


def as_meant(label: str) -> str:
    """The label, or what stands for the two that have a meaning of their own."""
    return {UNWATCHED: "", NONE: NONE}.get(label.lower(), label)


def lanes(segments: Iterable[Segment], classes: Sequence[str]) -> dict[str, list[tuple[float, float, float]]]:
    """Start, end and score of the events, in order, by the name that a tool shows; ``classes`` come first."""
    found: dict[str, list[tuple[float, float, float]]] = {shown(name): [] for name in classes}
    for start, end, label, score in sorted(segments, key=lambda segment: segment[:2]):
        if label is not None:
            found.setdefault(shown(label), []).append((start, end, score))
    return found


def shown(label: str) -> str:
    """The name of a label in a tool; XML cannot hold control characters."""
    return printable(label, keep="\t") or UNWATCHED
