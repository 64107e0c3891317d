"""One pass over videos, named or in a manifest, that writes one shard per view and skips finished work.

Memory does not grow with the length of a video, and results do not depend on the number of threads.
"""

import contextlib
import functools
import logging
import os
import re
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import cv2

from cocon.config.schema.extraction import DECODING
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError, ShardError
from cocon.files import VIDEO_SUFFIXES, check_output, no_room, sha256_of, videos_below
from cocon.shards import Shard, ShardWriter, nobody
from cocon.shards.borders import what_was_cut
from cocon.shards.format import FileState
from cocon.shards.reader import verify
from cocon.shards.writer import essential
from cocon.video import Footage, Span, numbered_pictures
from cocon.video.reading import current_reading
from view_extractors.base import Extractor, Output, Resources, SharedNetwork
from view_extractors.pipeline.progress import Progress, Summary
from view_extractors.pipeline.stages import Decoding, Stages

log = logging.getLogger(__name__)

#: Matches an id that ends with its range of the file, such as @12.000-15.500, @f300-f387 or @12.000-end.
_NAMES_RANGE = re.compile(r"@f?[0-9.]+-(f?[0-9.]+|end)$")


def from_names(names: Sequence[Path]) -> dict[str, Path]:
    """Return the paths of videos by id, from files and folders.

    The id of a file is its name without the suffix; that of a file in a folder is its path from there,
    without the suffix: ``walk/a`` for ``videos/walk/a.mp4``, when the folder is ``videos``. Ids that would be
    the same get as many of the folders above as tell them apart. A folder of numbered pictures is one video.

    Raises:
        CoConError: a video is given twice, two differ only in their suffix, or a folder has none.
    """
    paths: list[Path] = []
    depths: list[int] = []
    for name in names:
        below = list(videos_below(name)) if name.is_dir() else []
        if not below and name.is_dir() and not numbered_pictures(name):
            raise CoConError(
                f"there is no video in the folder '{name}'",
                f"a video is a file ({' '.join(VIDEO_SUFFIXES)}) or a folder of numbered images",
            )
        paths += below or [name]
        depths += [len(path.relative_to(name).parts) for path in below] or [1]
    full = [Path(os.path.abspath(path)) for path in paths]
    parts = [(*path.parent.parts[1:], path.name if path.is_dir() else path.stem) for path in full]
    while True:
        ids = ["/".join(whole[-depth:]) for whole, depth in zip(parts, depths, strict=True)]
        first: dict[tuple[str, tuple[str, ...]], int] = {}
        for index, key in enumerate(ids):
            if (other := first.setdefault((key, parts[index]), index)) != index:
                raise CoConError(
                    f"'{paths[other]}' and '{paths[index]}' would have the same id '{key}'",
                    "give a --manifest with the columns id and path",
                )
        counts = Counter(ids)
        if len(counts) == len(ids):
            # A name that is not UTF-8 still gives an id that can be written as text.
            texts = (os.fsencode(key).decode("utf-8", "backslashreplace") for key in ids)
            return dict(zip(texts, paths, strict=True))
        depths = [depth + (counts[key] > 1) for key, depth in zip(ids, depths, strict=True)]


def from_manifest(table: Path) -> dict[str, Video]:
    """Return the rows of a CSV table with the columns ``id`` and ``path``, by id.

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
    """Return whether a video's file was there when its manifest was made, by id, where that is recorded.

    Empty if most were missing: then the manifest was made before the videos arrived.
    """
    there = {key: row.there for key, row in rows.items() if row.there is not None}
    missing = sum(not exists for exists in there.values())
    return {} if 2 * missing > len(rows) else there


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
    ahead: bool = False,
    fps: float = 0.0,
    brighten: bool = False,
    as_displayed: bool = False,
    skip_unchanged: bool = False,
    scale_early: bool = False,
    fill_gaps: bool = False,
    cut_borders: bool = False,
    spans: Mapping[str, Span] | None = None,
    networks: dict[Any, SharedNetwork] | None = None,
    zoom: Callable[[Path], float] | None = None,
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
        outputs: an ``Output(extractor, path)`` of :mod:`view_extractors.base` for each view to write.
        max_failed_fraction: largest fraction of skipped videos that still gives a shard.
        resources: threads and device.
        batch_size: frames that a network sees at once, fewer where frames are large; None: more on a GPU.
        progress: its methods are called at every step.
        was_there: whether a video's file was there when the videos were listed, by id, as far as it is known.
            A video that was already missing then does not count as failed.
        checksums: sha256 by id, of those videos of which it is known.
        remember: keep a hidden second name of each shard, for the next run, in case the shard is removed
            first.
        ahead: write no shards, but leave the videos that they lack in their work folders, as a killed run
            does. A later call for each output then decodes nothing.
        fps: frames per second that are stored, the same ones in every view; 0: all.
        brighten: amplify dark frames, for all views.
        as_displayed: tone-map HDR, stretch pixels that are not square, and scale grey of more than 8 bit.
        skip_unchanged: a frame that shows nothing new gets the results of the one before.
        scale_early: scale large frames as they are decoded. Views that need them large get a decoding of
            their own, so that no shard depends on which others are written with it.
        fill_gaps: where a camera has dropped frames, repeat the one before.
        cut_borders: of a video with empty borders, such as black bars, store the region between them.
        spans: by id, the range of its file that a video is; without one it is the whole file.
        networks: keeps the networks of this call, for later calls with the same dictionary and resources.
        zoom: gives the factor of all sizes in px for a file, such as 2 for a camera at twice the distance.

    Returns:
        What was done in this call, and how long each stage took.

    Raises:
        ShardError: more than ``max_failed_fraction`` of the videos failed, the disk is full, another process
            writes one of the shards, or a file has a wrong checksum. Other errors of a backend carry a note
            that names the video.
        OutputError: an output cannot be written; no video has been read.
    """
    resources = resources or Resources()
    progress = progress or Progress()
    was_there = was_there or {}
    checksums = checksums or {}
    spans = spans or {}
    cv2.setNumThreads(resources.threads)
    outdated = []
    states = {path: FileState.of(path) for path in set(videos.values())}
    sources = {key: _with_range(states[path], key, spans.get(key)) for key, path in videos.items()}
    decoding_options = Decoding(
        fps, brighten, as_displayed, skip_unchanged, scale_early, fill_gaps, cut_borders, zoom
    )
    decoding = {key: getattr(decoding_options, key) for key in DECODING if getattr(decoding_options, key)}
    if cut_borders:
        decoding["empty_borders"] = True  # the rule by which they are cut
    decoding |= current_reading().parameters()
    for output in outputs:
        if _up_to_date(output, _sources_of(output, videos, sources), checksums, decoding):
            progress.up_to_date(output.path)
        else:
            check_output(output.path)
            outdated.append(output)
    check_content = functools.cache(_check_content)  # many ranges share a file
    for video_id, source in sources.items():
        listed = checksums.get(video_id)
        if outdated and source.known and listed and Footage.of(videos[video_id]).is_file:
            check_content(videos[video_id], listed)
            sources[video_id] = source._replace(sha256=listed)
    summary = Summary()
    writers: dict[ShardWriter, Extractor] = {}
    with contextlib.ExitStack() as stack, _full_disk_explained(writers):
        for output in outdated:
            writer = ShardWriter(
                output.path,
                view=output.extractor.view,
                video_ids=list(sources),
                parameters=output.extractor.parameters | decoding,
                codec=output.extractor.codec,
                sources=_sources_of(output, videos, sources),
                remember=remember,
                ahead=ahead,
            )
            stack.enter_context(writer)
            log.debug("%s: %d of %d videos to do", output.path, len(writer.pending), len(sources))
            writers[writer] = output.extractor
        networks = {} if networks is None else networks
        # Views that accept frames which were scaled early share one decoding, and the others a second one.
        for is_scaled in (True, False):
            group = {
                writer: extractor
                for writer, extractor in writers.items()
                if writer.pending and is_scaled == (scale_early and not extractor.reads_detail)
            }
            if group:
                options = decoding_options._replace(scale_early=is_scaled)
                stages = Stages(group, resources, batch_size, progress, was_there, options, networks)
                summary = stages.run(videos, spans)
        missing = [video_id for video_id, there in was_there.items() if not there]
        for writer in () if ahead else writers:
            summary.backends[writer.view] = writers[writer].backend
            rows = writer.finish(max_failed_fraction, missing)
            summary.nobody[writer.view] = nobody.share(rows)
            summary.borders = what_was_cut(rows)
    progress.finish(summary)
    return summary


def _sources_of(
    output: Output, videos: Mapping[str, Path], states: Mapping[str, FileState]
) -> dict[str, FileState]:
    source_of = functools.cache(output.extractor.source_of)  # many ranges share a file
    return {video_id: source_of(videos[video_id], state) for video_id, state in states.items()}


def _with_range(state: FileState, video_id: str, span: Span | None) -> FileState:
    """Return the state that a stored video must have to be reused.

    Shards know a video by its id and its file. If the id does not name the range, the range shifts the file's
    time: another range under the same id is then extracted again, as a changed file is.
    """
    if span is None or not state.known or _NAMES_RANGE.search(video_id):
        return state
    shift = zlib.crc32(f"{span.start:.4f} {span.end:.4f}".encode())
    return state._replace(modified=state.modified + 2 * 10**9 + 10**4 * (shift % 10**8))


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
    actual = sha256_of(path)
    if actual != expected:
        raise ShardError(
            f"{path} is not the file in the list of videos: its sha256 is {actual}, not {expected}",
            "get the file again, or write the list again (`cocon data check`)",
        )


def _up_to_date(
    output: Output, sources: Mapping[str, FileState], checksums: Mapping[str, str], decoding: dict[str, Any]
) -> bool:
    """Return whether an intact shard already holds these videos, unchanged and with these settings."""
    try:
        rows = verify(output.path)
        shard = Shard(output.path)
    except (OSError, ShardError):
        return False
    view = output.extractor.view
    parameters = output.extractor.parameters | decoding
    same = shard.view == view and essential(view, shard.parameters) == essential(view, parameters)
    if not same or shard.is_outdated or [row.id for row in rows] != list(sources):
        return False
    for row in rows:
        listed = checksums.get(row.id, row.source_sha256)
        if not shard.is_made_from(row.id, sources[row.id]) or row.source_sha256 not in ("", listed):
            return False
    return True
