"""Reads files of annotations in any supported format, and merges them into one list of events.

Each file or sheet is parsed into an :class:`Export`. Then what depends on several exports is resolved, such
as two observers of one recording. Last, the log says what was read and what was left out.
"""

import contextlib
import logging
import os
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.label_sets import labels_in
from cocon.errors import DatasetError
from cocon.files.file_managers import is_hidden
from cocon.own.tables.columns import check_found, known_names, usual_column
from cocon.own.tables.predictions import PredictionsError
from cocon.signals.recordings import signal_at
from cocon.text.json_rows import JSON_HINT
from cocon.text.messages import log_once
from cocon.text.tables import Sheet, open_sheets, open_table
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
from cocon.timelines.annotations.opinions import joined
from cocon.timelines.annotations.sample_labels import read_sample_labels
from cocon.timelines.annotations.saved_tables import SAVED_TIME_COLUMNS, join_saved_tables, saved_marks
from cocon.timelines.annotations.subtitles import read_subtitles
from cocon.timelines.annotations.tiers import Tiers, label_tiers
from cocon.timelines.annotations.video_names import VideoNames

log = logging.getLogger(__name__)

#: Files with these suffixes are mostly something else, so in a folder they need not even be text.
_AMBIGUOUS_SUFFIXES = (".txt", ".xls")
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
    *_AMBIGUOUS_SUFFIXES,
    *foreign.SUFFIXES,
)
#: The header is looked for among so many rows, since BORIS lists files and variables above it.
_FIRST_ROWS = 200
_FORMATS = "BORIS, ELAN, Label Studio, a 0/1 column per behaviour, WebVTT or SRT"
#: If this many classes have a single event, the labels are probably remarks or speech.
_FREE_TEXT_CLASSES = 50
#: At most so many lines are logged on what was read, and so many on what was not.
_MAX_LOG_LINES = 12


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
class _ParsedFiles:
    """The exports of some files, the errors of those that are refused, and the names of unknown ones."""

    exports: list[Export] = field(default_factory=list)
    refused: list[DatasetError] = field(default_factory=list)
    unknown: list[str] = field(default_factory=list)

    @property
    def used(self) -> list[Export]:
        """The exports that say something about a recording."""
        return [export for export in self.exports if export.watched or export.annotations]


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
    files = _files_to_parse(source, has_layout=bool(layout))
    unlikely_suffixes = (*_AMBIGUOUS_SUFFIXES, ".xml", *foreign.SUFFIXES)
    is_single_file = sum(path.suffix.lower() not in unlikely_suffixes for path in files) <= 1
    names = VideoNames(videos, {recording.id: recording.video for recording in layout})
    # The tables that the labelling page saves have fixed column names.
    columns = columns or Columns()
    if columns != Columns() and all(saved_marks(path, *SAVED_TIME_COLUMNS) for path in files):
        columns = Columns()
    context = Context(names, columns, source.is_dir(), is_single_file, literal, maybe_clips)

    parsed = _ParsedFiles()
    for path in files:
        _parse_file(path, context, parsed)
    exports = parsed.exports
    if not exports:
        _check_is_table(source, parsed, columns)
        return None
    check_found(source, columns, {name for export in exports for name in export.named})

    # Events can only be compared once each has its label, its observer, and its time in a recording.
    parsed.refused += label_tiers([export for export in exports if isinstance(export, Tiers)], columns)
    _name_observers(source, exports)
    move_to_recordings(exports, layout)
    # Where exports cover the same time, one wins: a later saved answer over an earlier one, and the reference
    # observer over the others.
    second_opinions = join_saved_tables(exports, columns.reference)
    second_opinions += take_second_opinions(exports, columns.reference)
    annotations = joined(exports)

    is_table = all(export.form == TABLE for export in exports)
    if not is_table and not any(event.label for event in annotations):
        raise DatasetError(f"{source} has no annotated recording", "annotate one, and export again")
    if not columns.label:
        _check_classes(source, annotations)
    _log_outcome(source, parsed, annotations, second_opinions)
    our_timelines = [export for export in exports if export.ours and export.form != TABLE]
    return Reading(
        annotations,
        classes={label for export in exports for label in export.classes},
        timelines={video for export in our_timelines for video in export.watched},
        is_table=is_table,
        is_complete=not (parsed.refused or parsed.unknown),
        second_opinions=second_opinions,
    )


def _files_to_parse(source: Path, *, has_layout: bool) -> list[Path]:
    """Return the files of a source, without Label Studio's configuration and the table of the layout."""
    files = [path for path in annotation_files(source) if not path.name.endswith(CONFIGURATION)]
    if has_layout and source.is_dir():
        return [path for path in files if path.stem != "layout"]
    return files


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
        folders[:] = [name for name in folders if not is_hidden(name)]
        paths += [
            Path(folder, name)
            for name in files
            if (name.lower().endswith(_SUFFIXES) or signal_at(Path(folder, name)))
            and not name.startswith((".", "~$"))  # Excel has it open
        ]
    return sorted(path for path in paths if path.is_file())


def _parse_file(path: Path, context: Context, parsed: _ParsedFiles) -> None:
    """Add what a file holds; a workbook has an export for each sheet."""

    def add(export: Export | None, place: str) -> None:
        if export is None:
            parsed.unknown.append(place)
        else:
            parsed.exports.append(export)

    suffix = path.suffix.lower()
    with _refusals_kept(parsed):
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
            export = read_label_studio(path, content, context)
            if export is None and not context.in_folder and _is_table_in_json(path, context.columns):
                with open_sheets(path) as (sheet,):
                    export = read_event_table(sheet, context)
            add(export, str(path))
        elif context.in_folder and (
            suffix == ".xml" or (suffix in _AMBIGUOUS_SUFFIXES and not _is_text(path))
        ):
            add(None, str(path))
        else:
            with open_sheets(path) as sheets:
                for sheet in sheets:
                    with _refusals_kept(parsed):
                        add(_read_sheet(sheet, context), sheet.place)


@contextlib.contextmanager
def _refusals_kept(parsed: _ParsedFiles) -> Iterator[None]:
    try:
        yield
    except (NoAnnotationsError, PredictionsError) as error:
        parsed.refused.append(error)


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


def _is_table_in_json(path: Path, columns: Columns) -> bool:
    """Return whether JSON is a list of objects that have a video or a label."""
    with contextlib.suppress(DatasetError), open_table(path, known_names(columns)) as table:
        return bool(columns.names or usual_column(table, "video") or usual_column(table, "label"))
    return False


def _check_is_table(source: Path, parsed: _ParsedFiles, columns: Columns) -> None:
    """Raise DatasetError unless a source without annotations may be a table of videos."""
    is_table = source.is_file() and (source.suffix.lower() != ".json" or _is_table_in_json(source, columns))
    if is_table and (not parsed.refused or any(isinstance(error, NoTimesError) for error in parsed.refused)):
        return
    if source.is_dir() and parsed.refused and all(isinstance(e, NoTimesError) for e in parsed.refused):
        raise DatasetError(
            f"the tables in {source} have no times, and a folder of tables is only for events in recordings",
            "for clips, give a single table; to join saved tables, put them into the working folder, and "
            "`cocon suggest results/NAME --output all.csv` writes one. For recordings, add start and end",
        )
    if parsed.refused:
        error = parsed.refused[0]
        others = f"; {source} holds no other annotations" if source.is_dir() else ""
        raise DatasetError(error.message + others, error.hint)
    if source.suffix.lower() == ".json":
        raise DatasetError(f"{source} is neither an export of Label Studio nor a list of videos", JSON_HINT)
    raise DatasetError(
        f"{source} holds no annotations", f"give an export of {_FORMATS}, or a table of events"
    )


def _check_classes(source: Path, annotations: Sequence[Annotation]) -> None:
    """Raise DatasetError if the labels seem to be free text, since most of them occur once."""
    counts = Counter(event.label for event in annotations if event.label not in ("", NONE))
    single = [label for label, count in counts.items() if count == 1]
    if len(single) >= max(_FREE_TEXT_CLASSES, len(counts) / 2):
        raise DatasetError(
            f"{source} has {len(counts):,} classes, and {len(single):,} of them have one event, as "
            f"{listed(label[:40] for label in single[:3])}",
            "name the column or tier that holds the behaviours: --column label=NAME",
        )


def _log_outcome(
    source: Path,
    parsed: _ParsedFiles,
    annotations: Sequence[Annotation],
    second_opinions: Sequence[SecondOpinion],
) -> None:
    """Log what was read, what was left out and what is in doubt, each once per source."""

    def log_note(level: int, text: str) -> None:
        log_once(log, level, source.absolute(), printable(text, keep="\n"))

    log_note(logging.INFO, "\n  ".join(_summary_lines(source, parsed, annotations)))

    left_out = [f"{error.message} ({error.hint})" for error in parsed.refused]
    for sentence in left_out[:_MAX_LOG_LINES]:
        log_note(logging.WARNING, f"left out: {sentence}")
    if len(left_out) > _MAX_LOG_LINES:
        log_note(logging.WARNING, f"{len(left_out) - _MAX_LOG_LINES:,} more are left out; -v names them")
    for sentence in left_out[_MAX_LOG_LINES:]:
        log_note(logging.DEBUG, f"left out: {sentence}")

    doubts = [doubt for export in parsed.exports for doubt in export.doubts]
    for doubt in [*second_opinions, *doubts][:_MAX_LOG_LINES]:
        log_note(logging.WARNING, printable(str(doubt)))


def _summary_lines(source: Path, parsed: _ParsedFiles, annotations: Sequence[Annotation]) -> list[str]:
    """Return the totals of the events, and a line for each set of files that were read in the same way."""
    events = {(row.video, row.start, row.end, label) for row in annotations for label in labels_in(row.label)}
    classes = {label for *_, label in events}
    recordings = {event.video for event in annotations if event.label}
    totals = (
        f"{source.name}: {counted(len(events), 'event')} of "
        f"{counted(len(classes), 'behaviour')} in {counted(len(recordings), 'recording')}"
    )
    files_by_format: dict[str, list[str]] = defaultdict(list)
    for export in parsed.used:
        description = "; ".join(dict.fromkeys([f"read as {export.form}", *export.notes]))
        files_by_format[description].append(_relative(export.place, source))

    if [export.place for export in parsed.used] == [str(source)]:
        (description,) = files_by_format
        lines = [f"{totals}, {description}"]
    else:
        lines = [totals]
        for description, files in islice(files_by_format.items(), _MAX_LOG_LINES):
            lines.append(f"{listed(files, 3, quoted=False)}: {description}")
        if len(files_by_format) > _MAX_LOG_LINES:
            lines.append(f"and {len(files_by_format) - _MAX_LOG_LINES:,} more")
    if parsed.unknown:
        names = listed((_relative(place, source) for place in parsed.unknown), quoted=False)
        lines.append(f"{counted(len(parsed.unknown), 'file')} of no known format left out: {names}")
    return lines


def _relative(place: str, source: Path) -> str:
    """Return the name of a file or sheet without the folder of the source."""
    folder = source if source.is_dir() else source.parent
    return place.removeprefix(f"{folder}/")
