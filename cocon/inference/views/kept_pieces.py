"""Long recordings piece by piece. Finished ones are kept beside an output, so a stopped timeline resumes."""

import contextlib
import shutil
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import atomic_path, fingerprint
from cocon.files.checked import read_npz, reading
from cocon.inference.views.features import AT_ONCE
from cocon.shards.format import FileState

#: pieces of long recordings that are extracted together, while those before them are encoded
_PIECES_AT_ONCE = 2


class Piece(NamedTuple):
    """The ``times`` and the features by view of a piece, if it has any; and what is wrong with it."""

    arrays: dict[str, np.ndarray]
    reason: str


class KeptPieces:
    """A file for each piece in ``folder``; ``job`` is JSON-like: all else that they depend on."""

    def __init__(self, folder: Path, job: Any) -> None:
        self.folder, self._job = folder, job

    def _path(self, piece: Video) -> Path:
        key = fingerprint([self._job, piece.path.absolute(), piece.span, FileState.of(piece.path)])
        return self.folder / f"{key}.npz"

    def __contains__(self, piece: Video) -> bool:
        return self._path(piece).is_file()

    def __getitem__(self, piece: Video) -> Piece:
        hint = f"delete {self.folder}"
        with reading(self._path(piece), "chunk of a timeline", DatasetError, missing=hint, damaged=hint):
            arrays = read_npz(self._path(piece))
            return Piece(arrays, str(arrays.pop("reason")))

    def __setitem__(self, piece: Video, found: Piece) -> None:
        with atomic_path(self._path(piece)) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, reason=np.array(found.reason), **found.arrays)


@contextlib.contextmanager
def kept_beside(output: Path, job: Any) -> Iterator[KeptPieces]:
    """The pieces in ``.<output>.pieces``, which is removed when the block succeeds."""
    kept = KeptPieces(output.with_name(f".{output.name}.pieces"), job)
    yield kept
    shutil.rmtree(kept.folder, ignore_errors=True)


def resumed_pieces(
    pieces: Sequence[Sequence[Video]],
    compute: Callable[[Sequence[Video], int], Iterator[Piece]],
    kept: KeptPieces | None,
) -> Iterator[Piece]:
    """The results of all pieces of all videos, in order; those of videos with several are kept.

    ``compute`` is given the pieces that are not kept yet, and how many to extract together.
    """
    every = [piece for own in pieces for piece in own]
    of_long = {piece.id for own in pieces if len(own) > 1 for piece in own}
    done = {piece.id for piece in every if piece.id in of_long and kept and piece in kept}
    computed = compute([p for p in every if p.id not in done], _PIECES_AT_ONCE if of_long else AT_ONCE)
    for piece in every:
        if kept and piece.id in done:
            yield kept[piece]
            continue
        found = next(computed)
        if kept and piece.id in of_long and found.arrays:
            kept[piece] = found
        yield found


def reasons_of(pieces: Sequence[Video], reasons: Sequence[str]) -> str:
    """What is wrong with a video; of several pieces, each reason with the start of its first one."""
    starts: dict[str, str] = {}
    for piece, reason in zip(pieces, reasons, strict=True):
        if reason:
            starts.setdefault(reason, f"from {piece.span.start:.0f} s: " if piece.span and pieces[1:] else "")
    return "; ".join(start + reason for reason, start in list(starts.items())[:3])
