"""Joins the rows of one clip, and refuses labels that contradict each other."""

import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.datasets.label_sets import NONE, cell_of, labels_in
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.grouping import grouped
from cocon.own.labels.cells import combined_labels
from cocon.own.labels.doubts import advice_to_separate
from cocon.own.tables.columns import Row
from cocon.own.tables.group_column import without_padding


def merge_repeated(videos: Sequence[Video]) -> list[Video]:
    """Return one video for all rows of a clip, with all their labels.

    Raises:
        DatasetError: the rows of a clip have different splits or groups, or one denies its labels.
    """
    merged: dict[tuple[str, str], Video] = {}
    for video in videos:
        key = video.id, str(video.location)
        first = merged.setdefault(key, video)
        has_other_split = any(video.splits.values()) and video.splits != first.splits
        first_line = first.origin.rpartition(", ")[2]
        if has_other_split or video.group not in ("", first.group, video.id):
            raise DatasetError(
                f"{video.origin}: {video.id} has another {'split' if has_other_split else 'group'} than in "
                f"{first_line}",
                "write the same in all rows of a clip",
            )
        if video.label in ("", first.label):
            continue
        if NONE in (first.label, video.label) and labels_in(first.label, video.label):
            raise DatasetError(
                f"{video.origin}: {video.id} has a label in one row, and none in another ({first_line})",
                "delete the wrong row",
            )
        label = cell_of(labels_in(first.label, video.label)) if first.label else video.label
        merged[key] = replace(first, label=label)
    return list(merged.values())


def check_one_label(videos: Sequence[Video], *, literal: bool = False, hint: str = "") -> None:
    """Check that no video has several labels.

    Args:
        videos: one for each row of a table.
        literal: the text of a cell is one label, whatever it is.
        hint: the advice to give, in the place of that for a training.

    Raises:
        DatasetError: a video has several labels. The message names its line.
    """
    cells = {video.label for video in videos}
    combined = {} if literal else combined_labels(cells)
    first_by_id: dict[str, Video] = {}
    for video in (video for video in videos if video.label):
        if video.label in combined:
            more = sum(other.label in combined for other in videos) - 1
            parts = " and ".join(combined[video.label])
            message = f"{video.origin}: '{video.label}' is several labels, {parts}"
            if more:
                message += f"; so {'are' if more > 1 else 'is'} {more:,} more"
            raise DatasetError(
                message,
                hint
                or f"to learn each of them, {advice_to_separate(cells)}; to make each combination a class, "
                "write 'literal_labels: true' in the settings of the dataset",
            )
        other = first_by_id.setdefault(video.id, video)
        if other.label != video.label and other.location == video.location:
            raise DatasetError(
                f"{video.origin}: {video.id} has several labels, '{video.label}' here and '{other.label}' in "
                f"{other.origin.rpartition(', ')[2]}",
                hint
                or f"to learn all labels, {advice_to_separate(cells)}; of several observers, choose one with "
                "--column reference=NAME; or keep one row, or give each a range in 'start' and 'end'",
            )


def spell_alike(rows: Sequence[Row], column: str, source: Path) -> None:
    """Unify, in place, the values of a column that differ only in their Unicode form.

    Groups may also differ in the zeros of a number.

    Args:
        rows: the rows of a table.
        column: "label" or "group".
        source: the table or folder, for messages.

    Raises:
        DatasetError: two words differ in capitals or blanks only.
    """
    seen: dict[str, str] = {}
    forms: dict[str, set[str]] = {}
    # Groups that are named after their single video may be similar, as file names can be. The video may have
    # moved since.
    files = (row.get("video", "") for _, row in rows if column == "group")
    file_stems = {unicodedata.normalize("NFC", file.rpartition(".")[0]) for file in files}
    if column == "group":
        file_stems |= {
            unicodedata.normalize("NFC", row[column]) for _, row in rows if "/" in row.get(column, "")
        }
    for word in sorted({row.get(column, "") for _, row in rows}):
        composed = unicodedata.normalize("NFC", word)
        forms.setdefault(composed, set()).add(word)
        other = seen.setdefault("".join(composed.lower().split()), composed)
        if other != composed and not {other, composed} <= file_stems:
            raise DatasetError(
                f"{source} has the {column}s '{other}' and '{composed}'",
                f"write one {'class' if column == 'label' else column} in one way everywhere",
            )
    replacements = {word: composed for composed, words in forms.items() if len(words) > 1 for word in words}
    if column == "group":
        replacements |= _with_numbers_alike(forms, file_stems)
    if replacements:
        for _, row in rows:
            row[column] = replacements.get(row[column], row[column])


def _with_numbers_alike(forms: Mapping[str, set[str]], file_stems: set[str]) -> dict[str, str]:
    """Map groups such as ``4``, ``04`` and ``4.0`` to the shortest of them, unless they all name files."""
    spellings = grouped(sorted(forms, key=len), without_padding)
    return {
        word: groups[0]
        for groups in spellings.values()
        if len(groups) > 1 and not file_stems.issuperset(groups)
        for group in groups
        for word in forms[group]
    }
