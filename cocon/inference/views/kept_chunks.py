"""Long recordings chunk by chunk. Finished ones are kept beside an output, so a stopped timeline resumes."""

import contextlib
import shutil
import tempfile
from collections.abc import Callable, Hashable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import atomic_path, fingerprint
from cocon.files.checked import read_npz, reading
from cocon.inference.views.features import AT_ONCE
from cocon.shards.format import FileState
from cocon.video.footage import decoding_key

#: chunks of long recordings that are extracted together, while those before them are encoded
_CHUNKS_AT_ONCE = 2


class EncodedChunk(NamedTuple):
    """The ``times`` and the features by view of a chunk, if it has any; and what is wrong with it."""

    arrays: dict[str, np.ndarray]
    reason: str


class KeptChunks:
    """A file for each chunk in ``folder``; ``job`` is JSON-like: all else that they depend on."""

    def __init__(self, folder: Path, job: Any) -> None:
        self.folder, self._job = folder, job

    def _path(self, chunk: Video) -> Path:
        key = fingerprint([self._job, chunk.path.absolute(), chunk.span, FileState.of(chunk.path)])
        return self.folder / f"{key}.npz"

    def __contains__(self, chunk: Video) -> bool:
        return self._path(chunk).is_file()

    def __getitem__(self, chunk: Video) -> EncodedChunk:
        hint = f"delete {self.folder}"
        with reading(self._path(chunk), "chunk of a timeline", DatasetError, missing=hint, damaged=hint):
            arrays = read_npz(self._path(chunk))
            return EncodedChunk(arrays, str(arrays.pop("reason")))

    def __setitem__(self, chunk: Video, found: EncodedChunk) -> None:
        with atomic_path(self._path(chunk)) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, reason=np.array(found.reason), **found.arrays)


@contextlib.contextmanager
def kept_beside(output: Path, job: Any) -> Iterator[KeptChunks]:
    """The chunks in ``.<output>.pieces``, which is removed when the block succeeds."""
    kept = KeptChunks(output.with_name(f".{output.name}.pieces"), job)
    yield kept
    shutil.rmtree(kept.folder, ignore_errors=True)


def resumed_chunks(
    chunks: Sequence[Sequence[Video]],
    compute: Callable[[Sequence[Video], int], Iterator[EncodedChunk]],
    kept: KeptChunks | None,
) -> Iterator[EncodedChunk]:
    """The results of all chunks of all videos, in order; those of videos with several are kept.

    ``compute`` is given the chunks that are not kept yet, and how many to extract together.
    """
    every = [chunk for own in chunks for chunk in own]
    of_long = {chunk.id for own in chunks if len(own) > 1 for chunk in own}
    done = {chunk.id for chunk in every if chunk.id in of_long and kept and chunk in kept}
    together: dict[Hashable, list[Video]] = {}
    for chunk in (chunk for chunk in every if chunk.id not in done):
        together.setdefault(decoding_key(chunk.id, chunk.path, chunk.span), []).append(chunk)
    order = [chunk for regions in together.values() for chunk in regions]
    computed = zip(order, compute(order, _CHUNKS_AT_ONCE if of_long else AT_ONCE), strict=True)
    with tempfile.TemporaryDirectory(prefix="cocon-regions-") as folder:
        # The other regions of a long file are computed with the first, and would fill the memory.
        early, places = KeptChunks(Path(folder), None), dict.fromkeys(done, kept)
        for chunk in every:
            if place := places.get(chunk.id):
                yield place[chunk]
                continue
            for other, found in computed:
                if kept and other.id in of_long and found.arrays:
                    kept[other], places[other.id] = found, kept
                elif other is not chunk:
                    early[other], places[other.id] = found, early
                if other is chunk:
                    yield found
                    break


def reasons_of(chunks: Sequence[Video], reasons: Sequence[str]) -> str:
    """What is wrong with a video; of several chunks, each reason with the start of its first one."""
    starts: dict[str, str] = {}
    for chunk, reason in zip(chunks, reasons, strict=True):
        if reason:
            starts.setdefault(reason, f"from {chunk.span.start:.0f} s: " if chunk.span and chunks[1:] else "")
    return "; ".join(start + reason for reason, start in list(starts.items())[:3])
