"""One pass over videos, named or in a manifest, that writes one shard per view and skips finished work."""

import contextlib
import logging
import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import cv2

from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError, ShardError
from cocon.files import VIDEO_SUFFIXES, check_output, no_room, sha256_of, videos_below
from cocon.shards import Shard, ShardWriter, nobody
from cocon.shards.format import FileState
from cocon.shards.reader import verify
from cocon.shards.writer import essential
from view_extractors.base import Extractor, Output, Resources
from view_extractors.pipeline.progress import Progress, Summary
from view_extractors.pipeline.stages import Stages

log = logging.getLogger(__name__)


def from_names(names: Sequence[Path]) -> dict[str, Path]:
    """The paths of videos by id, from files and folders.

    The id of a file is its name without the suffix; that of a file in a folder is its path from there,
    without the suffix: ``walk/a`` for ``videos/walk/a.mp4``, when the folder is ``videos``.

    Raises:
        CoConError: two videos would have the same id, or a folder has none.
    """
    videos: dict[str, Path] = {}
    for name in names:
        if name.is_dir():
            found = [(path.relative_to(name).with_suffix(""), path) for path in videos_below(name)]
            if not found:
                raise CoConError(
                    f"there is no video in the folder '{name}'",
                    f"a video's name ends in one of {' '.join(VIDEO_SUFFIXES)}",
                )
        else:
            found = [(Path(name.stem), name)]
        for short, path in found:
            # A name that is not UTF-8 still gives an id that can be written as text.
            video_id = os.fsencode(short.as_posix()).decode("utf-8", "backslashreplace")
            if video_id in videos:
                raise CoConError(
                    f"'{videos[video_id]}' and '{path}' would have the same id '{video_id}'",
                    "give a --manifest with the columns id and path",
                )
            videos[video_id] = path
    return videos


def from_manifest(table: Path) -> dict[str, Video]:
    """The rows of a CSV table with the columns ``id`` and ``path``, by id.

    Raises:
        CoConError: the table is missing, is no such table, a cell is empty, or an id occurs twice.
    """
    rows: dict[str, Video] = {}
    for row in read_manifest(table):
        if row.id in rows:
            raise CoConError(f"{table}: the id '{row.id}' is listed twice", "rename or delete one of the two")
        rows[row.id] = row
    return rows


def files_there(rows: Mapping[str, Video]) -> dict[str, bool]:
    """Whether a video's file was there when its manifest was made, by id, where that is recorded.

    Empty if most were missing: then the manifest was made before the videos arrived.
    """
    there = {key: row.there for key, row in rows.items() if row.there is not None}
    return {} if 2 * sum(not found for found in there.values()) > len(rows) else there


def extract(
    videos: Mapping[str, Path],
    outputs: Sequence[Output],
    *,
    max_failed_fraction: float = 0.0,
    resources: Resources | None = None,
    batch_size: int | None = None,
    progress: Progress | None = None,
    was_there: Mapping[str, bool] | None = None,
    checksums: Mapping[str, str] | None = None,
    remember: bool = False,
    fps: float = 0.0,
    brighten: bool = False,
) -> Summary:
    """Write one shard per output; every video is decoded once for all of them.

    Outputs whose extractors use the same network share its results. A video that cannot be decoded becomes a
    row "skipped". A killed run resumes where it stopped when it is called again. A shard that holds these
    videos with these settings, each from a file of the size and time that it has now, is left unchanged; from
    a shard in which some videos differ, the others are reused.

    Decoding runs in a thread of its own, ahead of inference, and encoding and writing in another, behind it;
    inference stays in the calling thread. The bytes do not depend on that. With one CPU thread and no GPU
    the stages take turns in the calling thread: such a job never uses a second core.

    Args:
        videos: path of every video by its id, in the order of the shard.
        outputs: the views to write.
        max_failed_fraction: largest fraction of skipped videos that still gives a shard.
        resources: threads and device.
        batch_size: frames that a network sees at once, fewer where frames are large; None: more on a GPU.
        progress: its methods are called at every step.
        was_there: whether a video's file was there when the videos were listed, by id, as far as it is known.
            A video that was already missing then does not count as failed.
        checksums: sha256 by id, of those videos of which it is known.
        remember: keep a hidden second name of each shard, for the next run, in case the shard is removed
            first.
        fps: frames per second that are stored, the same ones in every view; 0: all.
        brighten: amplify dark frames, for all views.

    Returns:
        What was done in this call, and how long each stage took.

    Raises:
        ShardError: more than ``max_failed_fraction`` of the videos failed, the disk is full, another process
            writes one of the shards, or a file has a wrong checksum. Other errors of a backend carry a note
            that names the video.
        OutputError: an output cannot be written; no video has been read.
    """
    resources, progress = resources or Resources(), progress or Progress()
    was_there, checksums = was_there or {}, checksums or {}
    cv2.setNumThreads(resources.threads)
    wanted = []
    sources = {video_id: FileState.of(path) for video_id, path in videos.items()}
    decoding = {key: value for key, value in (("fps", fps), ("brighten", brighten)) if value}
    for output in outputs:
        if _up_to_date(output, sources, checksums, decoding):
            progress.up_to_date(output.path)
        else:
            check_output(output.path)
            wanted.append(output)
    for video_id, source in sources.items():
        if wanted and source.known and (listed := checksums.get(video_id)):
            _check_content(videos[video_id], listed)
            sources[video_id] = source._replace(sha256=listed)
    summary = Summary()
    writers: dict[ShardWriter, Extractor] = {}
    with contextlib.ExitStack() as stack, _full_disk_explained(writers):
        for output in wanted:
            writer = ShardWriter(
                output.path,
                view=output.extractor.view,
                video_ids=list(sources),
                parameters=output.extractor.parameters | decoding,
                codec=output.extractor.codec,
                sources=sources,
                remember=remember,
            )
            stack.enter_context(writer)
            log.debug("%s: %d of %d videos to do", output.path, len(writer.pending), len(sources))
            writers[writer] = output.extractor
        if any(writer.pending for writer in writers):
            summary = Stages(writers, resources, batch_size, progress, was_there, fps, brighten).run(videos)
        missing = [video_id for video_id, there in was_there.items() if not there]
        for writer in writers:
            summary.nobody[writer.view] = nobody.share(writer.finish(max_failed_fraction, missing))
    progress.finish(summary)
    return summary


@contextlib.contextmanager
def _full_disk_explained(writers: Collection[ShardWriter]) -> Iterator[None]:
    """Add to a disk-full error how much of the work is kept."""
    try:
        yield
    except (OSError, RuntimeError, ShardError) as error:
        number = no_room(error)
        if not number:
            raise
        kept = [f", {len(w.video_ids) - len(w.pending)} of {len(w.video_ids)} in {w.work}" for w in writers]
        raise ShardError(
            f"there is no space left to write ({os.strerror(number)}); finished videos are "
            f"kept{''.join(kept)}",
            "free some space and run the same command again: it resumes after the finished videos",
        ) from error


def _check_content(path: Path, expected: str) -> None:
    """Refuse a file that has another sha256 than in the list of videos."""
    found = sha256_of(path)
    if found != expected:
        raise ShardError(
            f"{path} is not the file in the list of videos: its sha256 is {found}, not {expected}",
            "get the file again, or write the list again (`cocon data check`)",
        )


def _up_to_date(
    output: Output, sources: Mapping[str, FileState], checksums: Mapping[str, str], decoding: dict[str, Any]
) -> bool:
    try:
        written = output.path.stat().st_mtime_ns
        rows = verify(output.path)
        shard = Shard(output.path)
    except (OSError, ShardError):
        return False
    view, parameters = output.extractor.view, output.extractor.parameters | decoding
    same = shard.view == view and essential(view, shard.parameters) == essential(view, parameters)
    if not same or [row.id for row in rows] != list(sources):
        return False
    if shard.version == 2:  # it does not record which files it was made from
        return max((source.modified for source in sources.values()), default=0) < written
    for row in rows:
        listed = checksums.get(row.id, row.source_sha256)
        if not row.source.same_state(sources[row.id]) or row.source_sha256 not in ("", listed):
            return False
    return True
