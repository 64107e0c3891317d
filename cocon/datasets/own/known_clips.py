"""Remembers the clips of a table that follows its folders, and recognises them after they have moved.

The hidden file ``.NAME.csv.json`` beside the table has the fingerprint of each clip, and what the folders had
said about it. A cell that differs from that is an edit of the user's. The file lies beside the table and not
among the results, since the edits must outlast these.
"""

import shutil
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath
from typing import Literal, NamedTuple, Self

from pydantic import TypeAdapter

from cocon.datasets.identity import fingerprint_of
from cocon.datasets.own.levels import FolderLevels, Place
from cocon.errors import DatasetError, OutputError
from cocon.files import atomic_path, check_output, read_json, write_json
from cocon.shards.format import FileState

Cells = dict[str, str]
"""The cells of a row, by column."""


@dataclass(frozen=True)
class ClipFile:
    """The file of a clip.

    Attributes:
        video: its path below the folder, with ``/``.
        size: its size in bytes; 0 if that is not known.
        modified: its modification time, ns since 1970.
        fingerprint: a hash of its content; empty if it has none, or if that is not known.
    """

    video: str
    size: int = 0
    modified: int = 0
    fingerprint: str = ""

    @property
    def content(self) -> tuple[int, str] | None:
        """The size and the fingerprint, which all copies of the file share; None without a fingerprint."""
        return (self.size, self.fingerprint) if self.fingerprint else None


class Whereabouts(NamedTuple):
    """A path that a clip has had, with the attributes of :class:`KnownClip` that belonged to it."""

    video: str
    place: Place
    split: str
    group: str


@dataclass(frozen=True)
class KnownClip:
    """A clip as the last run has seen it.

    Attributes:
        file: its file.
        place: what its folders said.
        split: the role that CoCon has given it, whatever the user has made of that.
        group: likewise its group.
        is_tested: whether its last row said "test".
        earlier: where it lay before. A spreadsheet that was open during a run saves these rows again.
        is_gone: whether its file has left the folder.
        last_rows: the rows of a clip that is gone, which it gets back if it returns.
    """

    file: ClipFile
    place: Place
    split: str
    group: str
    is_tested: bool = False
    earlier: tuple[Whereabouts, ...] = ()
    is_gone: bool = False
    last_rows: tuple[Cells, ...] = ()

    @property
    def whereabouts(self) -> tuple[Whereabouts, ...]:
        """All paths that it has had, the latest first."""
        return Whereabouts(self.file.video, self.place, self.split, self.group), *self.earlier

    def as_at(self, whereabouts: Whereabouts) -> Self:
        """Return the clip as it was known at one of its paths."""
        video, place, split, group = whereabouts
        return replace(self, file=replace(self.file, video=video), place=place, split=split, group=group)


@dataclass(frozen=True)
class KnownClips:
    """The content of the hidden file.

    Attributes:
        levels: how the folders were read.
        clips: all clips that the folder has ever had.
        version: the version of the format.
    """

    levels: FolderLevels
    clips: tuple[KnownClip, ...]
    version: Literal[1] = 1


_FORMAT = TypeAdapter(KnownClips)


def known_clips_file(table: Path) -> Path:
    """Return the path of the hidden file that belongs to a table."""
    return table.with_name(f".{table.name}.json")


def read_known_clips(table: Path) -> KnownClips:
    """Read the clips that belong to a table.

    Raises:
        DatasetError: the file is damaged.
    """
    file = _upcoming_file(table) if _was_killed_after_table(table) else known_clips_file(table)
    try:
        return _FORMAT.validate_python(read_json(file))
    except ValueError:
        raise DatasetError(f"{file} is damaged", "delete it, and add --follow-folders once") from None


def write_known_clips(table: Path, known: KnownClips, new_table: bytes | None = None) -> None:
    """Write the clips of a table and, if it is given, its new content. A killed run changes both or none.

    Both wait under other names at first. From the moment that the table has its own, the waiting clips count.
    """
    if _was_killed_after_table(table):
        _upcoming_file(table).replace(known_clips_file(table))
    _upcoming_file(table).unlink(missing_ok=True)
    if new_table is None:
        write_json(known_clips_file(table), _FORMAT.dump_python(known))
        return
    check_output(table)
    with atomic_path(_upcoming_table(table)) as temporary:
        temporary.write_bytes(new_table)
    shutil.copymode(table, _upcoming_table(table))
    write_json(_upcoming_file(table), _FORMAT.dump_python(known))
    try:
        _upcoming_table(table).replace(table.resolve())
    except PermissionError:
        raise OutputError(
            f"{table} cannot be updated", "close it in your spreadsheet, and run again"
        ) from None
    _upcoming_file(table).replace(known_clips_file(table))


def forget_known_clips(table: Path) -> None:
    """Delete what is known about the clips of a table that is about to be written anew."""
    for file in (known_clips_file(table), _upcoming_file(table), _upcoming_table(table)):
        file.unlink(missing_ok=True)


def _was_killed_after_table(table: Path) -> bool:
    return _upcoming_file(table).exists() and not _upcoming_table(table).exists()


def _upcoming_file(table: Path) -> Path:
    return table.with_name(f".{table.name}.next.json")


def _upcoming_table(table: Path) -> Path:
    return table.resolve().with_name(f".{table.name}.next")


def look_at(folder: Path, videos: Iterable[PurePosixPath], known: Iterable[ClipFile] = ()) -> list[ClipFile]:
    """Return the files of some videos. Only those with a new path, size or time are read."""
    known_by_path = {file.video: file for file in known if file.fingerprint}
    files = []
    for video in map(str, videos):
        state = FileState.on_disk(folder / video)
        former = known_by_path.get(video)
        if former and (not state.known or state.same_state(FileState(former.size, former.modified))):
            files.append(former)
        else:
            fingerprint = fingerprint_of(folder / video) if state.size else ""
            files.append(ClipFile(video, state.size, state.modified, fingerprint))
    return files


def recognise(
    clips: Sequence[KnownClip], files: Sequence[ClipFile]
) -> tuple[dict[str, KnownClip], list[KnownClip]]:
    """Find the known clips among the files of the folder.

    The content counts before the path, so that files may swap their names. A file with new content at a known
    path is that clip, cut or coded anew.

    Returns:
        The clip of each file that is not new, by the file's path; and the clips that have no file.
    """
    recognised: dict[str, KnownClip] = {}
    lost = dict(enumerate(clips))

    def match(key_of: Callable[[ClipFile], Hashable], may_match: Callable[[KnownClip], bool]) -> None:
        candidates = defaultdict(list)
        for number, clip in sorted(lost.items(), key=lambda entry: entry[1].is_gone):
            if may_match(clip) and (key := key_of(clip.file)):
                candidates[key].append(number)
        for file in files:
            if file.video not in recognised and (numbers := candidates.get(key_of(file))):
                recognised[file.video] = lost.pop(numbers.pop(0))

    def name_of(file: ClipFile) -> str:
        return file.video.rpartition("/")[2]

    match(lambda file: (file.video, file.content), lambda clip: True)
    match(lambda file: file.content and (name_of(file), file.content), lambda clip: True)
    match(lambda file: file.content, lambda clip: True)
    match(lambda file: file.video, lambda clip: not clip.is_gone)
    match(lambda file: file.video.rpartition(".")[0], lambda clip: not clip.is_gone)
    # The results of releases before 0.13.0 have no fingerprints.
    match(lambda file: (name_of(file), file.size), lambda clip: not clip.file.content)
    return recognised, list(lost.values())
