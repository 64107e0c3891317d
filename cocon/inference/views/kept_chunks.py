"""Caches the finished chunks of long recordings beside an output, so that a stopped command resumes."""

import contextlib
import shutil
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.files import atomic_path, leftovers
from cocon.files.atomic import hidden_beside
from cocon.files.checked import read_npz
from cocon.grouping import grouped
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.inputs import Inputs
from cocon.inference.archive.store import Store, may_pass
from cocon.inference.views.features import AT_ONCE
from cocon.video.footage import Footage, decoding_key

#: This many chunks of long recordings are extracted together, while the previous ones are encoded.
CHUNKS_AT_ONCE = 2


class EncodedChunk(NamedTuple):
    """A chunk's named arrays of times and features (none if it failed), and what is wrong with it."""

    arrays: dict[str, np.ndarray]
    reason: str

    def to_arrays(self) -> dict[str, np.ndarray]:
        """Return its arrays, with one more for the reason."""
        return {"reason": np.array(self.reason), **self.arrays}

    @classmethod
    def from_arrays(cls, stored: dict[str, np.ndarray]) -> "EncodedChunk":
        """Undo :meth:`to_arrays`."""
        arrays = {name: array for name, array in stored.items() if name != "reason"}
        return cls(arrays, str(stored["reason"]))


def recording_of(video: Video) -> Path:
    """Return the path that all chunks, ranges and regions of a recording share."""
    return Footage.of(video.path).uncropped


class KeptChunks:
    """The encoded chunks of one computation. One with a fault that may pass serves only this run.

    Args:
        folder: where their files are, which no other computation uses.
        inputs: identifies a chunk, as it does a whole video.
    """

    def __init__(self, folder: Path, inputs: Inputs) -> None:
        self.folder = folder
        # By id, so that dropping the chunks of a recording takes none from a copy of it.
        self._store = Store(folder, inputs, by_id=True)
        self._names: dict[Path, dict[str, str]] = {}

    def __contains__(self, chunk: Video) -> bool:
        names = self._names.setdefault(recording_of(chunk), {})
        if chunk.id not in names and (name := self._store.find(chunk)):
            names[chunk.id] = name
        return chunk.id in names

    def __getitem__(self, chunk: Video) -> EncodedChunk:
        if chunk not in self:
            raise KeyError(chunk.id)
        return EncodedChunk.from_arrays(self._store.read(self._names[recording_of(chunk)][chunk.id]))

    def __setitem__(self, chunk: Video, encoded: EncodedChunk) -> None:
        name = self._store.write(chunk, encoded.to_arrays(), is_lasting=not may_pass(encoded.reason))
        self._names.setdefault(recording_of(chunk), {})[chunk.id] = name

    def drop(self, recording: Path) -> None:
        """Delete the chunks that this run has found or written of a :func:`recording_of`."""
        for name in self._names.pop(recording, {}).values():
            (self.folder / name).unlink(missing_ok=True)


@contextlib.contextmanager
def kept_beside(output: Path, computation: Computation) -> Iterator[KeptChunks]:
    """Provide a cache in the folder ``.<output>.pieces``, which is removed if the block succeeds."""
    root = hidden_beside(output, ".pieces")
    yield KeptChunks(root / computation.key, Inputs(root))
    shutil.rmtree(root, ignore_errors=True)


def resumed_chunks(
    chunks: Sequence[Sequence[Video]],
    compute: Callable[[Sequence[Video], int], Iterator[EncodedChunk]],
    kept: KeptChunks | None,
    at_once: int = AT_ONCE,
) -> Iterator[EncodedChunk]:
    """Yield the encoded chunks of all videos in order, computing only those that are not cached.

    Args:
        chunks: the chunks of each video.
        compute: encodes chunks in order; its second argument is how many to extract together.
        kept: the cache, if any. Only videos of several chunks use it.
        at_once: how many are extracted together, unless there is such a video.
    """
    all_chunks = [chunk for video_chunks in chunks for chunk in video_chunks]
    cacheable_ids = {chunk.id for video_chunks in chunks if len(video_chunks) > 1 for chunk in video_chunks}
    cached_ids = {chunk.id for chunk in all_chunks if chunk.id in cacheable_ids and kept and chunk in kept}

    # Regions of the same frames are computed one after another, so that the frames are decoded once.
    pending = [chunk for chunk in all_chunks if chunk.id not in cached_ids]
    by_decoding = grouped(pending, lambda chunk: decoding_key(chunk.id, chunk.path, chunk.span))
    order = [chunk for regions in by_decoding.values() for chunk in regions]
    if cacheable_ids:
        at_once = min(at_once, CHUNKS_AT_ONCE)
    computed = zip(order, compute(order, at_once), strict=True)
    with tempfile.TemporaryDirectory(prefix=leftovers.scratch_prefix("regions")) as folder:
        # Chunks that are computed before their turn wait on disk, because they could fill the memory.
        waiting: dict[str, Path] = {}
        for chunk in all_chunks:
            if kept and chunk.id in cached_ids:
                yield kept[chunk]
                continue
            if chunk.id in waiting:
                yield EncodedChunk.from_arrays(read_npz(waiting[chunk.id]))
                continue
            for other, encoded in computed:
                if kept and other.id in cacheable_ids and encoded.arrays:
                    kept[other] = encoded
                    cached_ids.add(other.id)
                elif other is not chunk:
                    waiting[other.id] = Path(folder, f"{len(waiting)}.npz")
                    with atomic_path(waiting[other.id]) as temporary:
                        np.savez(temporary, allow_pickle=False, **encoded.to_arrays())
                if other is chunk:
                    yield encoded
                    break


def reasons_of(chunks: Sequence[Video], reasons: Sequence[str]) -> str:
    """Join the first three distinct faults of a video's chunks, each with the time when it began.

    A fault that may pass is never left out, since it decides whether the video's result is kept.
    """
    prefixes: dict[str, str] = {}
    for chunk, reason in zip(chunks, reasons, strict=True):
        if reason:
            prefix = f"from {chunk.span.start:.0f} s: " if chunk.span and len(chunks) > 1 else ""
            prefixes.setdefault(reason, prefix)
    first_passing = next(filter(may_pass, prefixes), None)
    shown = [reason for place, reason in enumerate(prefixes) if place < 3 or reason == first_passing]
    return "; ".join(prefixes[reason] + reason for reason in shown)
