"""Recognises a video by a sample of its bytes, which is quick also for hours of footage, or by all."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

import xxhash

from cocon.errors import CoConError
from cocon.video import Footage, numbered_pictures

#: A file of up to 4 MiB is read whole. Of a larger one, so many evenly spaced blocks are read.
_BLOCKS = 64
_BLOCK_BYTES = 1 << 16
#: Of a folder of frames, about so many evenly spaced pictures are read.
_PICTURES = 8


def sampled_hash(path: str) -> str:
    """Hash a video's file, its files or its folder of frames. What cannot be read is left out."""
    digest = xxhash.xxh3_64()
    with suppress(CoConError, OSError):
        for files in _files_by_part(Path(path)):
            for file in files[:: max(1, len(files) // _PICTURES)]:
                for block in _sampled_blocks(file):
                    digest.update(block)
    return digest.hexdigest()


def is_sampled_whole(path: Path, size: int) -> bool:
    """Return whether the :func:`sampled_hash` of a video of this size equals its :func:`whole_hash`."""
    return size <= _BLOCKS * _BLOCK_BYTES and not any(file.is_dir() for file in Footage.of(path).files)


def files_of_video(path: Path) -> Iterator[Path]:
    """Yield a video's file, its files, or the pictures in its folder."""
    for files in _files_by_part(path):
        yield from files


def whole_hash(files: Iterable[Path]) -> str:
    """Hash all bytes of some files. What cannot be read is left out."""
    digest = xxhash.xxh3_64()
    with suppress(CoConError, OSError):
        for block in _all_blocks(files):
            digest.update(block)
    return digest.hexdigest()


def hash_of_files(files: Iterable[Path]) -> str:
    """Return the :func:`whole_hash` of some files, but raise OSError unless all of them can be read."""
    digest = xxhash.xxh3_64()
    for block in _all_blocks(files):
        digest.update(block)
    return digest.hexdigest()


def _all_blocks(files: Iterable[Path]) -> Iterator[bytes]:
    for file in files:
        if file.stat().st_size:  # otherwise it may be a pipe, which would block
            with file.open("rb") as handle:
                while block := handle.read(_BLOCKS * _BLOCK_BYTES):
                    yield block


def _files_by_part(path: Path) -> Iterator[list[Path]]:
    for part in Footage.of(path).files:
        yield numbered_pictures(part) if part.is_dir() else [part]


def _sampled_blocks(file: Path) -> Iterator[bytes]:
    size = file.stat().st_size
    if not size:  # it may be a pipe, which would block
        return
    with file.open("rb") as handle:
        for start in range(0, size, max(_BLOCK_BYTES, size // _BLOCKS)):
            handle.seek(start)
            yield handle.read(_BLOCK_BYTES)
