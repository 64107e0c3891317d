"""Caches the finished chunks of long recordings beside an output, so that a stopped timeline resumes."""

import contextlib
import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import atomic_path, fingerprint
from cocon.files.checked import read_npz, reading
from cocon.inference.views.features import AT_ONCE
from cocon.shards.format import FileState
from cocon.video.footage import Footage, decoding_key

T = TypeVar("T")

#: This many chunks of long recordings are extracted together, while the previous ones are encoded.
CHUNKS_AT_ONCE = 2


class EncodedChunk(NamedTuple):
    """A chunk's named arrays of times and features (none if it failed), and what is wrong with it."""

    arrays: dict[str, np.ndarray]
    reason: str


class KeptChunks:
    """A cache of encoded chunks, with one file for each.

    Args:
        folder: where the files are kept.
        job: a JSON-like description of everything besides the video that the features depend on.
    """

    def __init__(self, folder: Path, job: Any) -> None:
        self.folder = folder
        self._job = job
        self._used_paths: dict[Path, set[Path]] = {}

    def _path(self, chunk: Video) -> Path:
        key = fingerprint(
            [
                self._job,
                chunk.path.absolute(),
                chunk.span,
                *map(FileState.of, chunk.files),
                *chunk.states_of_pictures,
            ]
        )
        path = self.folder / f"{key}.npz"
        self._used_paths.setdefault(Footage.of(chunk.path).uncropped, set()).add(path)
        return path

    def dropping(self, videos: Sequence[Video], results: Iterable[T]) -> Iterator[T]:
        """Yield the result of each video, and delete the chunks of a file once its last result is taken.

        The chunks of a whole archive would fill the disk.
        """
        remaining = Counter(Footage.of(video.path).uncropped for video in videos)
        for video, result in zip(videos, results, strict=True):
            yield result
            file = Footage.of(video.path).uncropped
            remaining[file] -= 1
            if not remaining[file]:
                for path in self._used_paths.pop(file, ()):
                    path.unlink(missing_ok=True)

    def __contains__(self, chunk: Video) -> bool:
        return self._path(chunk).is_file()

    def __getitem__(self, chunk: Video) -> EncodedChunk:
        hint = f"delete {self.folder}"
        with reading(self._path(chunk), "chunk of a timeline", DatasetError, missing=hint, damaged=hint):
            arrays = read_npz(self._path(chunk))
            return EncodedChunk(arrays, str(arrays.pop("reason")))

    def __setitem__(self, chunk: Video, encoded: EncodedChunk) -> None:
        with atomic_path(self._path(chunk)) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, reason=np.array(encoded.reason), **encoded.arrays)


@contextlib.contextmanager
def kept_beside(output: Path, job: Any) -> Iterator[KeptChunks]:
    """Provide a cache in the folder ``.<output>.pieces``, which is removed if the block succeeds."""
    kept = KeptChunks(output.with_name(f".{output.name}.pieces"), job)
    yield kept
    shutil.rmtree(kept.folder, ignore_errors=True)


def resumed_chunks(
    chunks: Sequence[Sequence[Video]],
    compute: Callable[[Sequence[Video], int], Iterator[EncodedChunk]],
    kept: KeptChunks | None,
) -> Iterator[EncodedChunk]:
    """Yield the encoded chunks of all videos in order, computing only those that are not cached.

    Args:
        chunks: the chunks of each video.
        compute: encodes chunks in order; its second argument is how many to extract together.
        kept: the cache, if any. Only videos of several chunks use it.
    """
    all_chunks = [chunk for video_chunks in chunks for chunk in video_chunks]
    cacheable_ids = {chunk.id for video_chunks in chunks if len(video_chunks) > 1 for chunk in video_chunks}
    cached_ids = {chunk.id for chunk in all_chunks if chunk.id in cacheable_ids and kept and chunk in kept}

    # Regions of the same frames are computed one after another, so that the frames are decoded once.
    by_decoding: dict[Hashable, list[Video]] = {}
    for chunk in all_chunks:
        if chunk.id not in cached_ids:
            by_decoding.setdefault(decoding_key(chunk.id, chunk.path, chunk.span), []).append(chunk)
    order = [chunk for regions in by_decoding.values() for chunk in regions]
    computed = zip(order, compute(order, CHUNKS_AT_ONCE if cacheable_ids else AT_ONCE), strict=True)
    with tempfile.TemporaryDirectory(prefix="cocon-regions-") as folder:
        # Chunks that are computed before their turn wait on disk, because they could fill the memory.
        spill = KeptChunks(Path(folder), None)
        stores = dict.fromkeys(cached_ids, kept)
        for chunk in all_chunks:
            if store := stores.get(chunk.id):
                yield store[chunk]
                continue
            for other, encoded in computed:
                if kept and other.id in cacheable_ids and encoded.arrays:
                    kept[other] = encoded
                    stores[other.id] = kept
                elif other is not chunk:
                    spill[other] = encoded
                    stores[other.id] = spill
                if other is chunk:
                    yield encoded
                    break


def reasons_of(chunks: Sequence[Video], reasons: Sequence[str]) -> str:
    """Join the first three distinct faults of a video's chunks, each with the time when it began."""
    prefixes: dict[str, str] = {}
    for chunk, reason in zip(chunks, reasons, strict=True):
        if reason:
            prefix = f"from {chunk.span.start:.0f} s: " if chunk.span and len(chunks) > 1 else ""
            prefixes.setdefault(reason, prefix)
    return "; ".join(prefix + reason for reason, prefix in list(prefixes.items())[:3])
