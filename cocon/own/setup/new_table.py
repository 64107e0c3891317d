"""Writes the table of a new project whose user has given none."""

import math
import os
from collections import Counter
from collections.abc import Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from pathlib import Path, PurePosixPath

from cocon.config import flat
from cocon.config.reading import read_file
from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import path_from
from cocon.datasets.label_sets import every_label
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.errors import DatasetError
from cocon.files import write_csv
from cocon.files.videos import video_id
from cocon.own.folder.folder_table import clips_below, is_split_by_folders
from cocon.own.folder.followed_table import TableUpdate
from cocon.own.folder.following import MissingClipsError, is_followed
from cocon.own.folder.levels import FolderLevels, groups_in_paths, roles_in_paths
from cocon.own.folder.listing import list_videos
from cocon.own.partners.observed import with_own_files
from cocon.own.setup.new_settings import NewSettings
from cocon.own.split.clips import Clip, Former
from cocon.own.split.steps import in_given_split, split_clips
from cocon.own.tables.columns import COLUMNS, rows_of
from cocon.own.tables.split_column import dividing_roles
from cocon.text.tables import open_table
from cocon.text.words import natural_key


def write_table_of_folder(section: FolderDataset, *, with_classes: bool = True) -> list[Video]:
    """Write the table of a folder's clips, with its subfolders as the classes or without any label."""
    with with_own_files(section) if section.in_place_of_videos else nullcontext():
        videos = list_videos(section.model_copy(update={"table": None, "known_files": None}))
    if not with_classes:
        videos = [replace(video, label="", splits={"1": TRAIN}) for video in videos]
    _write(section, section.videos, videos)
    return videos


def write_table_of_given(section: FolderDataset, given: Sequence[Video]) -> list[Video]:
    """Write the table of the clips that ``fit`` is given, with paths from their :func:`common_folder`.

    A ``group`` that is empty or equals the id is ignored. Where their tables have divided the clips into
    splits, they keep these. Otherwise they are split as a folder is, or as an earlier table of them was.
    """
    folder = common_folder(given)
    given = sorted(given, key=lambda video: (natural_key(os.path.abspath(video.path)), video.span or ()))
    files = [PurePosixPath(path_from(folder, video.path)) for video in given]
    labels = [video.label for video in given]
    subfolders = groups_in_paths(files, labels)
    roles = dividing_roles(given) or roles_in_paths(files, labels)
    rows = _former_rows(section, files, labels) or [{}] * len(given)
    clips = []
    for video, file, subfolder, role, row in zip(given, files, subfolders, roles, rows, strict=True):
        name = video_id(file, folder / file)
        has_group = video.group not in ("", video.id)
        named = Video(
            name, folder / file, video.label, video.group if has_group else name, {}, span=video.span
        )
        former = Former(name, row["group"], row["split"], bool(video.label), None) if row else None
        clips.append(Clip(named, has_group, subfolder, role, former))
    several = bool(section.columns.separator)
    videos = (
        in_given_split(clips) if is_split_by_folders(roles) else split_clips(section, clips, several=several)
    )
    _write(section, folder, videos)
    return videos


def _former_rows(
    section: FolderDataset, files: Sequence[PurePosixPath], labels: Sequence[str]
) -> list[dict[str, str]]:
    """Return the rows of the table that is there, if they have these very clips and labels."""
    assert section.table is not None
    with suppress(DatasetError, OSError, KeyError), open_table(section.table, COLUMNS) as table:
        rows = [cells for _, cells in rows_of(table, literal=True)]
        if [(PurePosixPath(row["video"]), row["label"]) for row in rows] == list(
            zip(files, labels, strict=True)
        ):
            return rows
    return []


def _write(section: FolderDataset, folder: Path, videos: Sequence[Video]) -> None:
    """Write the columns video, label, split, group and, of ranges, start and end."""
    assert section.table is not None
    rows = []
    for video in videos:
        start, end = video.span or ("", "")
        cells = {"video": path_from(folder, video.path), "label": video.label, "split": video.splits["1"]}
        rows.append(
            cells | {"group": video.group, "start": str(start), "end": "" if end == math.inf else str(end)}
        )
    write_csv(
        section.table, rows, [*COLUMNS, *(("start", "end") if any(video.span for video in videos) else ())]
    )


def common_folder(videos: Sequence[Video]) -> Path:
    """Return the absolute folder that all videos are below."""
    return Path(os.path.commonpath([os.path.dirname(os.path.abspath(video.path)) for video in videos]))


def table_in_words(section: FolderDataset, videos: Sequence[Video]) -> str:
    """Describe a table that has just been written."""
    roles = Counter(video.splits["1"] for video in videos)
    classes = set(every_label((video.label for video in videos), several=section.is_multi_label))
    text = f"{section.table}: new, {len(videos):,} videos"
    if classes:
        text += f" of {len(classes):,} classes, {roles[TRAIN]:,} to train and {roles[TEST]:,} to test"
    else:
        text += " without classes: encoders are trained, nothing is tested"
    if roles[UNUSED]:
        text += f"; {roles[UNUSED]:,} are not used"
    tested = (video.label for video in videos if video.splits["1"] == TEST)
    if untested := classes.difference(every_label(tested, several=section.is_multi_label)):
        text += (
            f"\n  trained on but not tested, since no video can be held out: {', '.join(sorted(untested))}"
        )
    return text


def has_class_folders(section: FolderDataset) -> bool:
    """Return whether the clips of a data set lie in folders of classes."""
    with with_own_files(section):
        return FolderLevels.of(clips_below(section.videos)).has_classes


def goes_on_following(settings: Path, new: NewSettings) -> bool:
    """Return whether the last ``fit``, which wrote these settings, has a table that the next can keep.

    It must have followed the same folder, and most of its clips must be left.
    """
    former = flat(read_file(settings, str(settings))[0] or {}) if settings.exists() else {}
    section = new.section.model_copy(update={"follow_folders": True})
    if former.get(f"datasets.{new.name}.videos") != str(new.folder.absolute()) or not is_followed(section):
        return False
    try:
        TableUpdate(section)
    except MissingClipsError:
        return False
    return True
