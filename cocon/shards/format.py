"""The parts of a shard: the rows of its video table, its open file, and its checksummed header.

``docs/outputs.md`` is the specification; the codecs are in :mod:`cocon.shards.codecs`.
"""

import io
import math
import os
import re
import stat
import struct
import zlib
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, NamedTuple, Self, get_type_hints

import numpy as np

from cocon import system
from cocon.errors import ShardError

FORMAT = "cocon-shard"
VERSION = 3
READABLE = (2, 3)
""":mod:`cocon.migrations.shards` knows how they differ."""

Codec = Literal["jpeg", "dct", "delta", "keypoints", "embedding", "samples"]
Status = Literal["ok", "repaired", "skipped"]

KEYPOINT_SHAPE = (17, 3)
"""Per person: 17 COCO keypoints x (x / source width, y / source height, score)."""

PERSON_BYTES = 2 * math.prod(KEYPOINT_SHAPE)
"""The size of one person's keypoints in half precision."""

USER_BLOCK = 512
"""Bytes before the HDF5 superblock, which HDF5 skips; see :class:`ShardHeader`."""

_MAGIC = b"CoConSh\n"
_HDF5_MAGIC = b"\x89HDF\r\n\x1a\n"
#: HDF5 changes this byte of its superblock for as long as the file is open for writing.
_STATUS_POSITION = USER_BLOCK + 20
_OPEN_FOR_WRITING = b"\x01"
_FIELDS = struct.Struct("<8sIIQQQ")
#: The limit for all but the frames. A shard with 100,000 videos needs a tenth of it.
_MAX_TABLE_BYTES = 1 << 30
_SHA256 = re.compile(r"[0-9a-fA-F]{64}")
_MAX_TIME_NS = 2**63 - 1
_SECOND_NS = 1_000_000_000
_ROUNDING_NS = 1_000


class DamagedShardError(ShardError):
    """A damaged shard, which has to be made again."""


def extraction_target(shard: Path) -> str:
    """Return the target that makes a shard, which lies in ``<data set>/shards/<view>/``."""
    shards = shard.absolute().parent.parent
    dataset = shards.parent.name if shards.name == "shards" else ""
    return f"extract_{dataset or '<dataset>'}"


def how_to_rebuild(shard: Path) -> str:
    """Return the hint for a damaged shard. Other targets extract a missing one only if they need it."""
    return f"delete the file and run the workflow again, with the target {extraction_target(shard)}"


def name_in_size(path: Path) -> int:
    """Return what :class:`FileState` adds to the size of a region, or of several files, for its name."""
    return zlib.crc32(os.fsencode(path.name)) % 2**20


#: In a job: the size and the original time of videos, by their absolute path, size and time on the disk.
#: :mod:`cocon.datasets.known.original_times` fills it.
original_states: dict[tuple[str, int, int], tuple[int, int]] = {}


class FileState(NamedTuple):
    """The size, time and hash of a video's file, by which a change of the file is detected.

    Attributes:
        size: the size in bytes.
        modified: the modification time, ns since 1970. If it and the size are 0, the state is unknown.
        sha256: the hexadecimal digest of the content, or empty if it was not computed.
    """

    size: int = 0
    modified: int = 0
    sha256: str = ""

    @classmethod
    def of(cls, path: Path) -> Self:
        """Return the state :meth:`on_disk`; in a job, the original one of a copied or missing video."""
        return cls.on_disk(path)._as_original(path)

    def _as_original(self, path: Path) -> Self:
        if not original_states:
            return self
        original = original_states.get((os.path.abspath(path), self.size, self.modified))
        return type(self)(*original) if original else self

    @classmethod
    def on_disk(cls, path: Path | str) -> Self:
        """Return the size and time of a file without reading it, or :data:`UNKNOWN` if it is missing.

        An image sequence, or a recording of several files, has their total size and their latest time.
        """
        try:
            state = os.stat(path)
            if stat.S_ISDIR(state.st_mode):
                from cocon.video import numbered_pictures  # readers of shards need no PyAV

                if states := [picture.stat() for picture in numbered_pictures(Path(path))]:
                    latest = max(picture_state.st_mtime_ns for picture_state in states)
                    return cls(
                        sum(picture_state.st_size for picture_state in states), min(latest, _MAX_TIME_NS)
                    )
        except OSError:
            return cls._from_footage(Path(path)) if "#" in os.fspath(path) else cls()
        return cls(state.st_size, min(state.st_mtime_ns, _MAX_TIME_NS))

    @classmethod
    def of_pictures(cls, view: str, folder: Path | None) -> Self:
        """Return the total size and the latest time of the precomputed flow or masks in a folder."""
        from cocon.video.precomputed import pictures_of

        frames = pictures_of(view, folder) if folder else []
        states = [cls.on_disk(picture) for frame in frames for picture in frame]
        total = cls(sum(state.size for state in states), max((state.modified for state in states), default=0))
        return total._as_original(folder) if folder and frames else total

    @classmethod
    def _from_footage(cls, path: Path) -> Self:
        """Return the state of a recording that is a region of the picture, or consists of several files.

        A hash of its name is added to the size, so that moving the region or reordering the files is a
        change.
        """
        from cocon.video import Footage

        footage = Footage.of(path)
        states = [] if footage.is_file else list(map(cls.on_disk, footage.files))
        if not states or not all(state.known for state in states):
            return cls()
        size = sum(state.size for state in states) + name_in_size(path)
        return cls(size, max(state.modified for state in states))

    @property
    def known(self) -> bool:
        """Whether there is a size and a time to compare."""
        return self.size != 0 or self.modified != 0

    def contradicts(self, other: Self) -> bool:
        """Return whether two states cannot describe the same file.

        If both have checksums, only these are compared. Otherwise size and time must agree; unknown values
        match.
        """
        if self.sha256 and other.sha256:
            return self.sha256 != other.sha256
        return self.known and other.known and not self.same_state(other)

    def same_state(self, other: Self) -> bool:
        """Return whether size and modification time are equal.

        Times are compared to the microsecond, since some file systems round them. If either is a whole
        second, as after tar, zip or scp, only the seconds are compared.
        """
        our_seconds, our_fraction = divmod(self.modified, _SECOND_NS)
        their_seconds, their_fraction = divmod(other.modified, _SECOND_NS)
        is_truncated = our_seconds == their_seconds and 0 in (our_fraction, their_fraction)
        is_close = abs(self.modified - other.modified) < _ROUNDING_NS
        return self.size == other.size and (is_close or is_truncated)


UNKNOWN = FileState()


def sha256_in(text: str | None) -> str:
    """Return a table's cell in lower case if it is a sha256 digest, and otherwise an empty string."""
    return text.lower() if text and _SHA256.fullmatch(text) else ""


@dataclass(frozen=True)
class VideoInfo:
    """One row of a shard's video table.

    Its attributes are the columns that ``docs/outputs.md`` describes, such as ``id``, ``frames``, the stored
    ``height`` and ``width``, ``fps``, ``status`` and ``reason``.
    ``frames`` is 0 if the video was skipped. ``nobody`` counts the frames in which no person was found. It
    is -1 if the view does not show persons or the count is unknown. A shard may lack the columns that have
    a default. If borders were cut off, the source is the picture between them, which begins ``border_left``
    and ``border_top`` px from the corner of the whole frame.
    """

    id: str
    frames: int
    height: int
    width: int
    source_height: int
    source_width: int
    fps: float
    status: Status
    reason: str
    crc32: int
    source_bytes: int = 0
    source_modified: int = 0
    source_sha256: str = ""
    nobody: int = -1
    border_left: int = 0
    border_top: int = 0

    @property
    def usable(self) -> bool:
        """Whether there are frames to read."""
        return self.frames > 0

    @property
    def borders(self) -> tuple[int, int]:
        """The px that were cut off at the left and at the top."""
        return self.border_left, self.border_top

    def without_borders(self, path: Path) -> Path:
        """Return the path of the stored region of the video at ``path``, if borders were cut off it."""
        from cocon.video import Footage, Region  # readers of shards need no PyAV

        if not any(self.borders):
            return path
        region = Region(*self.borders, self.source_width, self.source_height)
        return Footage.of(path)._replace(region=region).path

    @property
    def source(self) -> FileState:
        """The source file of the frames, as far as known."""
        return FileState(self.source_bytes, self.source_modified, self.source_sha256)


COLUMNS = {
    name: {int: "<i8", float: "<f8"}.get(kind, "S") for name, kind in get_type_hints(VideoInfo).items()
}
"""How the columns of the video table are stored: as numbers, or as strings of fixed length."""


@dataclass(frozen=True)
class VideoRecord:
    """A whole video at once, for :meth:`cocon.shards.ShardWriter.add`.

    Exactly one of ``frames`` and ``keypoints`` is given. ``frames`` are coded pictures, one per frame of
    the video; ``keypoints`` are arrays (persons, 17, 3), one per frame of the video, with x and y as
    fractions of the source's width and height. ``height`` and ``width`` are the stored size in pixels; for
    keypoints, the size of the heatmaps that the reader renders. ``fps`` is the rate of the stored frames.
    """

    id: str
    height: int
    width: int
    source_height: int
    source_width: int
    fps: float
    frames: Sequence[bytes] | None = None
    keypoints: Sequence[np.ndarray] | None = None
    status: Status = "ok"
    reason: str = ""

    def __post_init__(self) -> None:
        if (self.frames is None) == (self.keypoints is None):
            raise ValueError("a video has either frames or keypoints")


def frame_seconds(fps: float) -> float:
    """Return the duration of a frame in seconds. An unknown rate counts as 25 frames per second."""
    return 1 / (fps if fps > 0 else 25)


def in_order(times: np.ndarray) -> bool:
    """Return whether timestamps are finite and never decrease."""
    return bool(np.isfinite(times).all() and (times[1:] >= times[:-1]).all())


def shard_of(video_id: str, shards: int) -> int:
    """Return the number of the shard that a video belongs to.

    It depends on the id alone, so that adding or removing a video changes one shard and no other.
    """
    return zlib.crc32(video_id.encode("utf-8", "surrogateescape")) % shards


def shard_hash(path: Path) -> str:
    """Return a hash of a shard's content, or "" if the file is no shard, is cut off or cannot be read.

    Only the header is read, whose checksum covers those of all frames.
    """
    with suppress(OSError), path.open("rb") as file:
        header = file.read(_FIELDS.size)
        if len(header) < _FIELDS.size or not header.startswith(_MAGIC):
            return ""
        if ShardHeader(*_FIELDS.unpack(header)[1:]).file_size == os.fstat(file.fileno()).st_size:
            return header.removeprefix(_MAGIC).hex()
    return ""


def begins_as_shard(path: Path) -> bool:
    """Return whether a file has the first bytes of a shard, of any version."""
    with path.open("rb") as file:
        return file.read(len(_MAGIC)) == _MAGIC


class _ClosingFile(io.FileIO):
    """A file that closes without a warning when it is garbage-collected."""

    # In a finaliser that is written in Python, Ctrl-C would be printed as a traceback, and then be ignored.
    __del__ = io.FileIO.close


class ShardFile:
    """An open shard file that threads and forked processes can share, since every read states its position.

    It is closed when it is garbage-collected. It is not memory-mapped, because a file that is truncated or
    vanishes from its server would then kill the process with a signal.

    Raises:
        ShardError: the file cannot be opened, is not a regular file, or no longer has the ``identity``
            (inode, size, time) that it had when it was first opened.
    """

    def __init__(self, path: Path, identity: tuple[int, ...] = ()) -> None:
        self.path = path
        try:
            self._file = _ClosingFile(path, opener=lambda name, _: os.open(name, system.READ_BYTES))
            state = os.fstat(self._file.fileno())
        except IsADirectoryError as error:
            raise ShardError(f"{path} is a folder") from error
        except OSError as error:
            if isinstance(error, FileNotFoundError) and not identity:
                raise ShardError(f"there is no shard {path}", "run the extraction first") from error
            raise ShardError(f"{path} cannot be opened ({error.strerror})") from error
        self.size = state.st_size
        self.identity = state.st_ino, state.st_size, state.st_mtime_ns
        if identity and identity != self.identity:
            raise ShardError(f"{path} was replaced after it was opened", "run the command again")
        if not stat.S_ISREG(state.st_mode):
            raise ShardError(f"{path} is not a regular file")

    def read(self, size: int, position: int) -> bytes:
        """Read exactly ``size`` bytes at ``position``, or raise ShardError."""
        try:
            data = system.read_at(self._file.fileno(), size, position)
        except OSError as error:
            raise ShardError(
                f"{self.path} cannot be read ({error.strerror})",
                "it may have been replaced, or the file server may be unavailable: run the command again",
            ) from error
        if len(data) < size:
            raise ShardError(f"{self.path} was cut off while it was being read")
        return data

    def require_closed(self) -> None:
        """Raise a ShardError if another program has the file open for writing, which changes its checksum."""
        if self.size > _STATUS_POSITION and self.read(1, _STATUS_POSITION) == _OPEN_FOR_WRITING:
            raise ShardError(
                f"another program has {self.path} open for writing",
                'close it there; if that program has crashed, `h5py.File(path, "r+").close()` does so',
            )


class ShardHeader(NamedTuple):
    """The content of the user block.

    It has the checksum of everything but the frames, which have their own. So HDF5 parses no byte that has
    not been checked.

    Attributes:
        version: the format version.
        crc32: the checksum of the file without ``frames/data`` and without this field.
        file_size: the size of the file in bytes.
        position: the offset of ``frames/data`` in the file.
        size: the size of ``frames/data`` in bytes.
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
        path = file.path
        size = file.size
        block = file.read(min(USER_BLOCK, size), 0)
        versions = "version " + " or ".join(map(str, READABLE))
        if not block.startswith(_MAGIC):
            what = (
                f"an HDF5 file, but not a shard of {versions}" if block[:8] == _HDF5_MAGIC else "not a shard"
            )
            raise ShardError(
                f"{path} is {what}",
                f"give shards only; if this file should be one, {how_to_rebuild(path)}",
            )
        if len(block) < USER_BLOCK:
            raise DamagedShardError(f"{path} is cut off", how_to_rebuild(path))
        header = cls(*_FIELDS.unpack_from(block)[1:])
        if header.version not in READABLE:
            raise ShardError(
                f"{path} has format version {header.version}; this program reads {versions}",
                "use the version of this program that wrote it, or extract it again",
            )
        file.require_closed()
        if size != header.file_size:
            raise DamagedShardError(
                f"{path} has {size} bytes instead of {header.file_size}", how_to_rebuild(path)
            )
        if not USER_BLOCK <= header.position <= header.position + header.size <= size:
            raise DamagedShardError(
                f"{path} is damaged: its frames are outside the file", how_to_rebuild(path)
            )
        if size - header.size > _MAX_TABLE_BYTES:
            raise DamagedShardError(
                f"{path} is damaged: {size - header.size} of its bytes are not frames", how_to_rebuild(path)
            )
        if header.checksum(file) != header.crc32:
            raise DamagedShardError(
                f"{path} is damaged: the checksum of its tables is wrong", how_to_rebuild(path)
            )
        return header

    def checksum(self, file: ShardFile) -> int:
        """Compute the CRC-32 of a file without its frames and without bytes 12 to 16, which store it."""
        end = self.position + self.size
        crc32 = 0
        for begin, stop in ((0, 12), (16, self.position), (end, self.file_size)):
            crc32 = zlib.crc32(file.read(stop - begin, begin), crc32)
        return crc32

    def to_bytes(self) -> bytes:
        """Serialise the header as the HDF5 user block."""
        return _FIELDS.pack(_MAGIC, *self).ljust(USER_BLOCK, b"\0")
