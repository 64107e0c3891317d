"""``cocon data check``: compares a data set's files with its lists, before hours are spent on them."""

import contextlib
import hashlib
import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from functools import lru_cache, partial
from itertools import chain
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from cocon.datasets import registry
from cocon.datasets.findings import about_observed_views, find, named
from cocon.datasets.label_counts import videos_by_label
from cocon.datasets.manifest import (
    MISSING,
    OK,
    REPAIRED,
    SKIPPED,
    TEST,
    TRAIN,
    Facts,
    Video,
    glance,
    splits_of,
    videos_of,
    write_manifest,
)
from cocon.datasets.ranges import check_ends
from cocon.datasets.splits import evaluated_splits
from cocon.errors import DatasetError
from cocon.files import add_byte_order_mark, file_lock, full_disk_named, sha256_of
from cocon.machine.workers import in_processes
from cocon.registry.forms import CLIPS, form_named
from cocon.shards.format import FileState
from cocon.text.progress import READING, progress_of
from cocon.text.terminal import printable, say
from cocon.video import Footage, Span, VideoError, open_video
from cocon.video.reading import Reading, current_reading

_MAX_SPLIT_COLUMNS = 3
_MAX_NAMED_GROUPS = 4
#: Increase this when the same file would give other facts. It invalidates the cache.
_VERSION = 2


def check(
    settings: Any, output: Path, *, min_frames: int, fps: float = 0, decode: bool = True, processes: int = 1
) -> None:
    """Print counts and faults, and write the manifest with all that is known of the files.

    Args:
        settings: section of the data set.
        output: the table; known facts are cached next to it.
        min_frames: a shorter video is reported.
        fps: the frame rate at which videos will be stored and frames are counted, or 0 for all frames.
        decode: read all files; otherwise only check that they exist.
        processes: files read at the same time.

    Raises:
        DatasetError: a fault would affect the accuracies; everything is printed and written before.
    """
    listing = registry.listing_of(settings)
    videos = listing.videos
    check_ends(videos)
    output.parent.mkdir(parents=True, exist_ok=True)

    def inspect(inspected: Sequence[Video]) -> dict[str, Facts]:
        if decode:
            return facts_of_all(inspected, output.with_name(f".{output.stem}.jsonl"), processes)
        return {video.id: glance(video.path) for video in inspected}

    facts = inspect(videos)
    of_observed = list(about_observed_views(settings, listing, inspect))
    write_manifest(output, videos, facts)
    add_byte_order_mark(output)
    say("\n".join(count_table(videos, facts, evaluated_splits(settings, videos), settings.is_multi_label)))
    copies = list(_copied_tests(settings, videos)) if decode and settings.own else []
    second_files = [file for files in listing.second_videos.values() for file in files.values()]
    findings = [*find(settings, videos, facts, min_frames, fps, copies, second_files), *of_observed]
    for finding in sorted(findings, key=lambda finding: not finding.serious):
        say(f"{'fault' if finding.serious else 'note '}  {finding.sentence}")
    say(output)
    if serious := sum(finding.serious for finding in findings):
        raise DatasetError(
            f"{serious} fault{'s' if serious > 1 else ''} would affect the accuracies",
            f"fix the faults above; the column 'status' of {output} has every video",
        )


def count_table(
    videos: Sequence[Video], facts: Mapping[str, Facts], splits: Sequence[str], multi_label: bool = False
) -> Iterator[str]:
    """Yield the lines of a table that counts each class's listed, present, training and test videos.

    Args:
        videos: all listed videos.
        facts: the facts of their files, by id.
        splits: the splits to count. More than three get a second table, with the groups that they test.
        multi_label: whether a clip may have several labels. It then counts for each, and once for all.
    """
    present = [video for video in videos if facts[video.id].status != MISSING]
    column_splits = splits if len(splits) <= _MAX_SPLIT_COLUMNS else ()
    roles = [(split, role) for split in column_splits for role in (TRAIN, TEST)]
    by_label = videos_by_label(videos, multi_label=multi_label)
    rows = [(printable(label) or "(none)", by_label[label]) for label in sorted(by_label)]
    width = max(len("class"), *(len(name) for name, _ in rows))
    role_headers = [f"{split} {role}".rjust(8) for split, role in roles]
    yield "  ".join([f"{'class':<{width}}  listed   there", *role_headers])
    for name, listed in [*rows, ("all", list(videos))]:
        there = [video for video in listed if facts[video.id].status != MISSING]
        cells = [f"{name:<{width}}", f"{len(listed):>6,}", f"{len(there):>6,}"]
        for split, role in roles:
            cells.append(f"{sum(video.splits.get(split) == role for video in there):>8,}")
        yield "  ".join(cells)
    if not column_splits:
        yield ""
        yield "split   train    test  groups that are tested"
        for split in splits:
            count = Counter(video.splits.get(split) for video in present)
            groups = sorted({video.group for video in present if video.splits.get(split) == TEST})
            group_names = printable(named(groups, _MAX_NAMED_GROUPS))
            yield f"{split:<6}  {count[TRAIN]:>5,}   {count[TEST]:>5,}  {group_names}"


def facts_of(path: Path, span: Span | None = None) -> Facts:
    """Decode a whole video or range, hash its file, and return the facts.

    The status is "missing", or what the extraction will write into the video's row: "ok",
    "repaired: <what is missing>", or "skipped: <why there is not one frame>".
    """
    facts = glance(path)
    if facts.status:
        return facts
    frames = 0
    fps = 0.0
    try:
        with open_video(path, span) as video:
            video.skim()
            frames = video.frames
            fps = video.fps
            status = f"{REPAIRED}: {video.reason}" if video.reason else OK
    except VideoError as error:
        status = f"{SKIPPED}: {error.message}"
    checksum = ""
    with contextlib.suppress(OSError):  # the status then records it
        checksum = _checksum(path, facts.size, facts.modified)
    return Facts(frames, round(fps, 3), facts.size, facts.modified, checksum, status)


@lru_cache(maxsize=16)
def _checksum(path: Path, *_state: int) -> str:
    """Hash a recording's files. The cache lets consecutive ranges of one file share a single read."""
    if (footage := Footage.of(path)).is_file:
        return sha256_of(path)
    parts = [_checksum(file, *FileState.of(file)[:2]) for file in footage.files]
    return hashlib.sha256(repr([parts, footage.region]).encode()).hexdigest()


def _copied_tests(settings: Any, videos: Sequence[Video]) -> Iterator[tuple[Video, Video]]:
    """Yield each test video that a run counts as seen, with a training video that it copies."""
    if not (finder := form_named(CLIPS).relatives):
        return
    relatives = resolve_name(finder)(settings, videos)
    for split in splits_of(videos):
        tested = videos_of(videos, split, TEST)
        originals = relatives.among(videos_of(videos, split, TRAIN), tested)
        for video in relatives.among(tested, originals):
            yield from ((video, original) for original in relatives.among(originals, [video]))


def facts_of_all(videos: Sequence[Video], memory: Path, processes: int) -> dict[str, Facts]:
    """Check many videos in parallel, and return their facts by id.

    Args:
        videos: the videos, in any order.
        memory: a cache file. Unchanged videos are not read again, so an interrupted check resumes.
        processes: the number of files that are read at the same time.
    """
    with (
        file_lock(memory.with_name(f"{memory.name}.lock")),
        memory.open("a", encoding="utf-8", errors="surrogateescape") as handle,
    ):
        cached = _load_cached_facts(memory)
        keys = {video.id: _cache_key(video) for video in videos}
        facts_by_id = {video_id: cached[key] for video_id, key in keys.items() if key in cached}
        pending = [video for video in videos if video.id not in facts_by_id]
        results = chain(
            list(facts_by_id.items()), in_processes(partial(_read, current_reading()), pending, processes)
        )
        for video_id, facts in progress_of(results, len(videos), READING):
            facts_by_id[video_id] = facts
            if keys[video_id] and keys[video_id] not in cached:
                with full_disk_named(memory):
                    handle.write("\n" + json.dumps({"key": keys[video_id]} | asdict(facts)))
                    handle.flush()
    return facts_by_id


def _read(reading: Reading, video: Video) -> tuple[str, Facts]:
    with reading.applied():
        return video.id, facts_of(video.path, video.span)


def _cache_key(video: Video) -> str:
    """Return a key for a video's path, range and file state, or an empty string if it has no file."""
    state = FileState.of(video.path)
    name = f"{video.path}{video.span or ''}{current_reading().parameters() or ''}"
    return f"{_VERSION}|{name}|{state.size}|{state.modified}" if state.known else ""


def _load_cached_facts(cache_file: Path) -> dict[str, Facts]:
    known = {}
    for line in cache_file.read_text(encoding="utf-8", errors="surrogateescape").splitlines():
        with contextlib.suppress(json.JSONDecodeError):  # the last line of a killed run
            row = json.loads(line)
            key = row.pop("key")
            if "modified" in row:  # without it, the file is checked again
                known[key] = Facts(**row)
    return known
