"""Recognises files after they have been moved or renamed: videos, tracks and sensors alike."""

from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from cocon.datasets.identity import fingerprint_of
from cocon.shards.format import FileState


@dataclass(frozen=True)
class SeenFile:
    """A file, or a folder of frames, as a run has seen it.

    Attributes:
        video: its path from the folder of its kind, with ``/``. So that folder may move as a whole.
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

    @property
    def name(self) -> str:
        """The name of the file, without its folders."""
        return self.video.rpartition("/")[2]


def look_at(
    folder: Path, paths: Iterable[PurePosixPath | str], known: Iterable[SeenFile] = ()
) -> list[SeenFile]:
    """Return the files at some paths from a folder. Only those with a new path, size or time are read."""
    known_by_path = {file.video: file for file in known if file.fingerprint}
    files = []
    for path in map(str, paths):
        state = FileState.on_disk(folder / path)
        former = known_by_path.get(path)
        if former and (not state.known or (state.size, state.modified) == (former.size, former.modified)):
            files.append(former)
        else:
            fingerprint = fingerprint_of(folder / path) if state.size else ""
            files.append(SeenFile(path, state.size, state.modified, fingerprint))
    return files


def recognise(
    files: Sequence[SeenFile], last: Sequence[SeenFile], gone: Sequence[SeenFile] = ()
) -> dict[str, int]:
    """Find the files of earlier runs among those of today. Each is found once, so a further copy is new.

    The content counts before the path, so that files may swap their names. New content at a path of the last
    run is that file, cut or coded anew.

    Args:
        files: the files of today.
        last: those of the last run.
        gone: those that had left before it, and may return.

    Returns:
        By the path of each file that is not new, its position in ``[*last, *gone]``.
    """
    positions: dict[str, int] = {}
    lost = dict(enumerate([*last, *gone]))

    def match(key_of: Callable[[SeenFile], Hashable], among: Iterable[int]) -> None:
        candidates: dict[Hashable, deque[int]] = defaultdict(deque)
        for position in among:
            if position in lost and (key := key_of(lost[position])):
                candidates[key].append(position)
        for file in files:
            if file.video not in positions and (matching := candidates.get(key_of(file))):
                positions[file.video] = matching.popleft()
                del lost[positions[file.video]]

    match(lambda file: (file.video, file.content), among=lost)
    match(lambda file: file.content and (file.name, file.content), among=lost)
    match(lambda file: file.content, among=lost)
    match(lambda file: file.video, among=range(len(last)))
    match(lambda file: file.video.rpartition(".")[0], among=range(len(last)))
    # Files that were recovered from the results may lack a fingerprint.
    unread = [position for position, file in lost.items() if not file.content]
    match(lambda file: (file.name, file.size), among=unread)
    match(lambda file: file.size and (file.size, file.modified), among=unread)
    return positions
