"""The manifest: one table per data set, with its videos and the splits that they are in."""

from __future__ import annotations

import contextlib
import csv
import gc
import math
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.errors import DatasetError
from cocon.files import atomic_text, from_spreadsheet_cell, spreadsheet_cell
from cocon.registry.backends import PRECOMPUTED
from cocon.shards.format import UNKNOWN, FileState, sha256_in, shard_of
from cocon.text.tables import open_table
from cocon.text.times import parse_time
from cocon.text.words import look_alike

if TYPE_CHECKING:
    from cocon.datasets.stretching import Stretch
    from cocon.signals.clock import SignalFile
    from cocon.video import Span
    from cocon.video.reading import Reading

TRAIN = "train"
TEST = "test"
VALIDATION = "validation"
UNUSED = ""
#: The names of the table in a folder that joins its files into recordings, or cuts them into regions.
LAYOUTS = ("layout.csv", "layout.xlsx")
#: The words for each role in users' tables and folder names.
_ROLE_SYNONYMS = {
    TRAIN: ("train", "training", "trn", "trainval"),
    VALIDATION: ("validation", "valid", "val", "validate", "dev", "development"),
    TEST: ("test", "testing", "tst", "eval", "evaluation", "holdout", "heldout"),
}
_ROLE_OF_WORD = {word: role for role, words in _ROLE_SYNONYMS.items() for word in words}
#: These words in a table mean that the video is not used.
_NO_ROLE = ("none", "unused")
#: These may follow a role's word, as in "test set" or "train_data".
_ENDINGS = ("set", "data", "split", "videos", "clips")
_SPLIT_PREFIX = "split_"
_COPY_OF = "copy_of"
#: With the name of a view, the column of the folders of its precomputed pictures.
PICTURES_PREFIX = "precomputed_"
OK = "ok"
REPAIRED = "repaired"
SKIPPED = "skipped"
MISSING = "missing"


@dataclass(slots=True, eq=False)
class Video:
    """One video of a data set.

    Attributes:
        id: its path below the video folder without the suffix, with a range as in
            ``walk/a@12.000-15.500``; unique in the data set.
        location: where the file is, as it was given; see :attr:`path`.
        label: its class; empty when it is unlabelled (then it serves for pretraining only).
        group: videos of one group (a film, a person) must not be divided by a validation split.
        splits: role ("train", "test", "validation" or "") by name of the split ("1", "2", ...).
        source: the state of the file when the list was made, as far as it was recorded.
        there: whether the file existed at that time, or None if that was not checked.
        span: the video's range within the file, or None for the whole file.
        origin: its table and line, for messages.
        cells: the user's own columns, such as animal and treatment, from a table of videos to predict.
        signals: the tracks and sensors of a video to predict, by the name of their view.
        second_videos: its files of other cameras, likewise.
        readings: how these are read, and under "" the video itself.
        precomputed: its folder of pictures for each view that is not inferred; None where it lacks one.
        stretch: which files of its observed views are stretched to its length.
        copy_of: in a manifest, the id of the first video whose file has the same content; empty for that one.
        found_in: for a video to predict, the folder that was given for it; empty for a file or a table.
        grouped_by: the readings of its path by which CoCon has guessed its group; empty if it has not.
        is_dealt: whether it was left to CoCon to choose the test.

    Equality compares only the id, path, label, group, splits and span.
    """

    id: str
    location: Path | str
    label: str
    group: str
    splits: dict[str, str]
    source: FileState = UNKNOWN
    there: bool | None = None
    span: Span | None = None
    origin: str = ""
    cells: Mapping[str, str] = field(default_factory=dict)
    signals: Mapping[str, SignalFile] = field(default_factory=dict)
    second_videos: Mapping[str, Path] = field(default_factory=dict)
    readings: Mapping[str, Reading] = field(default_factory=dict)
    precomputed: Mapping[str, Path | None] = field(default_factory=dict)
    stretch: Stretch = "alike"
    copy_of: str = ""
    found_in: str = ""
    grouped_by: tuple[str, ...] = ()
    is_dealt: bool = False

    @property
    def path(self) -> Path:
        """Where the file is. Created on access: 300,000 paths take longer than all other fields."""
        return Path(self.location)

    def has_file_of(self, origin: str) -> bool:
        """Return whether a video to predict has the observed view of this name; "" means the video itself."""
        return not origin or origin in self.signals or origin in self.second_videos

    @property
    def files(self) -> list[Path]:
        """The file of the video, and those of its observed views."""
        return [self.path, *(file.path for file in self.signals.values()), *self.second_videos.values()]

    @property
    def states_of_pictures(self) -> list[FileState]:
        """The current state of each of its precomputed views."""
        return [FileState.of_pictures(view, folder) for view, folder in self.precomputed.items()]

    def shard(self, shards: int) -> int:
        """Return the number of the video's shard. Regions of one file share a shard, to be decoded once."""
        name = str(self.location).rpartition(os.sep)[2]
        file, region_marker, _ = name.rpartition("xywh=")
        if not region_marker:
            return shard_of(self.id, shards)
        start = self.span[0] if self.span else 0
        return shard_of(f"{file}@{start:.0f}", shards)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Video) and self._values() == other._values()

    def _values(self) -> tuple[str, Path, str, str, dict[str, str], Span | None]:
        return self.id, self.path, self.label, self.group, self.splits, self.span


@dataclass(frozen=True)
class Facts:
    """Optional facts about a video's file. Each is 0 or empty if it was not determined.

    Attributes:
        frames: the number of frames that can be decoded.
        fps: frames per second.
        size: the file's size in bytes.
        modified: its modification time, ns since 1970.
        checksum: its sha256.
        status: "ok", "missing", or a description of the fault.
    """

    frames: int = 0
    fps: float = 0.0
    size: int = 0
    modified: int = 0
    checksum: str = ""
    status: str = ""


_FIRST_COLUMNS = ("id", "path", "label")
_FACT_COLUMNS = tuple(fact.name for fact in fields(Facts))
_READ_COLUMNS = ("id", "path", "label", "group", "size", "modified", "checksum", "status", "start", "end")
#: The known columns, for :func:`cocon.text.tables.open_table`. Only the first two are required.
COLUMNS: dict[str, tuple[str, ...]] = dict.fromkeys(
    (*_FIRST_COLUMNS, "group", "start", "end", *_FACT_COLUMNS), ()
)


def glance(path: Path) -> Facts:
    """Return the facts about a file that can be found without opening it."""
    # Imported late, since reading a table needs no PyAV.
    from cocon.video import VideoError, VideoMissingError, check_file

    state = FileState.of(path)
    try:
        check_file(path)
    except VideoMissingError:
        return Facts(size=state.size, modified=state.modified, status=MISSING)  # as stored, if it is
    except VideoError as error:
        return Facts(status=f"{SKIPPED}: {error.message}")
    return Facts(size=state.size, modified=state.modified)


def write_manifest(path: Path, videos: Sequence[Video], facts: Mapping[str, Facts] | None = None) -> None:
    """Write a manifest with the columns id, path, label, split_1, split_2, ..., group, and the facts.

    If any video is a range, ``start`` and ``end`` (seconds) follow the group. If any is a copy, there is a
    last column ``copy_of``. Text that a spreadsheet would run as a formula gets an apostrophe in front.

    Args:
        path: the CSV file.
        videos: its rows.
        facts: the facts of their files by id, as far as they are known.
    """
    range_columns = ("start", "end") if any(video.span for video in videos) else ()
    split_names = splits_of(videos)
    precomputed = sorted({view for video in videos for view in video.precomputed})
    copy_columns = [_COPY_OF] if any(video.copy_of for video in videos) else []
    facts_by_id = facts or {}
    with atomic_text(path) as handle:
        writer = csv.writer(handle)
        writer.writerow(
            [
                *_FIRST_COLUMNS,
                *(f"{_SPLIT_PREFIX}{name}" for name in split_names),
                "group",
                *range_columns,
                *_FACT_COLUMNS,
                *(PICTURES_PREFIX + view for view in precomputed),
                *copy_columns,
            ]
        )
        for video in videos:
            fact = facts_by_id.get(video.id)
            cells = (
                [getattr(fact, name) or "" for name in _FACT_COLUMNS] if fact else [""] * len(_FACT_COLUMNS)
            )
            roles = [video.splits.get(name, UNUSED) for name in split_names]
            times: list[float | str] = [""] * len(range_columns)
            if video.span:
                times = ["" if time == math.inf else time for time in video.span]
            cells += [video.precomputed.get(view) or "" for view in precomputed]
            if copy_columns:
                cells.append(video.copy_of)
            row = [video.id, video.path, video.label, *roles, video.group, *times, *cells]
            writer.writerow([spreadsheet_cell(str(cell)) for cell in row])


def dataset_name(manifest: Path) -> str:
    """Return the name of a manifest's data set, such as "demo" for results/demo/manifest.csv."""
    return manifest.resolve().parent.name


def read_manifest(path: Path) -> list[Video]:
    """Read what :func:`write_manifest` wrote, or a table made by hand with the same columns.

    Raises:
        DatasetError: when the file is missing, is no such table, or a row has no id or a wrong range.
    """
    if not Path(path).is_file():
        raise DatasetError(f"there is no manifest {path}", "run the workflow, or `cocon index`, first")
    with open_table(Path(path), COLUMNS) as table, no_collection():
        table.need("id", "path")
        columns = {name: number for number, name in enumerate(table.columns)}
        splits = [
            (name.removeprefix(_SPLIT_PREFIX), index)
            for name, index in columns.items()
            if name.startswith(_SPLIT_PREFIX)
        ]
        # A column that a hand-made table lacks is read from an empty cell after all others.
        cells = itemgetter(*(columns.get(name, -1) for name in _READ_COLUMNS))
        pictures = {
            view: columns[name] for view in PRECOMPUTED if (name := PICTURES_PREFIX + view) in columns
        }
        videos = []
        for line, row in table.rows():
            if "'" in "".join(row):  # few rows have one, and a manifest may have 300,000
                row[:] = map(from_spreadsheet_cell, row)
            row.append("")
            video_id, location, label, group, size, modified, checksum, status, start, end = cells(row)
            if not video_id or not location:
                raise DatasetError(f"{path}, line {line}: the columns id and path must not be empty")
            roles = {name: row[number] for name, number in splits}
            source = _parse_file_state(size, modified, checksum)
            there = False if status == MISSING else bool(size) or None
            span = _parse_span(start, end, f"{path}, line {line}") if start or end else None
            videos.append(Video(video_id, location, label, group, roles, source, there, span))
            if _COPY_OF in columns:
                videos[-1].copy_of = row[columns[_COPY_OF]]
            if pictures:
                videos[-1].precomputed = {
                    view: Path(row[number]) if row[number] else None for view, number in pictures.items()
                }
    return videos


def _parse_span(start: str, end: str, where: str) -> Span:
    from cocon.video import Span

    try:
        span = Span(parse_time(start or "0"), parse_time(end) if end else math.inf)
    except ValueError as error:
        raise DatasetError(f"{where}: {error}", "write seconds (62.5) or h:mm:ss (0:01:02.5)") from None
    if span.end <= span.start:
        raise DatasetError(f"{where}: the end {end} is not after the start {start or 0}", "correct the line")
    return span


def _parse_file_state(size: str, modified: str, checksum: str) -> FileState:
    """Parse a file's state from the cells of a row. Invalid cells count as unknown."""
    if not (size or modified or checksum):
        return UNKNOWN
    try:
        return FileState(int(size), int(modified), sha256_in(checksum))
    except ValueError:  # a list may have a size and no time
        return FileState(sha256=sha256_in(checksum))


@contextlib.contextmanager
def no_collection() -> Iterator[None]:
    """Pause the garbage collector, which would double the time to read 300,000 rows without cycles."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def in_order(splits: Iterable[str]) -> list[str]:
    """Sort the names of splits numerically, so that "10" comes after "9"."""
    return sorted(splits, key=lambda name: (len(name), name))


def splits_of(videos: Iterable[Video]) -> list[str]:
    """Return the sorted names of all splits that the videos have."""
    return in_order({name for video in videos for name in video.splits})


def videos_of(videos: Sequence[Video], split: str, role: str, *, labelled: bool = False) -> list[Video]:
    """Return the videos that have a role in a split.

    Args:
        videos: the rows of a manifest.
        split: the name of the split.
        role: "train", "test" or "validation".
        labelled: whether to leave out videos without a label.

    Raises:
        DatasetError: when the data set does not have that split.
    """
    if not any(split in video.splits for video in videos):
        names = ", ".join(splits_of(videos)) or "none"
        raise DatasetError(f"there is no split '{split}'; there are: {names}")
    return [video for video in videos if video.splits.get(split) == role and (video.label or not labelled)]


def role_of(word: str) -> str | None:
    """Return the role that a word such as "Training", "test set" or "val" stands for, or None."""
    plain = look_alike(word)
    if plain in _NO_ROLE:
        return UNUSED
    for ending in ("", *_ENDINGS):
        if role := _ROLE_OF_WORD.get(plain.removesuffix(ending)):
            return role
    return None
