"""Writes one shard; a killed run keeps finished videos and never leaves an invalid file."""

import contextlib
import json
import logging
import os
import shutil
import zlib
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any, Self

import numpy as np

from cocon.config import flat
from cocon.config.schema import Extraction
from cocon.errors import CoConError, ShardError
from cocon.files import atomic_path, file_lock, fingerprint, no_room, read_json, write_json, write_text
from cocon.files.file_managers import is_hidden
from cocon.migrations.shards import upgrade_work_folder, upgraded_work_settings
from cocon.registry.views import view_named
from cocon.shards.assemble import VideoSpool, assemble, read_index
from cocon.shards.format import UNKNOWN, VERSION, Codec, FileState, VideoInfo, VideoRecord
from cocon.shards.reader import Shard, verify

#: The reason that is recorded for a video whose file is missing.
MISSING = "file is missing"
#: Parameters that are versions of programs, not settings.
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
        parameters: the extraction settings, which are stored as the JSON attribute ``parameters``.
        codec: how frames are coded, see :data:`cocon.shards.format.Codec`. With ``dct`` new videos
            are JPEG, and those that exist are reused in either codec.
        sources: the state of every video's file by id, stored with it, so that work from another version of a
            video is not reused; a missing entry means unknown.
        remember: keep a hidden hard link to the shard, from which its successor can reuse videos.
        ahead: work ahead of another writer, which will :meth:`finish` the shard. The videos that the finished
            shard holds are left to that one, so that they do not take their space twice meanwhile.
    """

    def __init__(
        self,
        path: Path,
        *,
        view: str,
        video_ids: Sequence[str],
        parameters: dict[str, Any],
        codec: Codec,
        sources: Mapping[str, FileState] | None = None,
        remember: bool = False,
        ahead: bool = False,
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
        states = sources or {}
        self._sources = {video_id: states.get(video_id, UNKNOWN) for video_id in video_ids}
        self._settings = dict[str, Any](version=VERSION, view=view, codec=codec, parameters=parameters)
        self.work = work_folder(self.path)
        self._remembers = remember
        self._is_ahead = ahead
        self._rows: dict[str, VideoInfo] = {}

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            stack.enter_context(self._reporting_full_disk())
            try:
                stack.enter_context(file_lock(self.work.with_suffix(".lock"), blocking=False))
            except BlockingIOError as error:
                raise ShardError(
                    f"another process is writing {self.path}",
                    "wait until it has finished, or stop it, then run again",
                ) from error
            self._rows = self._resume()
            self._reuse_finished_videos()
            self._exit_stack = stack.pop_all()
        if self.codec == "dct" and self.pending:
            log.info("%s: the codec dct is only read; new videos are stored as JPEG", self.path)
        return self

    def __exit__(self, *error: Any) -> None:
        self._exit_stack.__exit__(*error)

    @contextlib.contextmanager
    def _reporting_full_disk(self) -> Iterator[None]:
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
        """Return the valid rows in the work folder. If it was made with other settings, empty it."""
        upgrade_work_folder(self.work, self._settings, self._sources)
        row_files = sorted(path for path in (self.work / _ROWS).glob("*") if not is_hidden(path.name))
        rows = [VideoInfo(**read_json(row)) for row in row_files]
        if not self._has_same_settings(rows):
            if rows:
                log.info(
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
        return {row.id: row for row in rows if self._is_reusable(row)}

    def _is_reusable(self, row: VideoInfo) -> bool:
        """Return whether a finished video is still listed, unchanged, and completely spooled."""
        if row.id not in self._sources:
            return False
        source = self._sources[row.id]
        if not row.source.same_state(source) or row.source_sha256 != source.sha256:
            return False
        return not row.usable or read_index(self._file(_DATA, row.id), row.frames) is not None

    def _has_same_settings(self, rows: Sequence[VideoInfo]) -> bool:
        """Return whether the work folder was made with this writer's settings."""
        path = self.work / _SETTINGS
        stored = upgraded_work_settings(read_json(path), rows) if path.exists() else None
        return stored is not None and self._settings_hash(stored) == self._settings_hash(self._settings)

    def _settings_hash(self, settings: dict[str, Any]) -> str:
        return fingerprint(settings | {"parameters": essential(self.view, settings["parameters"])})

    def _reuse_finished_videos(self) -> None:
        """Copy the videos of the existing or previous shard that have the same settings and source files."""
        pending = [video_id for video_id in self.pending if self._sources[video_id].known]
        old_path = self.path if self.path.exists() else previous_shard(self.path)
        if not pending or not old_path.exists():
            return
        with contextlib.suppress(ShardError, ValueError):  # what is damaged is extracted again
            old = Shard(old_path)
            different = differing(self.view, self.parameters, old.parameters) - {*VERSIONS}
            if old.view != self.view or old.codec not in self._codecs or different or old.is_outdated:
                return
            for video_id in pending:
                row = old.videos.get(video_id)
                source = self._sources[video_id]
                if not row or not row.usable or row.source_sha256 != source.sha256:
                    continue
                is_unchanged = old.is_made_from(video_id, source)
                if is_unchanged and self._is_ahead:
                    self._rows[video_id] = row
                elif is_unchanged:
                    self._copy_frames(old, video_id, self._transient_spool(video_id))

    def _transient_spool(self, video_id: str) -> VideoSpool:
        """Return a spool that no later run resumes from, for a video which that run can copy again."""

        def keep(row: VideoInfo) -> None:
            self._rows[row.id] = row

        self._file(_ROWS, video_id).unlink(missing_ok=True)  # it would describe other frames
        file = self._file(_DATA, video_id)
        return VideoSpool(video_id, file, self._codecs, self._sources[video_id], keep, durable=False)

    def copy(self, shard: Shard, stored_id: str, video_id: str) -> None:
        """Add a video whose frames another shard holds with the same parameters, under any id."""
        self._copy_frames(shard, stored_id, self.video(video_id))

    def _copy_frames(self, shard: Shard, stored_id: str, spool: VideoSpool) -> None:
        row = shard.videos[stored_id]
        frames: Iterable[bytes | np.ndarray]
        if self.codec == "keypoints":
            frames = shard.keypoints(stored_id)
        elif self.codec == "embedding":
            frames = shard.embeddings(stored_id)
        else:
            frames = shard.stored(stored_id, range(row.frames))
        times = shard.times(stored_id) if shard.has_times(stored_id) else None
        _fill(spool, row, frames, times)

    @property
    def pending(self) -> list[str]:
        """Videos still to be added, in order."""
        return [video_id for video_id in self.video_ids if video_id not in self._rows]

    def _file(self, folder: str, video_id: str) -> Path:
        return self.work / folder / fingerprint(video_id)

    def video(self, video_id: str) -> VideoSpool:
        """Return a context manager that takes the frames of one video, however long it is.

        Call :meth:`VideoSpool.append` for every frame and :meth:`VideoSpool.commit` at the end; without
        that, the video stays pending.
        """
        file = self._file(_DATA, video_id)
        return VideoSpool(video_id, file, self._codecs, self._sources[video_id], self._keep)

    def add(self, record: VideoRecord) -> None:
        """Add a whole video whose frames are in memory."""
        frames = record.keypoints if self.codec == "keypoints" else record.frames
        if frames is None:
            raise ValueError(f"video '{record.id}' does not belong in a {self.codec} shard")
        _fill(self.video(record.id), record, frames)

    def skip(self, video_id: str, reason: str) -> None:
        """Record that a video has no frames, and why."""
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
        with self._reporting_full_disk(), atomic_path(self.path) as temporary:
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


def _fill(
    spool: VideoSpool,
    record: VideoRecord | VideoInfo,
    frames: Iterable[bytes | np.ndarray],
    times: np.ndarray | None = None,
) -> None:
    """Write a whole video to its spool. ``times`` are when each frame begins and the last one ends."""
    with spool:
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
            borders=record.borders if isinstance(record, VideoInfo) else (0, 0),
        )


def essential(view: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return a view's parameters that differ from the configuration's defaults, by dotted key.

    Leaving out defaults keeps a shard valid when its backend gains a setting.
    """
    section = getattr(Extraction(), view_named(view).like, None) if view_named(view).is_picture else None
    defaults = flat(section.model_dump(mode="json", by_alias=True)) if section else {}
    return {
        key: value for key, value in flat(parameters).items() if key not in defaults or defaults[key] != value
    }


def differing(view: str, ours: Mapping[str, Any], theirs: Mapping[str, Any]) -> set[str]:
    """Return the :func:`essential` keys that differ between two sets of a view's parameters."""
    one = essential(view, ours)
    other = essential(view, theirs)
    absent = object()
    return {key for key in one | other if one.get(key, absent) != other.get(key, absent)}


def remember(shard: Path) -> None:
    """Keep a hidden hard link to a shard, so that its successor can reuse its videos.

    Snakemake removes an output before the job that makes it again. Where hard links are not supported, all
    videos are extracted again.
    """
    link = shard.with_name(f"{previous_shard(shard).name}.{os.getpid()}")
    with contextlib.suppress(OSError):
        os.link(shard, link)
        link.replace(previous_shard(shard))


def forget(shard: Path) -> None:
    """Remove what :func:`remember` has kept, if the shard is there. A copy would hold its frames twice."""
    with contextlib.suppress(OSError):
        if previous_shard(shard).stat().st_size == shard.stat().st_size:  # else one of them is still arriving
            previous_shard(shard).unlink()


def work_folder(shard: Path) -> Path:
    """Return the folder that holds the finished videos of an unfinished shard."""
    return shard.with_name(f".{shard.stem}.work")


def previous_shard(shard: Path) -> Path:
    """Return the path of the hidden link that :func:`remember` creates."""
    return shard.with_name(f".{shard.stem}.last")
