"""Reads and verifies shards.

Readers take no HDF5 lock and survive fork and spawn, so all data loader workers share one page cache::

    shards = ShardSet.of_folder(Path("results/demo/shards/rgb"))
    frames_THWC = shards.read(video_id, [0, 1, 2])

Checksums detect accidental damage. Crafted files are guarded against too: nothing outside the file is read,
and no allocation is larger than the file justifies. A reader refuses external storage and links, virtual
datasets, filters, inconsistent columns, negative numbers, repeated ids, more than 2^30 bytes besides the
frames, and frames of more than 2^26 pixels.
"""

import json
import logging
import zlib
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache, partial
from itertools import accumulate, chain, groupby
from pathlib import Path
from typing import Protocol, Self, TypeVar, get_args

import h5py
import numpy as np
from xxhash import xxh64_intdigest

from cocon import system
from cocon.errors import ShardError
from cocon.migrations.shards import contents_of
from cocon.registry.backends import FROM_FILES
from cocon.registry.views import MOBILENET, PHOTOGRAPH, view_named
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
    extraction_target,
    frame_seconds,
    how_to_rebuild,
)
from cocon.shards.ranges import Part, VideoTable, range_of
from cocon.shards.tables import open_column, read_column, read_rows, read_times

log = logging.getLogger(__name__)

T = TypeVar("T")
Indices = Sequence[int] | np.ndarray

#: In pixels. A Gaussian of this width covers any picture.
_LARGEST_SIGMA = 1 << 16
#: Limits the open files of a process, however many shards there are. None stays open if that would keep it
#: from being replaced or deleted.
_opened = lru_cache(maxsize=128 if system.CAN_DELETE_OPEN_FILES else 0)(ShardFile)
#: The codecs that store numbers instead of pictures, each with a noun for messages.
_NUMERIC_CODECS = {"embedding": "embeddings", "samples": "samples"}
_UNREADABLE = (AttributeError, KeyError, MemoryError, OSError, RuntimeError, TypeError, ValueError)


def close_files() -> None:
    """Close the shard files that this process keeps open. A later read opens its file again."""
    _opened.cache_clear()


class Shard:
    """The reader of one shard. It keeps the tables in memory, and can be pickled and forked.

    Threads may share it. A process keeps at most 128 shards open. If a shard is replaced, processes that have
    it open read on in the old file, and other processes get an error. ``videos`` has a
    :class:`~cocon.shards.format.VideoInfo` by id, and ``view`` and ``codec`` are the file's attributes.

    Attributes:
        parameters: the settings of its extraction.
        has_checksums: whether each frame has one.
        is_outdated: whether a correction has changed what these settings give. No new shard takes its frames.

    Raises:
        ShardError: when the file is missing or cannot be read, is no shard, of another version, truncated, or
            its tables are damaged. Damaged frames are found when they are read, or without ``has_checksums``
            by :func:`cocon.shards.reader.verify` only.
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
            raise DamagedShardError(f"{self.path} is damaged ({error})", how_to_rebuild(self.path)) from error

    def _read_tables(self, file: h5py.File, header: ShardHeader) -> None:
        """Read everything but the frames; refuse what is inconsistent or refers to data outside the file."""
        texts = [file.attrs[name] for name in ("format", "view", "codec", "parameters")]
        # h5py decodes a string only if its length is variable.
        format_, view, codec, parameters = (
            text.decode() if isinstance(text, bytes) else str(text) for text in texts
        )
        if (format_, file.attrs["version"]) != (FORMAT, header.version):
            raise ValueError("its attributes do not match its version")
        has_pictures = view_named(view).is_picture or (view, codec) == (MOBILENET, "jpeg")
        if has_pictures == (codec in _NUMERIC_CODECS) or codec not in get_args(Codec):
            raise ValueError(f"the view '{view}' or the codec '{codec}' is unknown")
        data = open_column(file, "frames/data", "u1", header)
        if data.shape != (header.size,) or (header.size and data.get_offset() != header.position):
            raise ValueError("frames/data differs from the user block")
        settings = json.loads(parameters)
        if not isinstance(settings, dict):
            raise ValueError("its parameters are not a mapping")
        rows = read_rows(file, header)
        offsets = read_column(file, "frames/offsets", "<i8", header)
        contents = contents_of(header.version, settings, rows)
        checksums = read_column(file, "frames/xxh64", "<u8", header) if contents.has_checksums else None
        frames = sum(row.frames for row in rows)
        if len(offsets) != frames + 1 or (checksums is not None and len(checksums) != frames):
            raise ValueError("the offsets or checksums do not fit the frames")
        if offsets[0] != 0 or offsets[-1] != header.size or np.any(offsets[1:] < offsets[:-1]):
            raise ValueError("the offsets are not in order")
        if "videos/nobody" not in file:  # the column is optional
            rows = with_nobody_counted(rows, view, codec, offsets, checksums)
        self.view: str = view
        self.codec: str = codec
        self.parameters = contents.parameters
        self.has_checksums = contents.has_checksums
        self.is_outdated = contents.is_outdated
        self._has_sources = contents.has_sources
        self.videos = {row.id: row for row in rows}
        first_frames = accumulate((row.frames for row in rows), initial=0)
        self._first_frame = dict(zip(self.videos, first_frames, strict=False))
        self._starts = offsets + header.position  # where each frame begins in the file, and the last ends
        self._checksums = checksums
        self._times = read_times(file, header, rows)

    def is_made_from(self, video_id: str, source: FileState) -> bool:
        """Return whether a video was extracted from a file in this state.

        A shard that does not describe its files counts as made from any that is older than itself.
        """
        if self._has_sources:
            return self.videos[video_id].source.same_state(source)
        *_, written = self._identity
        return source.modified < written

    def _info(self, video_id: str) -> VideoInfo:
        info = self.videos.get(video_id)
        if info is None:
            raise ShardError(f"{self.path} has no video '{video_id}'")
        if not info.usable:
            raise ShardError(f"video '{video_id}' was skipped: {info.reason}")
        return info

    def stored(self, video_id: str, indices: Indices) -> Iterator[bytes]:
        """Yield the verified bytes of frames without decoding them. See :meth:`read` for the arguments."""
        numbers = np.asarray(indices, np.int64).reshape(-1).tolist()
        return self._stored(self._info(video_id), numbers, _opened(self.path, self._identity))

    def _stored(self, info: VideoInfo, numbers: Iterable[int], file: ShardFile) -> Iterator[bytes]:
        first = self._first_frame[info.id]
        for number in numbers:
            if not 0 <= number < info.frames:
                raise IndexError(f"video '{info.id}' has frames 0 to {info.frames - 1}, not {number}")
            begin, end = self._starts[first + number : first + number + 2].tolist()
            data = file.read(end - begin, begin)
            if self._checksums is not None and xxh64_intdigest(data) != self._checksums[first + number]:
                raise self._damaged(info.id, f"frame {number}", "its checksum is wrong")
            yield data

    def _points(self, video_id: str, indices: Indices) -> tuple[np.ndarray, list[int]]:
        """Return all persons in these frames, ``float32`` (N, 17, 3), and their number in each frame."""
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
        """Read and decode frames of one video.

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
        if self.codec in _NUMERIC_CODECS:
            content = _NUMERIC_CODECS[self.codec]
            raise ShardError(f"{self.path} holds the view '{self.view}', which has {content} and no images")
        if self.codec == "keypoints":
            points_NJ3, counts_T = self._points(video_id, indices)
            return render_heatmaps(points_NJ3, counts_T, info.height, info.width, self.sigma())
        frames = list(self.stored(video_id, indices))
        view = view_named(self.view)
        channels = view_named(PHOTOGRAPH).channels if view.is_pretrained else view.channels
        frames_THWC = np.empty((len(frames), info.height, info.width, channels), np.uint8)
        try:
            decode_into(frames, frames_THWC)
        except ValueError as error:
            raise self._damaged(video_id, "a frame", error) from error
        return frames_THWC

    def sigma(self) -> float:
        """Return the standard deviation of the heatmaps, px; raise a ShardError if it is not recorded."""
        sigma = self.parameters.get("sigma")
        if not isinstance(sigma, int | float) or not 0 < sigma <= _LARGEST_SIGMA:
            raise ShardError(f"{self.path} does not record how wide its heatmaps are drawn (sigma: {sigma})")
        return float(sigma)

    def _indices_or_all(self, video_id: str, indices: Indices | None) -> Indices:
        return range(self._info(video_id).frames) if indices is None else indices

    def keypoints(self, video_id: str, indices: Indices | None = None) -> list[np.ndarray]:
        """Return a ``float32`` (persons, 17, 3) per frame: x and y as fractions of the source, and score.

        Arguments and errors are those of :meth:`read`; without ``indices`` all frames are read.
        """
        points_NJ3, counts_T = self._points(video_id, self._indices_or_all(video_id, indices))
        return np.split(points_NJ3, np.cumsum(counts_T))[:-1]

    def embeddings(self, video_id: str, indices: Indices | None = None) -> np.ndarray:
        """Return a pretrained model's embeddings of these frames, ``float32`` (T, D).

        Arguments and errors are those of :meth:`read`; without ``indices`` all frames are read.
        """
        if self.codec != "embedding":
            raise ShardError(f"{self.path} holds the view '{self.view}', which has no embeddings")
        frames = list(self.stored(video_id, self._indices_or_all(video_id, indices)))
        first = self._first_frame[video_id]
        size = int(self._starts[first + 1] - self._starts[first])
        if not size or size % 2 or any(len(data) != size for data in frames):
            raise self._damaged(video_id, "a frame", "its vectors differ in length")
        return np.frombuffer(b"".join(frames), "<f2").reshape(-1, size // 2).astype(np.float32)

    def has_times(self, video_id: str) -> bool:
        """Return whether the video's timestamps are stored."""
        return video_id in self._times

    def times(self, video_id: str) -> np.ndarray:
        """Return when each frame begins and the last one ends, in seconds; ``float64`` (frames + 1,).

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
        """The id of the video."""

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
        self._shard_by_video: dict[str, Shard] = {}
        for shard in self.shards:
            if shard.view != self.view:
                raise ShardError(f"{shard.path} holds the view '{shard.view}', not '{self.view}'")
            for video_id in shard.videos:
                if video_id in self._shard_by_video:
                    other = self._shard_by_video[video_id]
                    raise ShardError(f"video '{video_id}' is listed in {shard.path} and in {other.path}")
                self._shard_by_video[video_id] = shard

    @classmethod
    def of_folder(
        cls, folder: Path, count: int | None = None, *, warn: Callable[[str], object] = log.warning
    ) -> Self:
        """Open the shards in a folder, such as ``results/demo/shards/rgb``.

        Args:
            folder: the folder of one view.
            count: the number of shards. ``00000.h5`` and so on must then all exist. With None, all ``*.h5``
                files are read.
            warn: receives a message about files that are left over from a larger number of shards.
        """
        existing = sorted(Path(folder).glob("[!.]*.h5"))
        if count is None:
            if not existing:
                raise ShardError(f"there is no shard in {folder}", "run the extraction first")
            return cls(existing)
        planned = [Path(folder) / f"{number:05d}.h5" for number in range(count)]
        left_over = sorted(set(existing) - set(planned))
        if left_over:
            names = " to ".join(dict.fromkeys([left_over[0].name, left_over[-1].name]))
            warn(f"the number of shards is {count}; left over in {folder} and ignored: {names}")
        return cls(planned)

    @cached_property
    def videos(self) -> VideoTable:
        """All rows by id, skipped videos included."""
        rows = {video_id: shard.videos[video_id] for video_id, shard in self._shard_by_video.items()}
        return VideoTable(rows, partial(_stored_times, self._shard_by_video))

    def has(self, video_id: str) -> bool:
        """Return whether a video or range has frames here. A second video must show all of a range."""
        if video_id not in self.videos or not self.videos[video_id].usable:
            return False
        if not (self.is_range(video_id) and view_named(self.view).origin):
            return True
        _, start, end = range_of(video_id)
        times = self.times(video_id)
        return bool(max(times[0] - start, end - times[-1]) <= np.diff(times).max())

    def is_range(self, video_id: str) -> bool:
        """Return whether an id means a part of a stored recording, and no video that is stored by itself."""
        return video_id in self.videos and video_id not in self._shard_by_video

    def check_videos(self, videos: Iterable[Listed]) -> None:
        """Refuse shards that were extracted for another list of videos, or from other files.

        The disk is not read: the videos need not exist.

        Args:
            videos: all videos of the data set.

        Raises:
            ShardError: a video is on one side only, or the two sides specify different files.
        """
        listed = {video.id: video.source for video in videos}
        rows = self.videos
        absent = [video_id for video_id in listed if video_id not in rows]
        unlisted = [video_id for video_id in rows if video_id not in listed]
        changed = [
            video_id
            for video_id, source in listed.items()
            if video_id in rows and source.contradicts(rows[video_id].source)
        ]
        if view_named(self.view).origin:  # it has other files than the list, and a video may lack one
            absent = changed = []
        if self.shards[0].parameters.get("backend") == FROM_FILES:  # its state includes the pictures
            changed = []
        mismatches = [
            (absent, "in no shard"),
            (unlisted, "in the shards and not in the list"),
            (changed, "extracted from a different version of the file"),
        ]
        counts = [f"{len(ids)} {description} (first: '{ids[0]}')" for ids, description in mismatches if ids]
        if counts:
            folder = self.shards[0].path.parent
            hint = f"run the extraction again: cocon run {extraction_target(self.shards[0].path)}"
            if absent or changed:
                hint += "; add --forceall if it finds nothing to do"
            else:
                hint = f"if the list is cut short, add `--forcerun index` to your run; otherwise {hint}"
            raise ShardError(
                f"the shards in {folder} do not match the list of {len(listed)} videos: {', '.join(counts)}",
                hint,
            )

    def of_video(self, video_id: str) -> Shard:
        """Return the shard with a video, or with the beginning of a range. Raise ShardError otherwise."""
        if video_id not in self._shard_by_video:
            video_id = self._parts(video_id)[0].id
        return self._shard_by_video[video_id]

    def read(self, video_id: str, indices: Indices) -> np.ndarray:
        """Read and decode frames of a video or range; see :meth:`Shard.read`."""
        if video_id in self._shard_by_video:
            return self._shard_by_video[video_id].read(video_id, indices)
        return np.concatenate(self._read_range(Shard.read, video_id, indices))

    def stored(self, video_id: str, indices: Indices) -> Iterator[bytes]:
        """Yield the encoded frames of a video or range; see :meth:`Shard.stored`."""
        if video_id in self._shard_by_video:
            return self._shard_by_video[video_id].stored(video_id, indices)
        return chain.from_iterable(self._read_range(Shard.stored, video_id, indices))

    def keypoints(self, video_id: str, indices: Indices | None = None) -> list[np.ndarray]:
        """Return the keypoints of a video or range; see :meth:`Shard.keypoints`."""
        if video_id in self._shard_by_video:
            return self._shard_by_video[video_id].keypoints(video_id, indices)
        return list(chain.from_iterable(self._read_range(Shard.keypoints, video_id, indices)))

    def embeddings(self, video_id: str, indices: Indices | None = None) -> np.ndarray:
        """Return the embeddings of a video or range; see :meth:`Shard.embeddings`."""
        if video_id in self._shard_by_video:
            return self._shard_by_video[video_id].embeddings(video_id, indices)
        return np.concatenate(self._read_range(Shard.embeddings, video_id, indices))

    def times(self, video_id: str) -> np.ndarray:
        """Return the timestamps of a video or range; see :meth:`Shard.times`."""
        if video_id in self._shard_by_video:
            return self._shard_by_video[video_id].times(video_id)
        times = [self.times(part.id)[part.first : part.stop + 1] for part in self._parts(video_id)]
        frame_starts = [part_times[:-1] for part_times in times]
        last_end = times[-1][-1:]
        return np.concatenate([*frame_starts, last_end])

    def _parts(self, video_id: str) -> list[Part]:
        if video_id not in self.videos:
            raise ShardError(f"no shard of the view '{self.view}' has the video '{video_id}'")
        if not (info := self.videos[video_id]).usable:
            raise ShardError(f"video '{video_id}' was skipped: {info.reason}")
        return self.videos.parts(video_id)

    def _read_range(
        self, read: Callable[[Shard, str, Indices], T], video_id: str, indices: Indices | None
    ) -> list[T]:
        """Read frames of a range with a method of :class:`Shard`, once per run of frames in one chunk."""
        parts = self._parts(video_id)
        ends = list(accumulate(part.stop - part.first for part in parts))
        numbers = range(ends[-1]) if indices is None else np.asarray(indices, np.int64).reshape(-1).tolist()
        if wrong := [number for number in numbers if not 0 <= number < ends[-1]]:
            raise IndexError(f"video '{video_id}' has frames 0 to {ends[-1] - 1}, not {wrong[0]}")
        runs = [(index, list(run)) for index, run in groupby(numbers, partial(bisect_right, ends))]
        if not runs:
            runs = [(0, [])]  # reading no frames gives an empty result of the right shape
        results = []
        for index, run in runs:
            part = parts[index]
            offset = part.stop - ends[index]
            results.append(read(self._shard_by_video[part.id], part.id, [number + offset for number in run]))
        return results


def _stored_times(shard_by_video: Mapping[str, Shard], video_id: str) -> np.ndarray:
    return shard_by_video[video_id].times(video_id)


def verify(path: Path) -> list[VideoInfo]:
    """Read the whole shard and compare every checksum.

    Returns:
        The rows of the video table.

    Raises:
        ShardError: naming the first error.
    """
    shard = Shard(path)
    # This bypasses the cache of open files, where a deleted shard would keep its disk space.
    file = ShardFile(shard.path, shard._identity)
    for row in shard.videos.values():
        crc32 = 0
        for data in shard._stored(row, range(row.frames), file):
            crc32 = zlib.crc32(data, crc32)
        if crc32 != row.crc32:
            raise DamagedShardError(
                f"{path}: the checksum of video '{row.id}' is wrong", how_to_rebuild(path)
            )
    return list(shard.videos.values())
