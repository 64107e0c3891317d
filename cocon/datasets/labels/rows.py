"""Joins the rows of one clip, and refuses labels that contradict each other."""

import unicodedata
from collections.abc import Collection, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.columns import Row
from cocon.datasets.labels.cells import combined_labels, manifest_cells
from cocon.datasets.labels.doubts import advice_to_separate
from cocon.datasets.labels.sets import NONE, cell_of, labels_in
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError


def with_label_sets(
    rows: Sequence[Row], columns: Columns, classes: Collection[str], source: Path
) -> list[Row]:
    """Return the rows of a training with their labels as a manifest holds them.

    Args:
        rows: all rows of a table.
        columns: what the user says about the separator and about empty cells.
        classes: labels that are known to be single ones.
        source: the table or folder, for messages.

    Raises:
        DatasetError: a label has two spellings.
    """
    cells = manifest_cells((row["label"] for _, row in rows), columns, classes)
    spellings = {label: {"label": label} for label in labels_in(*cells.values())}
    spell_alike(list(spellings.items()), "label", source)
    for written, cell in cells.items():
        if cell:
            cells[written] = cell_of(spellings[label]["label"] for label in labels_in(cell))
    return [(where, row | {"label": cells[row["label"]]}) for where, row in rows]


def joined_rows(rows: Sequence[Row], keys: Sequence[str]) -> list[Row]:
    """Return the first row of each clip, which its cells in the columns ``keys`` name, with all labels."""
    first_rows: dict[tuple[str, ...], Row] = {}
    for where, row in rows:
        _, first = first_rows.setdefault(tuple(row[key] for key in keys), (where, row))
        if not first["label"]:
            first["label"] = row["label"]
        elif row["label"] not in ("", first["label"]):
            first["label"] = cell_of(labels_in(first["label"], row["label"]))
    return list(first_rows.values())


def check_observers_agree(rows: Sequence[Row], keys: Sequence[str]) -> None:
    """Raise DatasetError if two rows whose cells in the columns ``keys`` are equal have different labels."""
    first_rows: dict[tuple[str, ...], Row] = {}
    for where, row in rows:
        if not row["label"]:
            continue
        first_place, first = first_rows.setdefault(tuple(row[key] for key in keys), (where, row))
        if first["label"] != row["label"]:
            raise DatasetError(
                f"{where}: {row['video']} has the label '{row['label']}' here, and '{first['label']}' in "
                f"{first_place.rpartition(', ')[2]}",
                "choose one of the observers with --column reference=NAME",
            )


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
        if has_other_split or video.group not in (first.group, video.id):
            raise DatasetError(
                f"{video.origin}: {video.id} has another {'split' if has_other_split else 'group'} than in "
                f"{first_line}",
                "write the same in all rows of a clip",
            )
        if NONE in (first.label, video.label) and labels_in(first.label, video.label):
            raise DatasetError(
                f"{video.origin}: {video.id} has a label in one row, and none in another ({first_line})",
                "delete the wrong row",
            )
        if video.label:
            merged[key] = replace(first, label=cell_of(labels_in(first.label, video.label)))
    return list(merged.values())


def check_one_label(videos: Sequence[Video], *, literal: bool) -> None:
    """Check that no video has several labels.

    Args:
        videos: one for each row of a table.
        literal: the text of a cell is one label, whatever it is.

    Raises:
        DatasetError: a video has several labels. The message names its line.
    """
    cells = {video.label for video in videos}
    combined = {} if literal else combined_labels(cells)
    first_by_id: dict[str, Video] = {}
    for video in videos:
        if video.label in combined:
            more = sum(other.label in combined for other in videos) - 1
            parts = " and ".join(combined[video.label])
            message = f"{video.origin}: '{video.label}' is several labels, {parts}"
            if more:
                message += f"; so {'are' if more > 1 else 'is'} {more:,} more"
            advice = advice_to_separate(cells)
            raise DatasetError(
                message,
                f"to learn each of them, {advice}; to make each combination a class, write "
                "'literal_labels: true' in the settings of the dataset",
            )
        other = first_by_id.setdefault(video.id, video)
        if other.label != video.label and other.location == video.location:
            raise DatasetError(
                f"{video.origin}: {video.id} has several labels, '{video.label}' here and '{other.label}' in "
                f"{other.origin.rpartition(', ')[2]}",
                f"to learn all labels, {advice_to_separate(cells)}; of several observers, choose one with "
                "--column reference=NAME; or keep one row, or give each a range in 'start' and 'end'",
            )


def spell_alike(rows: Sequence[Row], column: str, source: Path) -> None:
    """Unify, in place, the values of a column that differ only in their Unicode form.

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
    if replacements:
        for _, row in rows:
            row[column] = replacements.get(row[column], row[column])
