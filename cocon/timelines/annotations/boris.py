"""Reads BORIS's exports: aggregated (a row per event), and tabular (a row per start and per stop).

Its times run through all media files of an observation, one after the other, and include the time offset.
"""

import math
import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import accumulate, pairwise
from pathlib import Path

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import named
from cocon.signals.recordings import duration
from cocon.text.dialects import Rows
from cocon.text.tables import cell_text
from cocon.text.times import parse_time
from cocon.text.words import listed
from cocon.timelines.annotations.annotation import Annotation, Context, Export
from cocon.timelines.annotations.observers import observer_column
from cocon.timelines.annotations.rates import RATE_HINT, check_rate
from cocon.timelines.annotations.video_names import VideoNames
from cocon.video import VideoError

_MEDIA = ("mediafilename", "mediafilepath", "mediafile")
_PLAYER = re.compile(r"\|?\s*player #(\d+):?\s*", re.IGNORECASE)
_NO_FILE = ("", "NA", "Not found")
#: BORIS writes these columns before the user's independent variables, and all its others behind them.
_LEADING_COLUMNS = ("observationid", "source", "timeoffsets", "mediadurations", "totallength", "mediafile")
_NOBODY = "No focal subject"
#: Programs disagree on the length of a file by up to so many seconds.
_SLACK = 1.0
_NEWER_VERSION_HINT = "export it with BORIS 8 or later, which lists all files and their lengths"

_Row = dict[str, str]
"""The cells by :func:`_key` of their column."""


@dataclass
class _Observation:
    """One observation of BORIS.

    Attributes:
        rows: the file and line of each row, and its cells.
        players: the media files of each player, if the lines above the table list them.
        offset: the time offset in seconds, if these lines give it.
        where: the file and line that name the media, for messages.
    """

    rows: list[tuple[str, _Row]] = field(default_factory=list)
    players: dict[str, list[str]] = field(default_factory=dict)
    offset: float | None = None
    where: str = ""


@lru_cache(maxsize=1024)  # every row is asked whether it is a header
def _key(column: str) -> str:
    """Normalise a column's name: ``Start (s)`` gives ``starts``, also after R or pandas have renamed it."""
    return re.sub(r"[\W_]", "", column.lower()).replace("behaviour", "behavior")


def is_header(cells: Sequence[str]) -> bool:
    """Return whether a row names the columns of one of BORIS's exports."""
    keys = set(map(_key, cells))
    has_times = {"starts", "stops"} <= keys or ("time" in keys and bool(keys & {"status", "behaviortype"}))
    is_plain = {"video", "label"} <= keys
    return "behavior" in keys and has_times and bool(keys & {*_MEDIA, "observationid"}) and not is_plain


def read_boris(place: str, rows: Rows, context: Context) -> Export:
    """Return the events of all observations of a table.

    Args:
        place: names the table in messages.
        rows: its numbered rows, among which :func:`is_header` has found the header.
        context: the videos, and the columns that the user has named.

    Raises:
        DatasetError: a time is none, starts and stops do not pair, a video is not found, or it is not known
            where one media file ends and the next begins.
    """
    preamble, titles = _preamble(place, rows)
    columns = _keys(titles)
    export = Export(f"BORIS, {'aggregated' if 'starts' in columns else 'tabular'} events", place)
    labels = _label_columns(titles, context.columns, export)
    observer = _observer_column(titles, context.columns, export)
    observations: dict[str, _Observation] = {}
    for line, cells in rows:
        where = f"{place}, line {line}"
        if is_header(cells):  # of exports that were joined
            columns = _keys(cells)
            continue
        if any(map(cell_text, cells[len(columns) :])):
            raise DatasetError(f"{where}: more cells than columns", "correct the line")
        row = dict.fromkeys(columns, "") | dict(zip(columns, map(cell_text, cells), strict=False))
        row["behavior"] = unicodedata.normalize("NFC", row["behavior"])
        # Without a name of the observation, nothing says that files follow each other.
        name = row.get("observationid", "" if preamble.players else _media(row))
        new = _Observation([], preamble.players, preamble.offset, preamble.where or where)
        observations.setdefault(name, new).rows.append((where, row))
    if not observations and preamble.players:  # The videos were watched, and nothing happened.
        observations[""] = preamble
    for observation in observations.values():
        _read_observation(observation, labels, observer, context.names, export)
    return export


def _keys(titles: Sequence[str]) -> list[str]:
    """Return the key of each column. A variable that has the name of one of BORIS's columns is not read."""
    keys = list(map(_key, titles))
    return [
        "" if key in _LEADING_COLUMNS and key in keys[:number] else key for number, key in enumerate(keys)
    ]


def _label_columns(titles: Sequence[str], columns: Columns, export: Export) -> list[str]:
    asked = named(titles, columns.label)
    export.named |= asked.keys()
    export.notes.append(f"{listed(asked.values() or ['Behavior'])} gives the label")
    return list(map(_key, asked.values())) or ["behavior"]


def _observer_column(titles: Sequence[str], columns: Columns, export: Export) -> str:
    asked = named(titles, [columns.observer])
    export.named |= asked.keys()
    title = asked.get(columns.observer) or observer_column(titles)
    if title:
        export.notes.append(f"'{title}' gives the observer")
    return _key(title)


def _preamble(place: str, rows: Rows) -> tuple[_Observation, list[str]]:
    """Consume the rows up to the header. Return what they say, and the titles of the columns."""
    above = _Observation()
    for line, cells in rows:
        if is_header(cells):
            return above, list(map(cell_text, cells))
        name, value, *_ = [*filter(None, map(cell_text, cells)), "", ""]
        if (player := _PLAYER.fullmatch(name)) and value:
            above.players.setdefault(player[1], []).append(value)
            above.where = above.where or f"{place}, line {line}"
        elif _key(name) == "timeoffsets":
            above.offset = _seconds(value or "0", f"{place}, line {line}")
    raise AssertionError("the caller has seen the header")


def _read_observation(
    observation: _Observation, labels: Sequence[str], observer: str, names: VideoNames, export: Export
) -> None:
    """Add the events of an observation to the export, split at the borders of its media files."""
    where, first_row = observation.rows[0] if observation.rows else (observation.where, {})
    offset = (
        _seconds(first_row["timeoffsets"], where)
        if first_row.get("timeoffsets")
        else observation.offset or 0.0
    )
    if offset:
        export.notes.append("the time offset is subtracted")
    elif "timeoffsets" not in first_row and observation.offset is None:
        export.notes.append(
            "it does not state the time offset, which is assumed to be 0 (if there is one, export with BORIS "
            "8.22.17 or later)"
        )
    videos, begins = _files(observation, first_row, names, export)
    for video in videos:
        export.watched.setdefault(video, observation.where)
    for start, end, row, where in _events(observation.rows):
        if not row["behavior"]:
            raise DatasetError(f"{where}: the behavior is empty", "correct the line, or delete it")
        name = row.get("observationid", "")
        scorer = row.get(observer, "") if observer else ""
        subject = row.get("subject", "").replace(_NOBODY, "")
        start = round(start - offset, 6)
        end = round(end - offset, 6)
        for video, (begin, until) in zip(videos, pairwise([-math.inf, *begins[1:], math.inf]), strict=True):
            if begin <= start < until or start < begin < end:
                file_start = max(begin, 0.0)
                times = max(start, begin) - file_start, min(end, until) - file_start
                for label in filter(None, (row.get(column) for column in labels)):
                    export.add(Annotation(video, *times, label, where, scorer, subject, observation=name))


def _files(
    observation: _Observation, first_row: _Row, names: VideoNames, export: Export
) -> tuple[list[str], list[float]]:
    """Return the videos of the first player in their order, and the second at which each begins."""
    players = observation.players or _players_in(first_row.get("source", ""))
    if len(players) > 1:
        export.notes.append("of several players the first is labelled")
    if players:
        videos = [names.find(file.strip(), observation.where) for file in players[min(players)]]
    else:
        # Only the rows name files, and so none in which nothing happens.
        by_time = sorted(observation.rows, key=lambda row: _start(*row))
        mentioned = (names.find(_media(row), where) for where, row in by_time if _media(row) not in _NO_FILE)
        videos = list(dict.fromkeys(mentioned))
    if not videos:
        raise DatasetError(
            f"{observation.where}: the observation has no media file", "export observations of videos only"
        )
    stated_lengths = first_row.get("mediadurations", "").split("|")[0].rstrip("; ").split(";")
    total = first_row.get("totallength", "") if not players and "observationid" in first_row else ""
    wrong_rate = ""
    if len(videos) == 1:
        frame_rate = re.split("[;|]", first_row.get("fps") or first_row.get("fpsframes", ""))[0]
        length = stated_lengths[0] or first_row.get("totallength", "")
        wrong_rate = check_rate(export, names.folder / videos[0], frame_rate, length)
    if len(videos) == 1 and total in _NO_FILE:
        return videos, [0.0]
    if players and len(stated_lengths) == len(videos):
        lengths = [_seconds(length, observation.where) for length in stated_lengths]
    else:
        lengths = [_length(names.folder / video, observation.where) for video in videos]
    if total not in _NO_FILE and _seconds(total, observation.where) > sum(lengths) + _SLACK * len(videos):
        if wrong_rate:
            raise DatasetError(wrong_rate, RATE_HINT)
        raise DatasetError(
            f"{observation.where}: the observation lasts {total} s, but {' and '.join(videos)} only "
            f"{sum(lengths):.1f} s; a media file without events may come before",
            _NEWER_VERSION_HINT,
        )
    return videos, [0.0, *accumulate(lengths[:-1])]


def _players_in(source: str) -> dict[str, list[str]]:
    """Return the media files of each player, from a cell such as ``player #1:a.mp4;b.mp4``."""
    _, *parts = _PLAYER.split(source)
    return {
        player: [file for file in files.split(";") if file.strip()]  # Some versions end each with "; ".
        for player, files in zip(parts[::2], parts[1::2], strict=True)
    }


def _length(video: Path, where: str) -> float:
    try:
        return duration(video)
    except VideoError as error:
        raise DatasetError(
            f"{where}: the length of {video} is needed: {error.message}", _NEWER_VERSION_HINT
        ) from None


def _events(rows: Sequence[tuple[str, _Row]]) -> Iterator[tuple[float, float, _Row, str]]:
    """Yield the start, the end, the row and the place of each event.

    A STOP ends the START that has the same subject, behaviour and modifiers.
    """
    begun: dict[tuple[str, ...], tuple[float, str]] = {}
    # A spreadsheet may have sorted the rows by another column.
    for where, row in sorted(rows, key=lambda row: _start(*row)):
        time = _start(where, row)
        label = row["behavior"]
        kind = (row.get("behaviortype") or row.get("status", "")).upper()
        key = label, row.get("subject", ""), *(row[name] for name in row if name.startswith("modifier"))
        if kind == "POINT":
            yield time, time, row, where
        elif "stops" in row:
            yield time, _seconds(row["stops"], where), row, where
        elif kind == "START" and key not in begun:
            begun[key] = time, where
        elif kind == "STOP" and key in begun:
            start, start_place = begun.pop(key)
            yield start, time, row, start_place
        elif kind == "START":
            raise _unpaired(begun[key][1], label, "START", "STOP")
        elif kind == "STOP":
            raise _unpaired(where, label, "STOP", "START")
        else:
            raise DatasetError(f"{where}: '{kind}' is not START, STOP or POINT", "correct the line")
    for (label, *_), (_, where) in begun.items():
        raise _unpaired(where, label, "START", "STOP")


def _unpaired(where: str, label: str, kind: str, other: str) -> DatasetError:
    return DatasetError(
        f"{where}: the {kind} of '{label}' has no {other}", "let BORIS fix unpaired events, and export again"
    )


def _media(row: _Row) -> str:
    return next((row[column] for column in _MEDIA if column in row), "")


def _start(where: str, row: _Row) -> float:
    return _seconds(row["starts" if "stops" in row else "time"], where)


def _seconds(cell: str, where: str) -> float:
    try:
        return -parse_time(cell[1:]) if cell.startswith("-") else parse_time(cell)
    except ValueError:
        raise DatasetError(f"{where}: '{cell}' is not a time", "write seconds, as 62.5") from None
