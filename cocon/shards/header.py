"""A shard's file and its user block: 512 bytes before the HDF5 superblock that make damage visible.

HDF5 skips them. They hold the position of the frames, the file size, and the checksum of everything but the
frames, which have their own. So HDF5 parses no byte that has not been checked.
"""

import os
import stat
import struct
import zlib
from pathlib import Path
from typing import NamedTuple, Self

from cocon.errors import ShardError
from cocon.shards.format import READABLE

SIZE = 512
MAGIC = b"CoConSh\n"
_HDF5 = b"\x89HDF\r\n\x1a\n"
_FIELDS = struct.Struct("<8sIIQQQ")
_TABLES = 1 << 30
"""Most bytes besides the frames; a larger file is no shard. One with 100,000 videos has a tenth of it."""
_VERSIONS = "version " + " or ".join(map(str, READABLE))
_FOREIGN = "give shards only; if this is the place of one, delete the file and run the workflow again"

Identity = tuple[int, int, int]
"""Inode, size and modification time, which change when another file takes the name."""


class DamagedShardError(ShardError):
    """A damaged shard, which has to be made again."""

    def __init__(
        self, message: str, hint: str = "delete the file and run the workflow again; it makes the shard again"
    ) -> None:
        super().__init__(message, hint)


class ShardFile:
    """An open shard, closed with its last user. Reads state their position: threads and forks may share it.

    A file that is truncated, or gone on the server, raises an error; with a memory map it would be a signal.

    Raises:
        ShardError: it is missing or cannot be opened, is a folder, a pipe or a device, or has no longer the
            ``identity`` that it had when it was first opened.
    """

    def __init__(self, path: Path, identity: Identity | None = None) -> None:
        self.path = path
        try:
            # A pipe would block without a writer; for files it changes nothing.
            self._descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
            state = os.fstat(self._descriptor)
        except OSError as error:
            if isinstance(error, FileNotFoundError) and not identity:
                raise ShardError(f"there is no shard {path}", "run the extraction first") from error
            raise ShardError(f"{path} cannot be opened ({error.strerror})") from error
        self.size = state.st_size
        self.identity = state.st_ino, state.st_size, state.st_mtime_ns
        if identity and identity != self.identity:
            raise ShardError(f"{path} was replaced after it was opened", "run the command again")
        if not stat.S_ISREG(state.st_mode):
            raise ShardError(f"{path} is {'a folder' if path.is_dir() else 'not a regular file'}")

    def __del__(self) -> None:
        if hasattr(self, "_descriptor"):
            os.close(self._descriptor)

    def read(self, size: int, position: int) -> bytes:
        """The bytes from a position on; raises ShardError."""
        try:
            data = os.pread(self._descriptor, size, position)
        except OSError as error:
            raise ShardError(
                f"{self.path} cannot be read ({error.strerror})",
                "it may have been replaced, or the file server may be unavailable: run the command again",
            ) from error
        if len(data) < size:
            raise ShardError(f"{self.path} was cut off while it was being read")
        return data


class ShardHeader(NamedTuple):
    """The content of the user block.

    Attributes:
        version: of the format.
        crc32: of the whole file without ``frames/data`` and without this number itself.
        file_size: bytes.
        position: of ``frames/data``, from the beginning of the file.
        size: bytes of ``frames/data``.
    """

    version: int
    crc32: int
    file_size: int
    position: int
    size: int

    @classmethod
    def read(cls, file: ShardFile) -> Self:
        """Read and check the user block, and the checksum of everything but the frames.

        Raises:
            ShardError: the file cannot be read, is no shard, of an unknown version, truncated or damaged.
        """
        path, size = file.path, file.size
        block = file.read(min(SIZE, size), 0)
        if block.startswith(_HDF5):
            raise ShardError(f"{path} is an HDF5 file, but not a shard of {_VERSIONS}", _FOREIGN)
        if not block.startswith(MAGIC):
            raise ShardError(f"{path} is not a shard", _FOREIGN)
        if len(block) < SIZE:
            raise DamagedShardError(f"{path} is cut off")
        header = cls(*_FIELDS.unpack_from(block)[1:])
        if header.version not in READABLE:
            raise ShardError(
                f"{path} has format version {header.version}; this program reads {_VERSIONS}",
                "use the version of this program that wrote it, or extract it again",
            )
        if size != header.file_size:
            raise DamagedShardError(f"{path} has {size} bytes instead of {header.file_size}")
        if not SIZE <= header.position <= header.position + header.size <= size:
            raise DamagedShardError(f"{path} is damaged: its frames lie outside of the file")
        if size - header.size > _TABLES:
            raise DamagedShardError(f"{path} is damaged: {size - header.size} of its bytes are not frames")
        if header.checksum(file) != header.crc32:
            raise DamagedShardError(f"{path} is damaged: the checksum of its tables is wrong")
        return header

    def checksum(self, file: ShardFile) -> int:
        """CRC-32 of a file without its frames and without the place of this checksum in the user block."""
        end, crc32 = self.position + self.size, 0
        for begin, stop in ((0, 12), (16, self.position), (end, self.file_size)):
            crc32 = zlib.crc32(file.read(stop - begin, begin), crc32)
        return crc32

    def to_bytes(self) -> bytes:
        """The user block."""
        return _FIELDS.pack(MAGIC, *self).ljust(SIZE, b"\0")
