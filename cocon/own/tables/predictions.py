"""Tells our own predictions from labels, video by video, whichever program has saved them since.

A model that learned from them would confirm itself, and one that was scored on them would be right. So each
video's prediction is written with a seal, the hash of what it says. While that fits, nobody has corrected it.
"""

import logging
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path

from cocon.datasets.label_sets import NONE
from cocon.errors import DatasetError
from cocon.files import fingerprint, from_spreadsheet_cell
from cocon.migrations.predictions import is_noted_as_written
from cocon.own.tables.columns import named, with_safe_times
from cocon.text.messages import log_once
from cocon.text.tables import Table
from cocon.text.terminal import printable
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)

#: The name of the column, the property or the comment that has the seal.
SEAL = "cocon_prediction"
_TO_CONFIRM = "empty the scores of the videos that you have checked"
_PROBABILITY = re.compile(r"0([.,]\d+)?|1([.,]0+)?")

_Events = Iterable[Sequence[str | float]]
_Rows = Sequence[Mapping[str, str]]


class PredictionsError(DatasetError):
    """A file has nothing but a model's predictions. Beside other annotations it is only a warning."""

    def __init__(self, place: Path | str, hint: str = "correct them and save the file") -> None:
        super().__init__(f"{place} has only predictions, which nobody has corrected", hint)


def sealed(rows: _Rows) -> list[dict[str, str]]:
    """Return the rows of one video's or person's prediction as a file gets them."""
    seal = _seal_of_rows(rows)
    return [with_safe_times(row) | {SEAL: seal} for row in rows]


def seal_of(events: _Events) -> str:
    """Return the seal of some starts, ends and labels. The word keeps spreadsheets from reading a number."""
    return f"model {fingerprint(sorted({tuple(map(_value_of, event)) for event in events}))}"


def _seal_of_rows(rows: _Rows) -> str:
    events = (row for row in rows if row["label"] not in ("", NONE))  # the background follows from them
    return seal_of((row.get("start", ""), row.get("end", ""), row["label"]) for row in events)


def _value_of(cell: str | float) -> str:
    """Return one text for all ways in which a spreadsheet saves a cell, such as 1.50 and 1,5."""
    text = from_spreadsheet_cell(str(cell)).strip().lower().replace(",", ".")
    return str(float(text)) if re.fullmatch(r"-?\d+(\.\d+)?(e[+-]?\d+)?", text) else text


def refuse_untouched(path: Path, seal: str, events: _Events) -> None:
    """Raise PredictionsError if nobody has changed a file of ours about one video. ``seal`` may be empty."""
    is_untouched = seal == seal_of(events) if seal else is_noted_as_written(path)
    if is_untouched and not _is_confirmed(path):
        raise PredictionsError(path)


def _is_confirmed(path: Path) -> bool:
    """Return whether somebody has added an empty line at the end of a file. WebVTT often ends so anyway."""
    return path.suffix.lower() != ".vtt" and path.read_bytes().endswith((b"\n\n", b"\n\r\n"))


def drop_predicted_rows(table: Table, label_columns: Collection[str] = ()) -> None:
    """Remove the videos that nobody has corrected, or confirmed by emptying a score, and warn of them.

    All stay if the user has named other ``label_columns`` than that of the predictions.

    Raises:
        PredictionsError: no other video is left.
        DatasetError: the table has predictions without seals, and may have been corrected only in part.
    """
    if label_columns and "label" not in label_columns:
        return
    columns = named(table.columns, ["video", "start", "end", "label", "score", "reason", "true_label", SEAL])
    is_ours = SEAL in columns or ("score" in columns and columns.keys() & {"reason", "true_label"})
    if not (is_ours and columns.keys() >= {"video", "label"}):
        return
    videos = defaultdict(list)
    for row in table.peek().values():
        videos[row[columns["video"]]].append({name: row[column] for name, column in columns.items()})
    predicted = {video for video, rows in videos.items() if _fit_their_seals(rows)}
    lacks_seals = _lack_seals(videos.values())
    is_untouched = is_noted_as_written(table.path) if lacks_seals else 0 < len(predicted) == len(videos)
    if (is_untouched or lacks_seals) and _is_confirmed(table.path):
        return
    if is_untouched:
        raise PredictionsError(table.place, f"correct those that are wrong, and {_TO_CONFIRM}")
    if lacks_seals and len(videos) > 1:
        raise DatasetError(
            f"{table.place} has a model's predictions, and does not show which of them were checked",
            f"{_TO_CONFIRM}, and delete the rows of the others",
        )
    if predicted:
        table.drop_rows(columns["video"], predicted)
        names = f"{counted(len(predicted), 'video')} ({listed(sorted(predicted), 3, quoted=False)})"
        warning = f"left out: in {table.place}, nobody has corrected the predictions for {names}"
        log_once(log, logging.WARNING, table.path.absolute(), f"{printable(warning)}; {_TO_CONFIRM}")


def _lack_seals(videos: Collection[_Rows]) -> bool:
    """Return whether a video has probabilities and no seal. Among a user's grades, 1 is no probability."""
    scores = [row["score"] for rows in videos for row in rows if row.get("score")]
    probabilities = [score for score in scores if _PROBABILITY.fullmatch(score)]
    unsealed = set(probabilities) if 2 * len(probabilities) > len(scores) else set()
    return any(all(row.get("score") in unsealed and not row.get(SEAL) for row in rows) for rows in videos)


def _fit_their_seals(rows: _Rows) -> bool:
    """Return whether a video's rows are as we wrote them. Each of its persons has a seal."""
    seals = {row.get(SEAL) for row in rows}
    fit = all(seal == _seal_of_rows([row for row in rows if row.get(SEAL) == seal]) for seal in seals)
    return fit and all(row.get("score") != "" for row in rows if row["label"])
