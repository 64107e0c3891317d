"""Reads and verifies shards: no HDF5 lock, safe after fork and spawn, one page cache for all workers.

The checksum of the user block finds accidents. What a stranger may have written on purpose is looked at as
well: nothing outside the file is read, and no number takes more memory than the file justifies.
"""

import json
import logging
import zlib
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache, partial
from itertools import accumulate, chain, groupby
from pathlib import Path
from typing import Any, Protocol, Self, TypeVar, get_args

import h5py
import numpy as np
from xxhash import xxh64_intdigest

from cocon.errors import ShardError
from cocon.registry.views import VIEWS, view_named
from cocon.shards.codecs import decode_into, render_heatmaps, with_nobody_counted
from cocon.shards.format import (
    FORMAT,
    KEYPOINT_SHAPE,
    PERSON_BYTES,
    Codec,
    DamagedShardError,
    FileState,
    ShardFile,
    ShardHeader,
    VideoInfo,
    frame_seconds,
)
from cocon.shards.ranges import Part, VideoTable
from cocon.shards.tables import open_column, read_column, read_rows, read_times

log = logging.getLogger(__name__)

T = TypeVar("T")
Indices = Sequence[int] | np.ndarray

#: px; a Gaussian of this width covers any picture
_LARGEST_SIGMA = 1 << 16
#: a few open files per process, however many shards there are
_opened = lru_cache(maxsize=128)(ShardFile)
#: the codecs of no pictures, and what they hold
_NUMBERS = {"embedding": "embeddings", "samples": "samples"}
_UNREADABLE = (AttributeError, KeyError, MemoryError, OSError, RuntimeError, TypeError, ValueError)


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
        opened = ShardFile(self.path)
        header = ShardHeader.read(opened)
        self._identity = opened.identity
        self.version = header.version
        try:
            with h5py.File(path, "r", locking=False) as file:
                self._read_tables(file, header)
        except _UNREADABLE as error:
            raise DamagedShardError(f"{self.path} is damaged ({error})") from error

    def _read_tables(self, file: h5py.File, header: ShardHeader) -> None:
        """Read everything but the frames; refuse what is inconsistent or refers to data outside the file."""
        texts = [file.attrs[name] for name in ("format", "view", "codec", "parameters")]
        # Version 2 has strings of variable length, which h5py returns decoded.
        format_, view, codec, parameters = (
            text.decode() if isinstance(text, bytes) else str(text) for text in texts
        )
        if (format_, file.attrs["version"]) != (FORMAT, header.version):
            raise ValueError("its attributes do not match its version")
        if view_named(view).is_picture == (codec in _NUMBERS) or codec not in get_args(Codec):
            raise ValueError(f"the view '{view}' or the codec '{codec}' is unknown")
        data = open_column(file, "frames/data", "u1", header)
        if data.shape != (header.size,) or (header.size and data.get_offset() != header.position):
            raise ValueError("frames/data differs from the user block")
        settings = json.loads(parameters)
        if not isinstance(settings, dict):
            raise ValueError("its parameters are not a mapping")
        rows = read_rows(file, header)
        offsets = read_column(file, "frames/offsets", "<i8", header)
        checksums = read_column(file, "frames/xxh64", "<u8", header) if header.version > 2 else None
        frames = sum(row.frames for row in rows)
        if len(offsets) != frames + 1 or (checksums is not None and len(checksums) != frames):
            raise ValueError("the offsets or checksums do not fit the frames")
        if offsets[0] != 0 or offsets[-1] != header.size or np.any(offsets[1:] < offsets[:-1]):
            raise ValueError("the offsets are not in order")
        if "videos/nobody" not in file:  # the column is optional
            rows = with_nobody_counted(rows, view, codec, offsets, checksums)
        self.view: str = view
        self.codec: str = codec
        self.parameters: dict[str, Any] = settings
        self.videos = {row.id: row for row in rows}
        self._first = dict(zip(self.videos, accumulate([0, *(row.frames for row in rows)]), strict=False))
        self._starts = offsets + header.position  # of each frame in the file, and the end of the last one
        self._checksums = checksums
        self._times = read_times(file, header, rows)

    def _info(self, video_id: str) -> VideoInfo:
        info = self.videos.get(video_id)
        if info is None:
            raise ShardError(f"{self.path} has no video '{video_id}'")
        if not info.usable:
            raise ShardError(f"video '{video_id}' was skipped: {info.reason}")
        return info

    def stored(self, video_id: str, indices: Indices) -> Iterator[bytes]:
        """The stored bytes of frames, verified; arguments and errors as in :meth:`read`."""
        numbers = np.asarray(indices, np.int64).reshape(-1).tolist()
        return self._stored(self._info(video_id), numbers, _opened(self.path, self._identity))

    def _stored(self, info: VideoInfo, numbers: Iterable[int], file: ShardFile) -> Iterator[bytes]:
        first = self._first[info.id]
        for number in numbers:
            if not 0 <= number < info.frames:
                raise IndexError(f"video '{info.id}' has frames 0 to {info.frames - 1}, not {number}")
            begin, end = self._starts[first + number : first + number + 2].tolist()
            data = file.read(end - begin, begin)
            if self._checksums is not None and xxh64_intdigest(data) != self._checksums[first + number]:
                raise self._damaged(info.id, f"frame {number}", "its checksum is wrong")
            yield data

    def _points(self, video_id: str, indices: Indices) -> tuple[np.ndarray, list[int]]:
        """The persons of all these frames, ``float32`` (N, 17, 3), and how many each frame has."""
        if self.codec != "keypoints":
            raise ShardError(f"{self.path} holds the view '{self.view}', which has no keypoints")
        frames = list(self.stored(video_id, indices))
        if any(len(data) % PERSON_BYTES for data in frames):
            raise self._damaged(video_id, "a frame", "a part of a person")
        points_NJ3 = np.frombuffer(b"".join(frames), "<f2").reshape(-1, *KEYPOINT_SHAPE)
        return points_NJ3.astype(np.float32), [len(data) // PERSON_BYTES for data in frames]

    def _damaged(self, video_id: str, which: str, reason: object) -> ShardError:
        return DamagedShardError(
            f"{self.path}: {which} of video '{video_id}' is damaged ({reason})",
            f"cocon shards verify {self.path}",
        )

    def read(self, video_id: str, indices: Indices) -> np.ndarray:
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
        if self.codec in _NUMBERS:
            raise ShardError(
                f"{self.path} holds the view '{self.view}', which has {_NUMBERS[self.codec]} and no pictures"
            )
        if self.codec == "keypoints":
            points_NJ3, counts_T = self._points(video_id, indices)
            return render_heatmaps(points_NJ3, counts_T, info.height, info.width, self._sigma())
        frames = list(self.stored(video_id, indices))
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

    def _or_all(self, video_id: str, indices: Indices | None) -> Indices:
        return range(self._info(video_id).frames) if indices is None else indices

    def keypoints(self, video_id: str, indices: Indices | None = None) -> list[np.ndarray]:
        """Per frame an array ``float32`` (persons, 17, 3): x and y as fractions of the source, score.

        Arguments and errors are those of :meth:`read`; without ``indices`` all frames are read.
        """
        points_NJ3, counts_T = self._points(video_id, self._or_all(video_id, indices))
        return np.split(points_NJ3, np.cumsum(counts_T))[:-1]

    def embeddings(self, video_id: str, indices: Indices | None = None) -> np.ndarray:
        """The vectors of a pretrained model for these frames, ``float32`` (T, D).

        Arguments and errors are those of :meth:`read`; without ``indices`` all frames are read.
        """
        if self.codec != "embedding":
            raise ShardError(f"{self.path} holds the view '{self.view}', which has no embeddings")
        frames = list(self.stored(video_id, self._or_all(video_id, indices)))
        size = int(np.diff(self._starts[self._first[video_id] :][:2])[0])
        if not size or size % 2 or any(len(data) != size for data in frames):
            raise self._damaged(video_id, "a frame", "its vectors differ in length")
        return np.frombuffer(b"".join(frames), "<f2").reshape(-1, size // 2).astype(np.float32)

    def has_times(self, video_id: str) -> bool:
        """Whether the video's timestamps are stored."""
        return video_id in self._times

    def times(self, video_id: str) -> np.ndarray:
        """The seconds at which the frames begin and the last one ends, ``float64`` (frames + 1,).

        They count from the beginning of the video's file. Without stored timestamps they are index / fps.
        """
        info = self._info(video_id)
        if self.has_times(video_id):
            return self._times[video_id].copy()
        return np.arange(info.frames + 1) * frame_seconds(info.fps)


class Listed(Protocol):
    """A row of a list of videos."""

    @property
    def id(self) -> str:
        """Of the video."""

    @property
    def source(self) -> FileState:
        """The video's file, as far as the list specifies it."""


class ShardSet:
    """All shards of one view of a data set, addressed by video id.

    Any range of a recording that is stored whole or in chunks is a video too: ``day1@12.000-15.500``.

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
    ) -> Self:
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
    def videos(self) -> VideoTable:
        """All rows by id, skipped videos included."""
        rows = {video_id: shard.videos[video_id] for video_id, shard in self._home.items()}
        return VideoTable(rows, partial(_stored_times, self._home))

    def check_videos(self, videos: Iterable[Listed]) -> None:
        """Refuse shards that were extracted for another list of videos, or from other files.

        The disk is not read: the videos need not exist.

        Args:
            videos: all videos of the data set.

        Raises:
            ShardError: a video is on one side only, or the two sides specify different files. Shards of
                version 2 do not specify files.
        """
        listed, rows = {video.id: video.source for video in videos}, self.videos
        absent = [video_id for video_id in listed if video_id not in rows]
        foreign = [video_id for video_id in rows if video_id not in listed]
        changed = [
            video_id
            for video_id, source in listed.items()
            if video_id in rows and source.contradicts(rows[video_id].source)
        ]
        wrong = [
            (absent, "in no shard"),
            (foreign, "in the shards and not in the list"),
            (changed, "extracted from another state of the file"),
        ]
        counts = [f"{len(ids)} {what} (first: '{ids[0]}')" for ids, what in wrong if ids]
        if counts:
            folder = self.shards[0].path.parent
            *_, name, shards, _ = ("", "", *folder.absolute().parts)  # <data set>/shards/<view>
            dataset = name if shards == "shards" and name else "<data set>"
            raise ShardError(
                f"the shards in {folder} do not match the list of {len(listed)} videos: {', '.join(counts)}",
                f"run the extraction again: cocon run extract_{dataset}; "
                "add --forceall if it finds nothing to do",
            )

    def of_video(self, video_id: str) -> Shard:
        """The shard that has the video, or the beginning of a range; raises ShardError when there is none."""
        return self._home[video_id if video_id in self._home else self._parts(video_id)[0].id]

    def read(self, video_id: str, indices: Indices) -> np.ndarray:
        """As :meth:`Shard.read`."""
        if video_id in self._home:
            return self._home[video_id].read(video_id, indices)
        return np.concatenate(self._of_range(Shard.read, video_id, indices))

    def stored(self, video_id: str, indices: Indices) -> Iterator[bytes]:
        """As :meth:`Shard.stored`."""
        if video_id in self._home:
            return self._home[video_id].stored(video_id, indices)
        return chain.from_iterable(self._of_range(Shard.stored, video_id, indices))

    def keypoints(self, video_id: str, indices: Indices | None = None) -> list[np.ndarray]:
        """As :meth:`Shard.keypoints`."""
        if video_id in self._home:
            return self._home[video_id].keypoints(video_id, indices)
        return list(chain.from_iterable(self._of_range(Shard.keypoints, video_id, indices)))

    def embeddings(self, video_id: str, indices: Indices | None = None) -> np.ndarray:
        """As :meth:`Shard.embeddings`."""
        if video_id in self._home:
            return self._home[video_id].embeddings(video_id, indices)
        return np.concatenate(self._of_range(Shard.embeddings, video_id, indices))

    def times(self, video_id: str) -> np.ndarray:
        """As :meth:`Shard.times`."""
        if video_id in self._home:
            return self._home[video_id].times(video_id)
        times = [self.times(part.id)[part.first : part.stop + 1] for part in self._parts(video_id)]
        return np.concatenate([*(of_part[:-1] for of_part in times), times[-1][-1:]])

    def _parts(self, video_id: str) -> list[Part]:
        if video_id not in self.videos:
            raise ShardError(f"no shard of the view '{self.view}' has the video '{video_id}'")
        if not (info := self.videos[video_id]).usable:
            raise ShardError(f"video '{video_id}' was skipped: {info.reason}")
        return self.videos.parts(video_id)

    def _of_range(
        self, read: Callable[[Shard, str, Indices], T], video_id: str, indices: Indices | None
    ) -> list[T]:
        """What a method of :class:`Shard` gives for the frames of a range, for each run in one chunk."""
        parts = self._parts(video_id)
        ends = list(accumulate(part.stop - part.first for part in parts))
        numbers = range(ends[-1]) if indices is None else np.asarray(indices, np.int64).reshape(-1).tolist()
        if wrong := [number for number in numbers if not 0 <= number < ends[-1]]:
            raise IndexError(f"video '{video_id}' has frames 0 to {ends[-1] - 1}, not {wrong[0]}")
        runs = [(at, list(run)) for at, run in groupby(numbers, partial(bisect_right, ends))] or [(0, [])]
        return [
            read(
                self._home[parts[at].id], parts[at].id, [number + parts[at].stop - ends[at] for number in run]
            )
            for at, run in runs
        ]


def _stored_times(homes: Mapping[str, Shard], video_id: str) -> np.ndarray:
    return homes[video_id].times(video_id)


def verify(path: Path) -> list[VideoInfo]:
    """Read the whole shard and compare every checksum.

    Returns:
        The rows of the video table.

    Raises:
        ShardError: naming the first error.
    """
    shard = Shard(path)
    file = ShardFile(shard.path, shard._identity)  # not kept open: when deleted, it would keep its space
    for row in shard.videos.values():
        crc32 = 0
        for data in shard._stored(row, range(row.frames), file):
            crc32 = zlib.crc32(data, crc32)
        if crc32 != row.crc32:
            raise DamagedShardError(f"{path}: the checksum of video '{row.id}' is wrong")
    return list(shard.videos.values())
