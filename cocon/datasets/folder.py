"""Your own videos: a folder, and a table with the columns video, label, split (and group).

Instead of ``split`` the table may have ``split_1``, ``split_2``, ..., or the configuration says into how many
folds the videos are divided. Without a table, the folders say what a video shows.
"""

import logging
import os
import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path, PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.folder_table import table_from_folder
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, role_of
from cocon.datasets.published import Source
from cocon.datasets.splits import LEAVE_ONE_GROUP_OUT, folds_of
from cocon.errors import DatasetError
from cocon.files import VIDEO_SUFFIXES
from cocon.text.tables import cell_text, check_text, open_table
from cocon.text.words import from_latin_1, look_alike

log = logging.getLogger(__name__)

_ADVICE = "put the files below {videos}, or correct the column 'video' of the table"
#: with what else people call them; a column that a table may lack has no other name
COLUMNS = {
    "video": (
        *("videos", "video file", "video name", "video path", "path", "clip", "clip name", "clip path"),
        *("file", "files", "file name", "file path"),
    ),
    "label": ("labels", "label name", "class", "class name", "category", "action", "activity"),
    "split": ("splits", "subset", "set", "partition", "role", "phase"),
    "group": (),
}
_NUMBERED = re.compile(r"split (\d+)")
#: in a list of roles before the folds are dealt: the cell is empty, so the video is one to be divided
_DIVIDED = "divided"

_Row = tuple[str, dict[str, str]]
"""Where it stands, and its cells by column."""


def list_videos(settings: FolderDataset) -> list[Video]:
    """Every row of the table, or every video of the folder if the data set has no table.

    Paths in the column ``video`` are relative to the folder; on Windows they have back-slashes.

    Raises:
        DatasetError: when the folder, the table or a column is missing, columns of splits contradict each
            other or the folds, a split has an unknown name, a test video has no label, or one class is
            written in two ways.
    """
    if not settings.videos.is_dir():
        raise DatasetError(f"there is no folder {settings.videos}", "correct 'videos:' of this data set")
    columns, rows = _in_table(settings, settings.table) if settings.table else _in_folder(settings)
    column_of = _columns_of_splits(settings, columns)
    for column in ("label", "group"):
        _spell_alike(rows, column, settings.table or settings.videos)
    videos = [_video(settings, row, where, column_of) for where, row in rows]
    return _in_folds(settings, videos, "group" in columns) if settings.folds else videos


def _in_table(settings: FolderDataset, path: Path) -> tuple[list[str], list[_Row]]:
    """The columns and the rows of the table."""
    if not path.is_file():
        raise DatasetError(
            f"there is no table {path}",
            "write a CSV file with the header 'video,label,split' and one line per video, or leave out "
            "'table:' if the folders are the classes",
        )
    with open_table(path, COLUMNS) as table:
        if names := _columns_by_content(table.columns):
            table.name_columns(names)
        if settings.folds or any(map(_split_number, table.columns)):
            table.need("video", "label")
        else:
            table.need(
                *("video", "label", "split"),
                hint="it needs video,label,split; or split_1, split_2, ... for several splits; or no split, "
                "and 'folds: 5' in the settings of the data set",
            )
        columns = table.columns
        rows = [
            (f"{path}, line {line}", dict(zip(columns, map(cell_text, cells), strict=True)))
            for line, cells in table.rows()
        ]
        if not rows:
            raise DatasetError(f"{path} has no rows", "add one line per video: 'walk/a.mp4,walk,train'")
        return columns, rows


def _columns_by_content(cells: Sequence[str]) -> list[str]:
    """The columns of a table without their names, if its first line is clear; empty if it has names."""
    if "video" in cells or not any(cell.lower().endswith(VIDEO_SUFFIXES) for cell in cells):
        return []
    names = [
        "video" if cell.lower().endswith(VIDEO_SUFFIXES) else "split" if role_of(cell) else cell and "label"
        for cell in cells
    ]
    if sorted(filter(None, names)) != ["label", "split", "video"]:
        raise DatasetError(
            f"the first line of the table is a row: {','.join(cells)}",
            "write the names of the columns above it: video,label,split",
        )
    return names


def _in_folder(settings: FolderDataset) -> tuple[list[str], list[_Row]]:
    """The columns and the rows of the table that follows from the folders."""
    table = table_from_folder(settings.videos)
    if settings.folds and table.split_by_folders:
        raise DatasetError(
            f"folders in {settings.videos} say what is tested, and the data set has "
            f"'folds: {settings.folds}'",
            "leave out the folds, or write a table",
        )
    log.info(table.understood(settings.videos))
    columns = ["video", "label", "split"] if table.every_video_alone else list(COLUMNS)
    emptied = {"split": ""} if settings.folds else {}
    return columns, [(str(settings.videos / row.video), vars(row) | emptied) for row in table.rows]


def _split_number(column: str) -> str:
    """The number of a column such as ``split_2``; empty for others."""
    match = _NUMBERED.fullmatch(look_alike(column))
    return match[1] if match else ""


def _columns_of_splits(settings: FolderDataset, columns: Sequence[str]) -> dict[str, str]:
    """The column that assigns the videos to a split, by the split's name.

    Raises:
        DatasetError: splits defined in two ways, or columns that are not counted from split_1 on.
    """
    numbered = [column for column in columns if _split_number(column)]
    found = {_split_number(column): column for column in numbered}
    if not found:
        return {"1": "split"}
    table, first = settings.table, min(found.values())
    if settings.folds:
        raise DatasetError(
            f"{table} has the column '{first}', and the data set has 'folds: {settings.folds}'",
            "leave out the one or the other",
        )
    if "split" in columns:
        raise DatasetError(
            f"{table} has the columns 'split' and '{first}'", "rename 'split', or delete one of them"
        )
    if len(found) < len(numbered):
        raise DatasetError(
            f"{table} has two columns of one split: {', '.join(columns)}", "delete one of them"
        )
    last = max(map(int, found))
    for each in range(1, last + 1):
        if str(each) not in found:
            raise DatasetError(
                f"{table} has the column '{found[str(last)]}' and no column 'split_{each}'",
                "number the splits 1, 2, 3, ... without a gap",
            )
    if "0" in found:
        raise DatasetError(f"{table} has the column '{found['0']}'", "number the splits from 1 on")
    return {str(each): found[str(each)] for each in range(1, last + 1)}


def _spell_alike(rows: Sequence[_Row], column: str, source: Path) -> None:
    """Write words that look the same in one Unicode form.

    Raises:
        DatasetError: two words differ in capitals or blanks only.
    """
    seen: dict[str, str] = {}
    forms: dict[str, set[str]] = {}
    # A video that is a group by itself gives it its name, and two files may have names that are alike.
    files = (row.get("video", "") for _, row in rows if column == "group")
    of_files = {unicodedata.normalize("NFC", file.rpartition(".")[0]) for file in files}
    for word in sorted({row.get(column, "") for _, row in rows}):
        composed = unicodedata.normalize("NFC", word)
        forms.setdefault(composed, set()).add(word)
        other = seen.setdefault("".join(composed.lower().split()), composed)
        if other != composed and not {other, composed} <= of_files:
            raise DatasetError(
                f"{source} has the {column}s '{other}' and '{composed}'",
                f"write one {'class' if column == 'label' else column} in one way everywhere",
            )
    several = {word: composed for composed, words in forms.items() if len(words) > 1 for word in words}
    for _, row in rows if several else ():
        row[column] = several.get(row[column], row[column])


def _video(
    settings: FolderDataset, row: Mapping[str, str], where: str, column_of: Mapping[str, str]
) -> Video:
    hint = "give the path of the file, or delete the line"
    if not row["video"]:
        raise DatasetError(f"{where}: the column 'video' is empty", hint)
    if PurePosixPath(row["video"]).name in ("", ".."):
        raise DatasetError(f"{where}: {row['video']!r} is not a file name", hint)
    for column in ("label", "group"):
        check_text(row.get(column, ""), column, where)
    roles = {}
    for split, column in column_of.items():
        if not (cell := row.get(column)):
            roles[split] = _DIVIDED if settings.folds else UNUSED
        elif (role := role_of(cell)) is not None:
            roles[split] = role
        else:
            raise DatasetError(
                f"{where}: '{cell}' is not a split", "write one of: train, test, validation, none, or nothing"
            )
    if TEST in roles.values() and settings.folds:
        raise DatasetError(
            f"{where}: the column 'split' says 'test', and the data set has 'folds: {settings.folds}', "
            "which test every video once",
            "empty or delete the column, or leave out the folds; 'train' keeps a video in the training of "
            "every fold, 'none' out of all",
        )
    if TEST in roles.values() and not row["label"]:
        raise DatasetError(
            f"{where}: the test video {row['video']} has no label",
            "give it one, or the split 'train': videos without a label are used for pretraining only",
        )
    name = row["video"]
    if "\\" in name and not os.path.lexists(settings.videos / name):
        name = name.replace("\\", "/")
    video_id = str(PurePosixPath(name).with_suffix(""))
    return Video(video_id, _place(settings.videos, name), row["label"], row.get("group") or video_id, roles)


def _place(folder: Path, name: str) -> Path:
    """Where a video is; another system may have written its letters in another Unicode form or encoding."""
    path = folder / name
    if name.isascii():
        return path
    plain = from_latin_1(name)
    forms = {unicodedata.normalize(form, plain) for form in ("NFC", "NFD")} - {name}
    if not forms or os.path.lexists(path):
        return path
    return next((folder / form for form in sorted(forms) if os.path.lexists(folder / form)), path)


def _in_folds(settings: FolderDataset, videos: Sequence[Video], grouped: bool) -> list[Video]:
    """Videos whose cell was empty are tested in the fold of their group, and trained on in all others.

    One without a label is never tested; it is out of the fold that tests its group.
    """
    assert settings.folds is not None
    source = settings.table or f"the table of {settings.videos}"
    if settings.folds == LEAVE_ONE_GROUP_OUT and not grouped:
        raise DatasetError(
            f"{source} has no column 'group', and the data set has 'folds: {LEAVE_ONE_GROUP_OUT}'",
            "add the column, or give a number of folds: without it every video is a group of its own",
        )
    tested = [video for video in videos if video.label and video.splits["1"] == _DIVIDED]
    if not tested:
        raise DatasetError(
            f"{source} has no video with a label to divide into folds",
            "give videos a label and leave their cell in the column 'split' empty, or leave out the folds",
        )
    fold_of = folds_of([(video.group, video.label) for video in tested], settings.folds)
    folds = sorted(set(fold_of.values()), key=int)

    def role(video: Video, fold: str) -> str:
        fixed = video.splits["1"]
        if fixed != _DIVIDED:
            return fixed
        if fold_of.get(video.group) != fold:
            return TRAIN
        return TEST if video.label else UNUSED

    return [replace(video, splits={fold: role(video, fold) for fold in folds}) for video in videos]


SOURCE = Source("your own videos", list_videos, _ADVICE)
