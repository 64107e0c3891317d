"""The types that the readers and the writers of all annotation formats share."""

import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from cocon.config.schema import Columns
from cocon.datasets import label_sets as sets
from cocon.errors import DatasetError
from cocon.text.tables import cell_text, check_text
from cocon.text.terminal import printable
from cocon.timelines.annotations.video_names import VideoNames
from cocon.video import Span

#: The label of time that was watched, and in which nothing happens.
NONE = sets.NONE
#: Time that nobody watched has an empty label. Annotation tools need a name for it, and get this one.
UNWATCHED = "not annotated"
#: The author that we write into files, and by which we recognise them.
AUTHOR = "CoCon"
#: Tables have times in milliseconds, so a shorter gap or overlap is rounding, s.
ROUNDING = 0.002

Segment = tuple[float, float, str | None, float]
"""Start and end (s), label and score. The label None is background; the empty one, time nobody looked at."""


class NoAnnotationsError(DatasetError):
    """A file holds no annotations that can be read. Beside other annotations it is only a warning."""


class Annotation(NamedTuple):
    """One event of a recording.

    Attributes:
        video: the path of the recording below the folder of videos, with ``/``.
        start: in seconds, as a player shows them.
        end: in seconds; ``start`` for a point event, ``math.inf`` for the end of the recording.
        label: the behaviour, :data:`NONE` if there is none, or "" if this time was not watched.
        origin: the file and the place in it, for messages.
        observer: who has marked it, if the file says so.
        subject: who shows the behaviour, if the file says so.
        cells: the split and the group of a table's row, by column; none for other formats.
        observation: tells apart the observations or tasks that one file holds.
        accepted_at: when its excerpt was accepted on the marking page, in ISO 8601, if the table says so.
        is_edited: its label has been changed by hand since the marking page saved it.
        is_carried: the marking page has copied it from an earlier round, and says so.
        arena: where it is shown, if a table says so and the videos have a layout.
        user: the cell of a column such as ``user``, which may name the observer or the subject.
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
    accepted_at: str = ""
    is_edited: bool = False
    is_carried: bool = False
    arena: str = ""
    user: str = ""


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
        """Return the video that a table is named after, or raise NoAnnotationsError."""
        return self.names.of_file(path, alone=self.alone, error=NoAnnotationsError)


@dataclass
class Export:
    """What was read from one file, or from one sheet.

    Attributes:
        form: the name of its format.
        place: the file and the sheet, for messages.
        ours: :data:`AUTHOR` wrote it, and somebody may have corrected it.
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
        label = cell_text(label)
        if not self.ours:
            label = " ".join(label.split())
        label = as_meant(label)
        if self.ours or not (typed and re.search("[;|]", label)):
            self.classes.add(label)
        # The first rounding removes the noise of arithmetic, which would decide half milliseconds.
        start = round(round(max(start, 0.0), 6), 3)
        end = round(round(end, 6), 3)
        self.annotations.append(event._replace(start=start, end=end, label=label))


def without_events(watched: Mapping[str, str], annotations: Iterable[Annotation]) -> list[Annotation]:
    """Return a :data:`NONE` annotation for each watched recording about which the others say nothing."""
    covered = {
        event.video for event in annotations if event.label or (event.start, event.end) == (0, math.inf)
    }
    return [
        Annotation(video, 0.0, math.inf, NONE, watched[video]) for video in watched if video not in covered
    ]


def span_of(rows: Sequence[Annotation]) -> Span:
    """Return the time from the first start to the last end."""
    return Span(min(row.start for row in rows), max(row.end for row in rows))


def as_meant(label: str) -> str:
    """Return a label as it is, except that :data:`UNWATCHED` and :data:`NONE` get their internal form."""
    return {UNWATCHED: "", NONE: NONE}.get(label.lower(), label)


def lanes(segments: Iterable[Segment], classes: Sequence[str]) -> dict[str, list[tuple[float, float, float]]]:
    """Group segments by their displayed label into sorted (start, end, score); ``classes`` come first."""
    by_label: dict[str, list[tuple[float, float, float]]] = {shown(name): [] for name in classes}
    for start, end, label, score in sorted(segments, key=lambda segment: segment[:2]):
        if label is not None:
            by_label.setdefault(shown(label), []).append((start, end, score))
    return by_label


def shown(label: str) -> str:
    """Return the name that a tool displays for a label. XML cannot hold control characters."""
    return printable(label, keep="\t") or UNWATCHED
