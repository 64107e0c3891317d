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
from cocon.files import atomic_text
from cocon.shards.format import UNKNOWN, FileState, sha256_in, shard_of
from cocon.text.tables import open_table
from cocon.text.times import parse_time
from cocon.text.words import look_alike

if TYPE_CHECKING:
    from cocon.signals.clock import SignalFile
    from cocon.video import Span

TRAIN, TEST, VALIDATION, UNUSED = "train", "test", "validation", ""
#: what people call them, in tables and as names of folders
_WORDS = {
    TRAIN: ("train", "training", "trn"),
    VALIDATION: ("validation", "valid", "val", "validate", "dev", "development"),
    TEST: ("test", "testing", "tst", "eval", "evaluation"),
}
_ROLE_OF_WORD = {word: role for role, words in _WORDS.items() for word in words}
#: in a table: the video takes no part
_NO_ROLE = ("none", "unused")
#: what may follow the word: "test set", "train_data"
_ENDINGS = ("set", "data", "split", "videos")
_PREFIX = "split_"
OK, REPAIRED, SKIPPED, MISSING = "ok", "repaired", "skipped", "missing"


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
        source: the state of the file when the list was made, as far as the list has it.
        there: whether there was a file then; None: nobody looked.
        span: the range of the file that is the video, in seconds; None: the whole file.
        origin: its table and line, for messages. Equality ignores it, ``source``, ``there`` and ``cells``.
        cells: in a table to predict, those of the user's own columns, such as animal and treatment.
        signals: of a video to predict, its tracks and sensors by the name of their view; ignored likewise.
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

    @property
    def path(self) -> Path:
        """Where the file is. Created on access: 300,000 paths take longer than all other fields."""
        return Path(self.location)

    def shard(self, shards: int) -> int:
        """Which of so many shards stores it. The regions of a file share theirs, and so its decoding."""
        file, region, _ = str(self.location).rpartition(os.sep)[2].rpartition("xywh=")
        return shard_of(f"{file}@{(self.span or [0])[0]:.0f}" if region else self.id, shards)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Video) and self._values() == other._values()

    def _values(self) -> tuple[str, Path, str, str, dict[str, str], Span | None]:
        return self.id, self.path, self.label, self.group, self.splits, self.span


@dataclass(frozen=True)
class Facts:
    """What is known of a video's file; nothing of it is needed to plan or to run.

    Attributes:
        frames: that can be decoded; 0: not counted.
        fps: frames per second; 0: not read.
        size: of the file, bytes; 0: there is none, or it was not read.
        modified: when the file was changed, ns since 1970; 0 like the size.
        checksum: sha256 of the file; empty: not read.
        status: "ok", "missing", or what is wrong; empty: not looked at.
    """

    frames: int = 0
    fps: float = 0.0
    size: int = 0
    modified: int = 0
    checksum: str = ""
    status: str = ""


_HEAD, _FACTS = ("id", "path", "label"), tuple(each.name for each in fields(Facts))
_READ = ("id", "path", "label", "group", "size", "modified", "checksum", "status", "start", "end")
#: as :func:`cocon.text.tables.open_table` wants them; a table made by hand needs the first two
COLUMNS: dict[str, tuple[str, ...]] = dict.fromkeys((*_HEAD, "group", "start", "end", *_FACTS), ())


def glance(path: Path) -> Facts:
    """The facts of a file from its folder entry, without opening it."""
    from cocon.video import VideoError, VideoMissingError, check_file  # who only reads a table needs no PyAV

    try:
        check_file(path)
    except VideoMissingError:
        return Facts(status=MISSING)
    except VideoError as error:
        return Facts(status=f"{SKIPPED}: {error.message}")
    state = FileState.of(path)
    return Facts(size=state.size, modified=state.modified)


def write_manifest(path: Path, videos: Sequence[Video], facts: Mapping[str, Facts] | None = None) -> None:
    """Write the table: id, path, label, split_1, split_2, ..., group, and the facts by id as far as known.

    If a video is a range, ``start`` and ``end`` (seconds) follow the group.
    """
    ranges = ("start", "end") if any(video.span for video in videos) else ()
    names = splits_of(videos)
    known = facts or {}
    with atomic_text(path) as handle:
        writer = csv.writer(handle)
        writer.writerow([*_HEAD, *(f"{_PREFIX}{name}" for name in names), "group", *ranges, *_FACTS])
        for video in videos:
            fact = known.get(video.id)
            cells = [getattr(fact, name) or "" for name in _FACTS] if fact else [""] * len(_FACTS)
            roles = [video.splits.get(name, UNUSED) for name in names]
            times = ["" if time == math.inf else time for time in video.span or ("",) * len(ranges)]
            writer.writerow([video.id, video.path, video.label, *roles, video.group, *times, *cells])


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
        splits = [(name.removeprefix(_PREFIX), n) for name, n in columns.items() if name.startswith(_PREFIX)]
        # A column that a hand-made table lacks is read from an empty cell after all others.
        cells = itemgetter(*(columns.get(name, -1) for name in _READ))
        videos = []
        for line, row in table.rows():
            row.append("")
            video_id, location, label, group, size, modified, checksum, status, start, end = cells(row)
            if not video_id or not location:
                raise DatasetError(f"{path}, line {line}: the columns id and path must not be empty")
            roles = {name: row[number] for name, number in splits}
            source = _source(size, modified, checksum)
            there = False if status == MISSING else bool(size) or None
            span = _span(start, end, f"{path}, line {line}") if start or end else None
            videos.append(Video(video_id, location, label, group, roles, source, there, span))
    return videos


def _span(start: str, end: str, where: str) -> Span:
    from cocon.video import Span

    try:
        span = Span(parse_time(start or "0"), parse_time(end) if end else math.inf)
    except ValueError as error:
        raise DatasetError(f"{where}: {error}", "write seconds (62.5) or h:mm:ss (0:01:02.5)") from None
    if span.end <= span.start:
        raise DatasetError(f"{where}: the end {end} is not after the start {start or 0}", "correct the line")
    return span


def _source(size: str, modified: str, checksum: str) -> FileState:
    """The file's state from the cells of a row; a table made by hand may have other values there."""
    if not (size or modified or checksum):
        return UNKNOWN
    try:
        return FileState(int(size), int(modified), sha256_in(checksum))
    except ValueError:  # a list may have a size and no time
        return FileState(sha256=sha256_in(checksum))


@contextlib.contextmanager
def no_collection() -> Iterator[None]:
    """Disable the garbage collector: a table has no cycles, and it takes half the time of 300,000 rows."""
    was = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was:
            gc.enable()


def in_order(splits: Iterable[str]) -> list[str]:
    """Names of splits in numeric order: 10 after 9."""
    return sorted(splits, key=lambda name: (len(name), name))


def splits_of(videos: Iterable[Video]) -> list[str]:
    """The names of all splits that the videos have, in order."""
    return in_order({name for video in videos for name in video.splits})


def videos_of(videos: Sequence[Video], split: str, role: str, *, labelled: bool = False) -> list[Video]:
    """The videos with a role in a split; only those with a label when ``labelled``.

    Raises:
        DatasetError: when the data set does not have that split.
    """
    if not any(split in video.splits for video in videos):
        names = ", ".join(splits_of(videos)) or "none"
        raise DatasetError(f"there is no split '{split}'; there are: {names}")
    return [v for v in videos if v.splits.get(split) == role and (v.label or not labelled)]


def role_of(word: str) -> str | None:
    """The role that a word stands for, as "Training", "test set" or "val"; None: it stands for none."""
    plain = look_alike(word)
    if plain in _NO_ROLE:
        return UNUSED
    for ending in ("", *_ENDINGS):
        if role := _ROLE_OF_WORD.get(plain.removesuffix(ending)):
            return role
    return None
