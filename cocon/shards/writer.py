"""Writes one shard; a killed run keeps finished videos and never leaves an invalid file."""

import contextlib
import json
import logging
import os
import shutil
import warnings
import zlib
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict
from operator import index
from pathlib import Path
from typing import Any, Self

import numpy as np

from cocon.config import flat
from cocon.config.schema import Extraction
from cocon.errors import CoConError, ShardError
from cocon.files import atomic_path, file_lock, fingerprint, no_room, read_json, write_json, write_text
from cocon.registry.views import view_named
from cocon.shards.assemble import VideoSpool, assemble, read_index
from cocon.shards.format import UNKNOWN, VERSION, Codec, FileState, VideoInfo, VideoRecord
from cocon.shards.reader import Shard, verify

#: the reason of a row without a file
MISSING = "file is missing"
#: parameters that are versions of programs, not settings
VERSIONS = ("opencv",)
_ROWS = "rows"
_DATA = "data"
_SETTINGS = "settings.json"

log = logging.getLogger(__name__)


class ShardWriter:
    """Collects videos in a work folder next to ``path`` and assembles the shard when all are finished.

    Every finished video is on the disk at once: after ``kill -9`` the same call resumes with
    :attr:`pending`. Videos that the work folder or a finished shard of this name holds with these parameters,
    from a file of the same size and time, are reused, whatever other videos are listed. A lock excludes a
    second process.

    Args:
        path: the final name, ``.../00003.h5``.
        view: name of the view.
        video_ids: all ids of the shard, in their final order.
        parameters: whatever produced the frames; stored as the attribute ``parameters`` (JSON).
        codec: how frames are coded, see :data:`cocon.shards.format.Codec`. With ``dct`` new videos
            are JPEG, and those that exist are reused in either codec.
        sources: the state of every video's file by id, stored with it, so that work from another version of a
            video is not reused; a missing entry means unknown. It can also be a list with size and
            time (ns) of every file, or anything else that identifies their state.
        remember: keep a hidden second name of the shard, for the next one to take videos from.
    """

    def __init__(
        self,
        path: Path,
        *,
        view: str,
        video_ids: Sequence[str],
        parameters: dict[str, Any],
        codec: Codec,
        sources: Mapping[str, FileState] | Any = None,
        remember: bool = False,
    ) -> None:
        repeated = [video_id for video_id, count in Counter(video_ids).items() if count > 1]
        if repeated:
            raise ShardError(f"video '{repeated[0]}' is listed {video_ids.count(repeated[0])} times")
        self.path = Path(path)
        self.view = view
        self.codec: Codec = codec
        self._codecs: set[str] = {"dct", "jpeg"} if codec == "dct" else {codec}
        self.parameters = parameters
        self.video_ids = list(video_ids)
        states = _states(sources, video_ids)
        self._sources = {video_id: states.get(video_id, UNKNOWN) for video_id in video_ids}
        # What identifies the files and is no state of each of them counts like a setting.
        self._settings = dict[str, Any](version=VERSION, view=view, codec=codec, parameters=parameters)
        if sources and not states:
            self._settings["sources"] = fingerprint(sources)
        self.work = work_folder(self.path)
        self._remembers = remember
        self._rows: dict[str, VideoInfo] = {}

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            stack.enter_context(self._full_disk_is_said())
            try:
                stack.enter_context(file_lock(self.work.with_suffix(".lock"), blocking=False))
            except BlockingIOError as error:
                raise ShardError(
                    f"another process is writing {self.path}",
                    "wait until it has finished, or stop it, then run again",
                ) from error
            self._rows = self._resume()
            self._take_over()
            self._entered = stack.pop_all()
        if self.codec == "dct" and self.pending:
            log.warning("%s: the codec dct is only read; new videos are stored as JPEG", self.path)
        return self

    def __exit__(self, *error: Any) -> None:
        self._entered.__exit__(*error)

    @contextlib.contextmanager
    def _full_disk_is_said(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            number = no_room(error)
            if not number or isinstance(error, CoConError):
                raise
            raise ShardError(
                f"there is no room to write in {self.path.parent}: {os.strerror(number)}",
                "free some space and run again: the videos that are finished are kept",
            ) from error

    def _resume(self) -> dict[str, VideoInfo]:
        """The rows of the work folder that are still right; a folder of other settings is emptied."""
        rows = [VideoInfo(**read_json(row)) for row in sorted((self.work / _ROWS).glob("[!.]*"))]
        if not self._is_mine(rows):
            if rows:
                log.warning(
                    "%d finished videos in %s have other settings, or none that are known: all are extracted "
                    "again",
                    len(rows),
                    self.work,
                )
            shutil.rmtree(self.work, ignore_errors=True)
            (self.work / _ROWS).mkdir(parents=True)
            (self.work / _DATA).mkdir()
            write_text(self.work / _SETTINGS, json.dumps(self._settings))
            return {}
        for part in (self.work / _DATA).glob("*.part"):
            part.unlink()
        return {
            row.id: row
            for row in rows
            if row.id in self._sources
            and row.source.same_state(self._sources[row.id])
            and row.source_sha256 == self._sources[row.id].sha256
            and (not row.usable or read_index(self._file(_DATA, row.id), row.frames) is not None)
        }

    def _is_mine(self, rows: Sequence[VideoInfo]) -> bool:
        """Whether the work folder has this writer's settings."""
        settings = self.work / _SETTINGS
        if not settings.exists():
            return self._renamed(rows)
        theirs, ours = (
            fingerprint(each | {"parameters": essential(self.view, each["parameters"])})
            for each in (read_json(settings), self._settings)
        )
        return theirs == ours

    def _renamed(self, rows: Sequence[VideoInfo]) -> bool:
        """Take over a work folder of 0.2.0, which numbers the videos and has one key for all."""
        key = self.work / "key"
        mine = fingerprint([VERSION, self.view, self.codec, self.parameters, list(self._sources.items())])
        if not key.exists() or key.read_text() != mine:
            return False
        numbers = {video_id: f"{number:06d}" for number, video_id in enumerate(self.video_ids)}
        for row in rows:
            for folder in (_DATA, _ROWS):  # the row last: without it the video is extracted again
                with contextlib.suppress(FileNotFoundError):
                    (self.work / folder / numbers[row.id]).replace(self._file(folder, row.id))
        write_text(self.work / _SETTINGS, json.dumps(self._settings))
        key.unlink()
        return True

    def _take_over(self) -> None:
        """Copy the videos of the existing or previous shard that have the same settings and source files."""
        pending = [video_id for video_id in self.pending if self._sources[video_id].known]
        place = self.path if self.path.exists() else previous_shard(self.path)
        if not pending or not place.exists():
            return
        with contextlib.suppress(ShardError, ValueError):  # what is damaged is extracted again
            old = Shard(place)
            different = differing(self.view, self.parameters, old.parameters) - {*VERSIONS}
            if old.view != self.view or old.codec not in self._codecs or different:
                return
            made = place.stat().st_mtime_ns
            for video_id in pending:
                row, source = old.videos.get(video_id), self._sources[video_id]
                if not row or not row.usable or row.source_sha256 != source.sha256:
                    continue
                # Format 2 does not know its videos' files: they are right if they are older.
                if row.source.same_state(source) if row.source.known else source.modified < made:
                    arrays = {"keypoints": old.keypoints, "embedding": old.embeddings}.get(self.codec)
                    frames: Any = arrays(row.id) if arrays else old.stored(row.id, range(row.frames))
                    self._store(row, frames, old.times(row.id) if old.has_times(row.id) else None)

    @property
    def pending(self) -> list[str]:
        """Videos still to be added, in order."""
        return [video_id for video_id in self.video_ids if video_id not in self._rows]

    def _file(self, folder: str, video_id: str) -> Path:
        return self.work / folder / fingerprint(video_id)

    def video(self, video_id: str) -> VideoSpool:
        """A context that takes the frames of one video, of any length.

        Call :meth:`VideoSpool.append` for every frame and :meth:`VideoSpool.commit` at the end; without
        that, the video stays pending.
        """
        file = self._file(_DATA, video_id)
        return VideoSpool(video_id, file, self._codecs, self._sources[video_id], self._keep)

    def add(self, record: VideoRecord) -> None:
        """Keep one finished video whose frames are in memory."""
        frames = record.keypoints if self.codec == "keypoints" else record.frames
        if frames is None:
            raise ValueError(f"video '{record.id}' does not belong in a {self.codec} shard")
        self._store(record, frames)

    def _store(
        self,
        record: VideoRecord | VideoInfo,
        frames: Iterable[bytes | np.ndarray],
        times: np.ndarray | None = None,
    ) -> None:
        with self.video(record.id) as spool:
            for frame in frames:
                spool.append(frame)
            spool.commit(
                height=record.height,
                width=record.width,
                source_height=record.source_height,
                source_width=record.source_width,
                fps=record.fps,
                status=record.status,
                reason=record.reason,
                times=None if times is None else times[:-1],
                end=None if times is None else times[-1],
            )

    def skip(self, video_id: str, reason: str) -> None:
        """Keep the reason why a video has no frames."""
        source = self._sources[video_id]
        self._keep(VideoInfo(video_id, 0, 0, 0, 0, 0, 0.0, "skipped", reason, zlib.crc32(b""), *source))

    def _keep(self, row: VideoInfo) -> None:
        write_json(self._file(_ROWS, row.id), asdict(row))
        self._rows[row.id] = row

    def finish(
        self, max_failed_fraction: float = 0.0, known_missing: Collection[str] = ()
    ) -> list[VideoInfo]:
        """Assemble, verify and name the shard, and remove the work folder.

        Args:
            max_failed_fraction: largest allowed fraction of failed videos.
            known_missing: videos whose files may be missing: they were counted when the whole data set was
                planned, and are not counted here.

        Returns:
            The rows of the shard's video table.

        Raises:
            ShardError: when videos are pending, too many of them failed, or the disk is full.
        """
        if self.pending:
            raise ShardError(f"{len(self.pending)} videos of {self.path} have not been extracted")
        videos = {self._rows[video_id]: self._file(_DATA, video_id) for video_id in self.video_ids}
        self._check_failures(videos, max_failed_fraction, frozenset(known_missing))
        with self._full_disk_is_said(), atomic_path(self.path) as temporary:
            assemble(temporary, self.view, self.codec, self.parameters, videos)
            rows = verify(temporary)
        if self._remembers:
            remember(self.path)
        shutil.rmtree(self.work)
        return rows

    def _check_failures(
        self, rows: Iterable[VideoInfo], allowed: float, known_missing: frozenset[str]
    ) -> None:
        counted = [row for row in rows if not (row.id in known_missing and row.reason == MISSING)]
        skipped = [row for row in counted if not row.usable]
        if len(skipped) > allowed * len(counted):
            examples = "\n".join(f"    {row.id}: {row.reason}" for row in skipped[:5])
            for row in skipped:  # retry them in the next run; videos that succeeded are kept
                self._file(_ROWS, row.id).unlink()
            raise ShardError(
                f"{len(skipped)} of {len(counted)} videos of {self.path} failed "
                f"(max_failed_fraction is {allowed:g}):\n{examples}",
                "repair or remove these videos, or raise max_failed_fraction",
            )


def essential(view: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """The parameters that differ from the defaults of the configuration, keys of sections joined by a point.

    A key added by a later version of the program is at its default in shards without it.
    """
    section = getattr(Extraction(), view, None) if view_named(view).is_picture else None
    defaults = flat(section.model_dump(mode="json", by_alias=True)) if section else {}
    return {
        key: value for key, value in flat(parameters).items() if key not in defaults or defaults[key] != value
    }


def differing(view: str, ours: Mapping[str, Any], theirs: Mapping[str, Any]) -> set[str]:
    """The :func:`essential` keys in which two sets of parameters of a view differ."""
    one, other, absent = essential(view, ours), essential(view, theirs), object()
    return {key for key in one | other if one.get(key, absent) != other.get(key, absent)}


def _states(sources: Any, video_ids: Sequence[str]) -> Mapping[str, FileState]:
    """The files' states by id from the argument ``sources``; empty: it has none."""
    if sources is None or (
        isinstance(sources, Mapping) and all(isinstance(state, FileState) for state in sources.values())
    ):
        return sources or {}
    warnings.warn(
        "ShardWriter(sources=...) is a mapping from a video's id to its cocon.shards.format.FileState",
        FutureWarning,
        stacklevel=3,
    )
    pairs = sources.values() if isinstance(sources, Mapping) else sources
    ids = sources if isinstance(sources, Mapping) else video_ids
    try:
        return {
            video_id: FileState(index(size), index(time))
            for video_id, (size, time) in zip(ids, pairs, strict=True)
        }
    except (TypeError, ValueError):
        return {}


def remember(shard: Path) -> None:
    """Keep a second name of a shard, for the next one to take videos from.

    Snakemake removes an output before the job that makes it again. Where hard links are not supported, all
    videos are extracted again.
    """
    link = shard.with_name(f"{previous_shard(shard).name}.{os.getpid()}")
    with contextlib.suppress(OSError):
        os.link(shard, link)
        link.replace(previous_shard(shard))


def work_folder(shard: Path) -> Path:
    """Where the finished videos of an unfinished shard are."""
    return shard.with_name(f".{shard.stem}.work")


def previous_shard(shard: Path) -> Path:
    """The hidden file that a new shard takes its unchanged videos from."""
    return shard.with_name(f".{shard.stem}.last")
