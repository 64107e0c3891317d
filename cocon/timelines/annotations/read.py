"""Tells the format of each file of annotations, reads them all, and says what was understood."""

import contextlib
import logging
import os
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.columns import check_found
from cocon.errors import DatasetError
from cocon.files.written import is_unchanged
from cocon.signals.recordings import signal_at
from cocon.text.messages import log_once
from cocon.text.tables import Sheet, open_sheets
from cocon.text.terminal import printable
from cocon.text.words import counted, listed
from cocon.timelines.annotations import boris, foreign, per_frame
from cocon.timelines.annotations.annotation import NONE, Annotation, Context, Export, NoAnnotationsError
from cocon.timelines.annotations.documents import read_json
from cocon.timelines.annotations.elan import read_elan
from cocon.timelines.annotations.elan_text import read_elan_text
from cocon.timelines.annotations.event_columns import NoTimesError
from cocon.timelines.annotations.event_table import TABLE, read_event_table
from cocon.timelines.annotations.label_studio import CONFIGURATION, read_label_studio
from cocon.timelines.annotations.layout import LaidOut, move_to_recordings
from cocon.timelines.annotations.observers import SecondOpinion, observer_in, take_second_opinions
from cocon.timelines.annotations.opinions import drop_predictions, joined
from cocon.timelines.annotations.sample_labels import read_sample_labels
from cocon.timelines.annotations.saved_tables import SAVED_TIME_COLUMNS, has_saved_columns, join_saved_tables
from cocon.timelines.annotations.subtitles import read_subtitles
from cocon.timelines.annotations.tiers import Tiers, label_tiers
from cocon.timelines.annotations.video_names import VideoNames

log = logging.getLogger(__name__)

#: Files with these suffixes are mostly something else, so in a folder they need not even be text.
_SELDOM = (".txt", ".xls")
_SUFFIXES = (
    ".csv",
    ".tsv",
    ".xlsx",
    ".xlsm",
    ".eaf",
    ".json",
    ".vtt",
    ".srt",
    ".xml",
    *_SELDOM,
    *foreign.SUFFIXES,
)
#: The header is looked for among so many rows, since BORIS lists files and variables above it.
_FIRST_ROWS = 200
_FORMATS = "BORIS, ELAN, Label Studio, a 0/1 column per behaviour, WebVTT or SRT"
#: So many classes, most of them with one event, are remarks or speech.
_MANY_CLASSES = 50
#: At most so many lines are logged on what was read, and so many on what was not.
_MOST_LINES = 12


@dataclass(frozen=True)
class Reading:
    """The merged annotations of a file or a folder.

    Attributes:
        annotations: file by file. A recording that was annotated and has no event has one from 0 to
            ``math.inf`` with the label :data:`NONE`; time that was not watched has one with an empty label.
        classes: labels that are one class each; others were typed, and may be several.
        timelines: the recordings whose annotations began as a timeline of ours, with unmarked background.
        is_table: all of it is tables of events.
        is_complete: no file and no sheet was left out.
        second_opinions: on recordings that several observers have scored; not among the ``annotations``.
    """

    annotations: list[Annotation]
    classes: set[str]
    timelines: set[str]
    is_table: bool
    is_complete: bool
    second_opinions: Sequence[SecondOpinion] = ()


@dataclass
class _Collected:
    """The exports of some files, the errors of those that are refused, and the names of unknown ones."""

    exports: list[Export] = field(default_factory=list)
    refused: list[NoAnnotationsError] = field(default_factory=list)
    unknown: list[str] = field(default_factory=list)


def read_annotations(
    source: Path,
    videos: Path,
    columns: Columns | None = None,
    *,
    literal: bool = False,
    maybe_clips: bool = False,
    layout: Sequence[LaidOut] = (),
) -> Reading | None:
    """Read tables of events and the exports of annotation tools, and log what was taken from where.

    Args:
        source: a file, or a folder with such files at any depth.
        videos: the folder of the recordings.
        columns: the columns or tiers to read, where they have no usual names.
        literal: ``nan`` in a table is a label.
        maybe_clips: a table with a row per video and a single column of times is not taken for events.
        layout: the recordings that are not simply a file.

    Returns:
        None if ``source`` is missing, or is a table without times.

    Raises:
        DatasetError: with file and line, where something cannot be read or is in doubt.
    """
    if not (source.is_file() or source.is_dir()):
        return None
    files = [path for path in annotation_files(source) if not path.name.endswith(CONFIGURATION)]
    files = [path for path in files if not (layout and path.stem == "layout" and source.is_dir())]
    alone = sum(path.suffix.lower() not in (*_SELDOM, ".xml", *foreign.SUFFIXES) for path in files) <= 1
    names = VideoNames(videos, {recording.id: recording.video for recording in layout})
    if all(has_saved_columns(path, list(SAVED_TIME_COLUMNS.values())) for path in files):
        columns = None
    context = Context(names, columns or Columns(), source.is_dir(), alone, literal, maybe_clips)
    collected = _Collected()
    for path in files:
        _read(path, context, collected)
    if not (exports := collected.exports):
        _check_is_table(source, collected)
        return None
    check_found(source, context.columns, {name for export in exports for name in export.named})
    dropped = label_tiers([export for export in exports if isinstance(export, Tiers)], context.columns)
    _name_observers(source, exports)
    move_to_recordings(exports, layout)
    dropped += drop_predictions(exports)
    second_opinions = join_saved_tables(exports, context.columns.reference)
    second_opinions += take_second_opinions(exports, context.columns.reference)
    annotations = joined(exports)
    is_table = all(export.form == TABLE for export in exports)
    if not is_table and not any(event.label for event in annotations):
        raise DatasetError(f"{source} has no annotated recording", "annotate one, and export again")
    if not context.columns.label:
        _check_classes(source, annotations)
    for level, text in _messages(source, collected, annotations, dropped):
        log_once(log, level, source.absolute(), printable(text, keep="\n"))
    doubts = [doubt for export in exports for doubt in export.doubts]
    for doubt in [*second_opinions, *doubts][:_MOST_LINES]:
        log_once(log, logging.WARNING, source.absolute(), printable(str(doubt)))
    return Reading(
        annotations,
        classes={label for export in exports for label in export.classes},
        timelines={
            video for export in exports if export.ours and export.form != TABLE for video in export.watched
        },
        is_table=is_table,
        is_complete=not (collected.refused or collected.unknown),
        second_opinions=second_opinions,
    )


def _name_observers(source: Path, exports: Sequence[Export]) -> None:
    """Give events without an observer the one that their folder, file or sheet is named after."""
    for export in exports:
        if name := observer_in(export.place.removeprefix(str(source))):
            export.annotations = [
                event._replace(observer=event.observer or name) for event in export.annotations
            ]


def annotation_files(source: Path) -> list[Path]:
    """Return the sorted files on which :func:`read_annotations` depends, without hidden ones."""
    if not source.is_dir():
        beside = source.with_suffix(CONFIGURATION)
        return [source, beside] if source.suffix.lower() == ".json" and beside.is_file() else [source]
    paths = []
    for folder, folders, files in os.walk(source):
        folders[:] = [name for name in folders if not name.startswith(".")]
        paths += [
            Path(folder, name)
            for name in files
            if (name.lower().endswith(_SUFFIXES) or signal_at(Path(folder, name)))
            and not name.startswith((".", "~$"))  # Excel has it open
        ]
    return sorted(path for path in paths if path.is_file())


def _read(path: Path, context: Context, collected: _Collected) -> None:
    """Add what a file holds; a workbook has an export for each sheet."""

    def add(export: Export | None, place: str) -> None:
        if export is None:
            collected.unknown.append(place)
        else:
            export.predicted |= export.ours and is_unchanged(path)
            collected.exports.append(export)

    suffix = path.suffix.lower()
    with _refusals_kept(collected):
        foreign.check_file(path)
        if recording := signal_at(path):
            add(read_sample_labels(recording, context), str(path))
        elif suffix == ".eaf":
            add(read_elan(path, context), str(path))
        elif suffix in (".vtt", ".srt"):
            add(read_subtitles(path, context), str(path))
        elif suffix == ".json":
            content = read_json(path)
            foreign.check_json(path, content)
            add(read_label_studio(path, content, context), str(path))
        elif context.in_folder and (suffix == ".xml" or (suffix in _SELDOM and not _is_text(path))):
            add(None, str(path))
        else:
            with open_sheets(path) as sheets:
                for sheet in sheets:
                    with _refusals_kept(collected):
                        add(_read_sheet(sheet, context), sheet.place)


@contextlib.contextmanager
def _refusals_kept(collected: _Collected) -> Iterator[None]:
    try:
        yield
    except NoAnnotationsError as error:
        collected.refused.append(error)


def _is_text(path: Path) -> bool:
    with contextlib.suppress(DatasetError), open_sheets(path):
        return True
    return False


def _read_sheet(sheet: Sheet, context: Context) -> Export | None:
    """Read a table in the first format that fits it; return None if none does."""
    top = []
    with contextlib.suppress(DatasetError):  # raised again by whoever reads all rows
        for row in islice(sheet.rows(), _FIRST_ROWS):
            top.append(row)
    if any(boris.is_header(cells) for _, cells in top):
        return boris.read_boris(sheet.place, sheet.rows(), context)
    foreign.check_table(sheet.place, top)
    if export := read_elan_text(sheet, top, context):
        return export
    if header := per_frame.header_of(sheet, top, context.columns):
        return per_frame.read_per_frame(sheet, header, context)
    return read_event_table(sheet, context)


def _check_is_table(source: Path, collected: _Collected) -> None:
    """Raise DatasetError unless a source without annotations may be a table of videos."""
    is_table = source.is_file() and source.suffix.lower() != ".json"
    if is_table and (
        not collected.refused or any(isinstance(error, NoTimesError) for error in collected.refused)
    ):
        return
    if collected.refused:
        error = collected.refused[0]
        others = f"; {source} holds no other annotations" if source.is_dir() else ""
        raise DatasetError(error.message + others, error.hint)
    raise DatasetError(
        f"{source} holds no annotations", f"give an export of {_FORMATS}, or a table of events"
    )


def _check_classes(source: Path, annotations: Sequence[Annotation]) -> None:
    """Raise DatasetError if the labels seem to be free text, since most of them occur once."""
    counts = Counter(event.label for event in annotations if event.label not in ("", NONE))
    single = [label for label, count in counts.items() if count == 1]
    if len(single) >= max(_MANY_CLASSES, len(counts) / 2):
        raise DatasetError(
            f"{source} has {len(counts):,} classes, and {len(single):,} of them have one event, as "
            f"{listed(label[:40] for label in single[:3])}",
            "name the column or tier that holds the behaviours: --column label=NAME",
        )


def _messages(
    source: Path, collected: _Collected, annotations: Sequence[Annotation], dropped: Sequence[str]
) -> Iterator[tuple[int, str]]:
    """Yield the log level and the text of each message on what was read and what was left out."""

    def short(place: str) -> str:
        return place.removeprefix(f"{source if source.is_dir() else source.parent}/")

    events = {event[:4] for event in annotations if event.label not in ("", NONE)}
    recordings = {event.video for event in annotations if event.label}
    read = [export for export in collected.exports if export.watched or export.annotations]
    classes = {label for *_, label in events}
    head = (
        f"{source.name}: {counted(len(events), 'event')} of "
        f"{counted(len(classes), 'behaviour')} in {counted(len(recordings), 'recording')}"
    )
    alike: dict[str, list[str]] = defaultdict(list)
    for export in read:
        how = "; ".join(dict.fromkeys([f"read as {export.form}", *export.notes]))
        alike[how].append(short(export.place))
    if len(read) == 1 and read[0].place == str(source):
        lines = [f"{head}, {next(iter(alike))}"]
    else:
        lines = [head, *(f"{listed(places, 3, quoted=False)}: {how}" for how, places in alike.items())]
        if len(alike) > _MOST_LINES:
            lines[_MOST_LINES + 1 :] = [f"and {len(alike) - _MOST_LINES:,} more"]
    if collected.unknown:
        names = listed(map(short, collected.unknown), quoted=False)
        lines.append(f"{counted(len(collected.unknown), 'file')} of no known format left out: {names}")
    yield logging.INFO, "\n  ".join(lines)
    left_out = [*dropped, *(f"{error.message} ({error.hint})" for error in collected.refused)]
    yield from ((logging.WARNING, f"left out: {sentence}") for sentence in left_out[:_MOST_LINES])
    if len(left_out) > _MOST_LINES:
        yield logging.WARNING, f"{len(left_out) - _MOST_LINES:,} more are left out; -v names them"
        yield from ((logging.DEBUG, f"left out: {sentence}") for sentence in left_out[_MOST_LINES:])
    if predicted := [short(export.place) for export in read if export.predicted]:
        names = listed(predicted, quoted=False)
        yield (
            logging.WARNING,
            f"nobody has changed the predictions in {names}: these events are model-labelled",
        )
