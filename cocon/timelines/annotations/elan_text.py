"""Reads ELAN's export as tab-delimited text, which has a row per annotation or a column per tier.

Each of begin, end and duration may be there in up to three forms: 0:01:02.500, 62.5 and 62500.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.errors import DatasetError
from cocon.grouping import sets_by_key
from cocon.own.labels.files import is_video
from cocon.own.tables.columns import named
from cocon.own.tables.time_columns import SECONDS_OF, UNITS, is_time
from cocon.text.tables import Sheet, cell_text
from cocon.text.times import parse_time
from cocon.timelines.annotations.annotation import Annotation, Context
from cocon.timelines.annotations.tiers import SCORE, Tiers, is_remark

_TIME_COLUMN = re.compile(r"(Begin Time|End Time|Duration) - (.+)")
_FILE_COLUMNS = ("File", "File Path")
#: Matches a line above the rows, such as "#file:///lab/a.mp4 -- offset: 500, duration: ..."
_MEDIA = re.compile(r"#(.+?) -- offset")
#: Match the name and the values of a tier with our scores. An event that was added in ELAN has no score.
_SCORES_OF = re.compile(rf"(.+?)( \({SCORE}\))+")
_OUR_SCORE = re.compile(r"[01]\.\d\d|")
#: The forms of one time differ by less than so many seconds.
_SAME = 0.0015


class _Entry(NamedTuple):
    """The cells of one annotation. ``file`` is its ``.eaf`` file, if the export is of several."""

    line: int
    tier: str
    begin: str
    end: str
    value: str
    file: str


def read_elan_text(sheet: Sheet, top: Sequence[tuple[int, list[str]]], context: Context) -> Tiers | None:
    """Return the annotations of a sheet, or None if it is no text export of ELAN.

    Args:
        sheet: the table.
        top: its first rows, with their line numbers.
        context: the videos, and the tiers that the user has named.

    Raises:
        DatasetError: the video is not found, or a row is not like the first ones.
    """
    first_rows = [list(map(cell_text, cells)) for _, cells in top if not cells[0].startswith("#")]
    if first_rows and _is_header(first_rows[0]):
        entries = list(_by_columns(sheet))
        scale = 0.001 if first_rows[0][0].endswith("- msec") else 1.0
    elif first_rows and (places := _places(first_rows)):
        entries = list(_by_rows(sheet, *places))
        scale = 0.001 if all((entry.begin + entry.end).isdecimal() for entry in entries) else 1.0
    else:
        return None
    scale = SECONDS_OF.get(UNITS.get(context.columns.unit, ""), scale)
    export = _with_chosen_tiers(sheet.place, entries, context)
    if scale == 0.001:
        export.notes.append("times are milliseconds")
    media = [match[1] for _, cells in top if (match := _MEDIA.match(cells[0]))]
    linked = next(filter(is_video, media), "")
    videos: dict[str, str] = {}
    for line, tier, begin, end, value, file in entries:
        where = f"{sheet.place}, line {line}"
        if file not in videos:
            by_link = linked and not file and context.names.match(linked, where)
            videos[file] = by_link or context.video_of(Path(file.replace("\\", "/")) if file else sheet.path)
            export.watched.setdefault(videos[file], where)
        if not (is_time(begin) and is_time(end)):
            raise DatasetError(f"{where}: '{begin}' and '{end}' are not begin and end", "correct the line")
        if tier in export.values:
            times = parse_time(begin, scale), parse_time(end, scale)
            export.note(tier, Annotation(videos[file], *times, value, where))
    return export


def _with_chosen_tiers(place: str, entries: Sequence[_Entry], context: Context) -> Tiers:
    """Return an empty export that knows which tiers to read.

    The text has neither the author nor the types of tiers, so a timeline of ours is told by its scores.
    """
    values = sets_by_key((entry.tier, entry.value) for entry in entries)
    score_tiers = {
        tier: match[1]
        for tier, texts in values.items()
        if (match := _SCORES_OF.fullmatch(tier)) and any(texts) and all(map(_OUR_SCORE.fullmatch, texts))
    }
    export = Tiers("ELAN, tab-delimited text", place, ours=bool(score_tiers), own=set(score_tiers.values()))
    tiers = [tier for tier in values if tier not in score_tiers]
    remarks = [tier for tier in tiers if tier not in export.own and is_remark(tier, values[tier])]
    export.choose(tiers, remarks, context.columns)
    return export


def _is_header(cells: Sequence[str]) -> bool:
    """Return whether a row is ELAN's header. With ``label`` or ``video`` it is that of a table of events."""
    has_times = cells[0].startswith("Begin Time - ") and any(cell.startswith("End Time - ") for cell in cells)
    return has_times and not named(cells, ["label", "video"])


def _body(sheet: Sheet) -> Iterator[tuple[int, list[str]]]:
    return (
        (line, list(map(cell_text, cells))) for line, cells in sheet.rows() if not cells[0].startswith("#")
    )


def _by_columns(sheet: Sheet) -> Iterator[_Entry]:
    """Yield the annotations of an export with a column per tier."""
    rows = _body(sheet)
    _, titles = next(rows)
    end = next(title for title in titles if title.startswith("End Time - "))
    tiers = [
        title for title in titles if title and not _TIME_COLUMN.match(title) and title not in _FILE_COLUMNS
    ]
    for line, cells in rows:
        row = dict.fromkeys(titles, "") | dict(zip(titles, cells, strict=False))
        file = row.get("File Path") or row.get("File", "")
        yield from (_Entry(line, tier, cells[0], row[end], row[tier], file) for tier in tiers if row[tier])


def _by_rows(sheet: Sheet, begin: int, end: int, value: int) -> Iterator[_Entry]:
    """Yield the annotations of an export with a row for each, given the indices of three columns."""
    for line, cells in _body(sheet):
        file = next((cell for cell in reversed(cells[value + 1 :]) if cell.lower().endswith(".eaf")), "")
        cells += [""] * (value + 1 - len(cells))
        yield _Entry(line, cells[0], cells[begin], cells[end], cells[value], file)


def _places(rows: Sequence[Sequence[str]]) -> tuple[int, int, int] | None:
    """Return the columns of begin, end and value, if rows have tier, perhaps participant, times and value."""
    if not all(map(_begins_with_tier, rows)):
        return None
    candidates = []
    for begin in (2, 1):  # with a column of participants, and without
        forms = 1
        while forms < 3 and all(_are_same(row[begin : begin + forms + 1 : forms]) for row in rows):
            forms += 1
        end = begin + forms
        rest = end + forms
        if not all(len(row) > end and is_time(row[begin]) and is_time(row[end]) for row in rows):
            continue
        lengths = [parse_time(row[end]) - parse_time(row[begin]) for row in rows]
        durations = [parse_time(row[rest]) if len(row) > rest and is_time(row[rest]) else -1 for row in rows]
        if all(
            duration >= 0 and abs(length - duration) < _SAME
            for length, duration in zip(lengths, durations, strict=True)
        ):
            return begin, end, rest + forms
        # Without a duration, only the empty participant or ELAN's three decimals tell it from other tables.
        is_elan = all(re.search(r"\.\d{3}$", row[begin]) for row in rows) or not any(row[1] for row in rows)
        if is_elan and min(lengths) >= 0 and all(len(row) > rest for row in rows):
            candidates.append((begin, end, rest))
    return candidates[-1] if candidates else None


def _begins_with_tier(row: Sequence[str]) -> bool:
    """Return whether the first cell can be the name of a tier.

    A number can be one only as in our timelines: without a participant, and repeated as the value.
    """
    if is_time(row[0]):
        return row[0] in row[4:] and not row[1]
    return bool(row[0]) and not is_video(row[0])


def _are_same(cells: Sequence[str]) -> bool:
    """Return whether two cells are one time in two forms."""
    if len(cells) < 2 or cells[0] == cells[1] or not all(map(is_time, cells)):
        return False
    return abs(parse_time(cells[0]) - parse_time(cells[1], 0.001 if cells[1].isdecimal() else 1.0)) < _SAME
