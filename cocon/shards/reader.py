"""Reads and verifies shards: no HDF5 lock, safe after fork and spawn, one page cache for all workers."""

from __future__ import annotations

import logging
import os
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any

import numpy as np
from xxhash import xxh64_intdigest

from cocon.errors import ShardError
from cocon.registry.views import VIEWS
from cocon.shards.codecs import decode_into, render_heatmaps
from cocon.shards.format import KEYPOINT_SHAPE, PERSON_BYTES, VideoInfo
from cocon.shards.header import DamagedShardError
from cocon.shards.tables import read_contents

log = logging.getLogger(__name__)

#: px; a Gaussian of this width covers any picture
_LARGEST_SIGMA = 1 << 16


Identity = tuple[int, int, int]


def _identity_of(file: Path | int) -> Identity:
    """Inode, size and modification time, which change when another file takes the name.

    Raises:
        ShardError: when there is no such file, or its folder is not readable.
    """
    try:
        state = os.stat(file)
    except FileNotFoundError as error:
        raise ShardError(f"there is no shard {file}", "run the extraction first") from error
    except OSError as error:
        raise ShardError(f"{file} cannot be opened ({error.strerror})") from error
    return state.st_ino, state.st_size, state.st_mtime_ns


class _OpenFile:
    """An open shard, closed with its last user. Reads state their position: threads and forks may share it.

    A file that is truncated, or gone on the server, raises an error; with a memory map it would be a signal.
    """

    def __init__(self, path: Path, identity: Identity) -> None:
        self._path = path
        try:
            self._descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
        except OSError as error:
            raise ShardError(f"{path} cannot be opened ({error.strerror})") from error
        if _identity_of(self._descriptor) != identity:
            raise ShardError(f"{path} was replaced after it was opened", "run the command again")

    def __del__(self) -> None:
        if hasattr(self, "_descriptor"):
            os.close(self._descriptor)

    def read(self, size: int, position: int) -> bytes:
        """The bytes from a position on; raises ShardError."""
        try:
            data = os.pread(self._descriptor, size, position)
        except OSError as error:
            raise ShardError(
                f"{self._path} cannot be read ({error.strerror})",
                "it may have been replaced, or the file server may be unavailable: run the command again",
            ) from error
        if len(data) < size:
            raise ShardError(f"{self._path} was cut off while it was being read")
        return data


#: a few open files per process, however many shards there are
_opened = lru_cache(maxsize=128)(_OpenFile)


class Shard:
    """The reader of one shard. It holds the tables and opens the file when frames are read; safe to pickle
    and fork.

    Raises:
        ShardError: when the file is missing or cannot be read, is no shard, of another version, truncated, or
            its tables are damaged. Damaged frames are found when they are read (in version 2 by
            :func:`cocon.shards.reader.verify` only).
    """

    def __init__(self, path: Path) -> None:
        self.path = Path(path)
        self._identity = _identity_of(self.path)
        contents = read_contents(self.path)
        self.version = contents.version
        self.view: str = contents.view
        self.codec: str = contents.codec
        self.parameters: dict[str, Any] = contents.parameters
        self._starts = contents.starts
        self._checksums = contents.checksums
        self.videos: dict[str, VideoInfo] = {row.id: row for row in contents.rows}
        firsts = np.cumsum([0, *(row.frames for row in contents.rows)]).tolist()
        self._first: dict[str, int] = {
            row.id: first for row, first in zip(contents.rows, firsts, strict=False)
        }

    def _info(self, video_id: str) -> VideoInfo:
        info = self.videos.get(video_id)
        if info is None:
            raise ShardError(f"{self.path} has no video '{video_id}'")
        if not info.usable:
            raise ShardError(f"video '{video_id}' was skipped: {info.reason}")
        return info

    def stored(self, video_id: str, indices: Iterable[int]) -> Iterator[bytes]:
        """The stored bytes of frames, verified; arguments and errors as in :meth:`read`."""
        self._info(video_id)
        yield from self._stored(_opened(self.path, self._identity), video_id, indices)

    def all_stored(self) -> Iterator[tuple[VideoInfo, Iterator[bytes]]]:
        """Each video with the stored bytes of its frames, verified.

        The file is closed at the end: one that is open keeps its space on the disk when it is deleted.
        """
        file = _OpenFile(self.path, self._identity)
        for row in self.videos.values():
            yield row, self._stored(file, row.id, range(row.frames))

    def _stored(self, file: _OpenFile, video_id: str, indices: Iterable[int]) -> Iterator[bytes]:
        info, first = self.videos[video_id], self._first[video_id]
        for number in indices:
            if not 0 <= number < info.frames:
                raise IndexError(f"video '{video_id}' has frames 0 to {info.frames - 1}, not {number}")
            begin, end = self._starts[first + number : first + number + 2].tolist()
            data = file.read(end - begin, begin)
            if self._checksums is not None and xxh64_intdigest(data) != self._checksums[first + number]:
                raise self._damaged(video_id, f"frame {number}", "its checksum is wrong")
            yield data

    def _frames(self, video_id: str, indices: Sequence[int] | np.ndarray) -> list[bytes]:
        return list(self.stored(video_id, np.asarray(indices, np.int64).reshape(-1).tolist()))

    def _points(self, video_id: str, indices: Sequence[int] | np.ndarray) -> tuple[np.ndarray, list[int]]:
        """The persons of all these frames, ``float32`` (N, 17, 3), and how many each frame has."""
        if self.codec != "keypoints":
            raise ShardError(f"{self.path} holds the view '{self.view}', which has no keypoints")
        frames = self._frames(video_id, indices)
        try:
            points_NJ3 = np.frombuffer(b"".join(frames), "<f2").reshape(-1, *KEYPOINT_SHAPE)
            if any(len(data) % PERSON_BYTES for data in frames):
                raise ValueError("a part of a person")
        except ValueError as error:
            raise self._damaged(video_id, "a frame", error) from error
        return points_NJ3.astype(np.float32), [len(data) // PERSON_BYTES for data in frames]

    def _damaged(self, video_id: str, which: str, reason: object) -> ShardError:
        return DamagedShardError(
            f"{self.path}: {which} of video '{video_id}' is damaged ({reason})",
            f"cocon shards verify {self.path}",
        )

    def read(self, video_id: str, indices: Sequence[int] | np.ndarray) -> np.ndarray:
        """Frames of one video, decoded.

        Args:
            video_id: id of a video of this shard.
            indices: frame numbers, in any order, with repetitions.

        Returns:
            ``uint8`` (T, H, W, C), C being the channels of the view.

        Raises:
            ShardError: for an unknown or skipped video, a damaged frame, or a file that was replaced.
            IndexError: for a frame that the video does not have.
        """
        info = self._info(video_id)
        if self.codec == "keypoints":
            points_NJ3, counts_T = self._points(video_id, indices)
            return render_heatmaps(points_NJ3, counts_T, info.height, info.width, self._sigma())
        frames = self._frames(video_id, indices)
        frames_THWC = np.empty((len(frames), info.height, info.width, VIEWS[self.view].channels), np.uint8)
        try:
            decode_into(frames, frames_THWC)
        except ValueError as error:
            raise self._damaged(video_id, "a frame", error) from error
        return frames_THWC

    def _sigma(self) -> float:
        sigma = self.parameters.get("sigma")
        if not isinstance(sigma, int | float) or not 0 < sigma <= _LARGEST_SIGMA:
            raise ShardError(f"{self.path} does not record how wide its heatmaps are drawn (sigma: {sigma})")
        return float(sigma)

    def keypoints(self, video_id: str) -> list[np.ndarray]:
        """Per frame an array ``float32`` (persons, 17, 3): x and y as fractions of the source, score."""
        points_NJ3, counts_T = self._points(video_id, range(self._info(video_id).frames))
        return np.split(points_NJ3, np.cumsum(counts_T)[:-1])


class ShardSet:
    """All shards of one view of a data set, addressed by video id.

    Raises:
        ShardError: when there is no shard, the shards hold different views, or a video is in two shards.
    """

    def __init__(self, paths: Iterable[Path]) -> None:
        self.shards = [Shard(path) for path in paths]
        if not self.shards:
            raise ShardError("there are no shards to read", "run the extraction first")
        self.view = self.shards[0].view
        self._home: dict[str, Shard] = {}
        for shard in self.shards:
            if shard.view != self.view:
                raise ShardError(f"{shard.path} holds the view '{shard.view}', not '{self.view}'")
            for video_id in shard.videos:
                if video_id in self._home:
                    raise ShardError(
                        f"video '{video_id}' is listed in {shard.path} and in {self._home[video_id].path}"
                    )
                self._home[video_id] = shard

    @classmethod
    def of_folder(
        cls, folder: Path, count: int | None = None, *, warn: Callable[[str], object] = log.warning
    ) -> ShardSet:
        """The shards of a folder, for instance of ``results/demo/shards/rgb``.

        Args:
            folder: where they are.
            count: how many shards the view has: ``00000.h5`` and so on are read, and all of them must be
                there. None: all ``*.h5`` files are read.
            warn: called with a message about files left over from another number of shards.
        """
        there = sorted(Path(folder).glob("[!.]*.h5"))
        if count is None:
            if not there:
                raise ShardError(f"there is no shard in {folder}", "run the extraction first")
            return cls(there)
        planned = [Path(folder) / f"{number:05d}.h5" for number in range(count)]
        left_over = sorted(set(there) - set(planned))
        if left_over:
            names = " to ".join(dict.fromkeys([left_over[0].name, left_over[-1].name]))
            warn(f"the number of shards is {count}; left over in {folder} and ignored: {names}")
        return cls(planned)

    @cached_property
    def videos(self) -> dict[str, VideoInfo]:
        """All rows by id, skipped videos included."""
        return {video_id: shard.videos[video_id] for video_id, shard in self._home.items()}

    def of_video(self, video_id: str) -> Shard:
        """The shard that has the video; raises ShardError when there is none."""
        if video_id not in self._home:
            raise ShardError(f"no shard of the view '{self.view}' has the video '{video_id}'")
        return self._home[video_id]

    def read(self, video_id: str, indices: Sequence[int] | np.ndarray) -> np.ndarray:
        """As :meth:`Shard.read`."""
        return self.of_video(video_id).read(video_id, indices)

    def keypoints(self, video_id: str) -> list[np.ndarray]:
        """As :meth:`Shard.keypoints`."""
        return self.of_video(video_id).keypoints(video_id)


def verify(path: Path) -> list[VideoInfo]:
    """Read the whole shard and compare every checksum.

    Returns:
        The rows of the video table.

    Raises:
        ShardError: naming the first error.
    """
    shard = Shard(path)
    for row, frames in shard.all_stored():
        crc32 = 0
        for data in frames:
            crc32 = zlib.crc32(data, crc32)
        if crc32 != row.crc32:
            raise DamagedShardError(f"{path}: the checksum of video '{row.id}' is wrong")
    return list(shard.videos.values())
