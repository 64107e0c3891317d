"""``cocon data check``: a data set's files against its lists, before hours are spent on them."""

import contextlib
import hashlib
import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from functools import lru_cache, partial
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets import registry
from cocon.datasets.findings import find, named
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
    write_manifest,
)
from cocon.datasets.own.copies import find_copies, signature
from cocon.datasets.own.ranges import by_file, check_ends
from cocon.datasets.own.recordings import small_frames
from cocon.datasets.progress import READING, in_processes, progress_of
from cocon.datasets.splits import evaluated_splits
from cocon.errors import DatasetError
from cocon.files import (
    atomic_path,
    file_lock,
    fingerprint,
    full_disk_named,
    prepare_for_spreadsheets,
    sha256_of,
)
from cocon.shards.format import FileState
from cocon.text.terminal import printable, say
from cocon.video import Footage, Span, VideoError, open_video

#: splits shown side by side; tested groups that are named
_COLUMNS, _GROUPS = 3, 4
#: to be increased when the same file gives other facts, so that files checked before are read again
_VERSION = 2


def check(
    settings: Any, output: Path, *, min_frames: int, fps: float = 0, decode: bool = True, processes: int = 1
) -> None:
    """Print counts and faults, and write the manifest with all that is known of the files.

    Args:
        settings: section of the data set.
        output: the table; known facts are cached next to it.
        min_frames: a shorter video is reported.
        fps: frames per second that are stored, and so counted; 0: all.
        decode: read all files; otherwise only check that they exist.
        processes: files read at the same time.

    Raises:
        DatasetError: a fault would affect the accuracies; everything is printed and written before.
    """
    videos = registry.list_videos(settings)
    check_ends(videos)
    output.parent.mkdir(parents=True, exist_ok=True)
    if decode:
        facts = facts_of_all(videos, output.with_name(f".{output.stem}.jsonl"), processes)
    else:
        facts = {video.id: glance(video.path) for video in videos}
    write_manifest(output, videos, facts)
    prepare_for_spreadsheets(output)
    say("\n".join(count_table(videos, facts, evaluated_splits(settings, videos))))
    if ranges := [video for video in videos if video.span]:
        files = len(by_file(ranges))
        say(f"{len(ranges):,} of these videos are ranges of {files:,} recording{'s' if files > 1 else ''}")
    compared = decode and settings.own
    copies = _copies(videos, output.with_name(f".{output.stem}.frames"), processes) if compared else []
    findings = list(find(settings, videos, facts, min_frames, fps, copies))
    for finding in sorted(findings, key=lambda finding: not finding.serious):
        say(f"{'fault' if finding.serious else 'note '}  {finding.sentence}")
    say(output)
    if serious := sum(finding.serious for finding in findings):
        raise DatasetError(
            f"{serious} fault{'s' if serious > 1 else ''} would affect the accuracies",
            f"fix the faults above; the column 'status' of {output} has every video",
        )


def count_table(videos: Sequence[Video], facts: Mapping[str, Facts], splits: Sequence[str]) -> Iterator[str]:
    """Lines of a table: per class, the videos listed and there, and those there by split and role.

    More than three splits have lines of their own below it, with the groups that they test.
    """
    there = [video for video in videos if facts[video.id].status != MISSING]
    wide = splits if len(splits) <= _COLUMNS else ()
    roles = [(split, role) for split in wide for role in (TRAIN, TEST)]
    listed = Counter(video.label for video in videos)
    found = Counter(video.label for video in there)
    by_role = Counter((video.label, split, video.splits.get(split)) for video in there for split in splits)
    width = max(len("class"), *(len(printable(label) or "(none)") for label in listed))
    yield "  ".join([f"{'class':<{width}}  listed   there", *(f"{s + ' ' + r:>8}" for s, r in roles)])
    for label in [*sorted(listed), None]:
        labels = sorted(listed) if label is None else [label]
        counts = [sum(by_role[each, split, role] for each in labels) for split, role in roles]
        name = "all" if label is None else printable(label) or "(none)"
        numbers = f"{sum(listed[each] for each in labels):>6,}  {sum(found[each] for each in labels):>6,}"
        yield "  ".join([f"{name:<{width}}  {numbers}", *(f"{count:>8,}" for count in counts)])
    if not wide:
        yield ""
        yield "split   train    test  groups that are tested"
        for split in splits:
            count = Counter(video.splits.get(split) for video in there)
            groups = sorted({video.group for video in there if video.splits.get(split) == TEST})
            yield f"{split:<6}  {count[TRAIN]:>5,}   {count[TEST]:>5,}  {printable(named(groups, _GROUPS))}"


def facts_of(path: Path, span: Span | None = None) -> Facts:
    """Decode every frame of the first video stream, or of a range of it, and read every byte.

    The status is "missing", or what the extraction will write into the video's row: "ok",
    "repaired: <what is missing>", or "skipped: <why there is not one frame>".
    """
    facts = glance(path)
    if facts.status:
        return facts
    frames, fps = 0, 0.0
    try:
        with open_video(path, span) as video:
            video.skim()
            frames, fps = video.frames, video.fps
            status = f"{REPAIRED}: {video.reason}" if video.reason else OK
    except VideoError as error:
        status = f"{SKIPPED}: {error.message}"
    checksum = ""
    with contextlib.suppress(OSError):  # the status then records it
        checksum = _checksum(path, facts.size, facts.modified)
    return Facts(frames, round(fps, 3), facts.size, facts.modified, checksum, status)


@lru_cache(maxsize=16)
def _checksum(path: Path, *_state: int) -> str:
    """The ranges of a recording follow each other: its file is read once."""
    if (footage := Footage.of(path)).is_file:
        return sha256_of(path)
    parts = [_checksum(file, *FileState.of(file)[:2]) for file in footage.files]
    return hashlib.sha256(repr([parts, footage.region]).encode()).hexdigest()


def _copies(videos: Sequence[Video], memory: Path, processes: int) -> list[tuple[Video, Video]]:
    """Test videos and the training videos that show the same; ``memory`` keeps their small frames."""
    tested, trained = ({v.id: v for v in videos if role in v.splits.values()} for role in (TEST, TRAIN))
    if not tested:
        return []
    found = in_processes(partial(_signature, memory), list((tested | trained).values()), processes)
    signatures = {name: frames for name, frames in found if len(frames)}
    queries, gallery = (
        {name: signatures[name] for name in side if name in signatures} for side in (tested, trained)
    )
    return [(tested[a], trained[b]) for a, b, _ in find_copies(queries, gallery)]


def _signature(memory: Path, video: Video) -> tuple[str, np.ndarray]:
    file = memory / f"{fingerprint(_key(video))}.npy"
    if not file.exists():
        with atomic_path(file) as temporary:
            np.save(temporary, signature(small_frames(video.path, video.span)))
    return video.id, np.load(file)


def facts_of_all(videos: Sequence[Video], memory: Path, processes: int) -> dict[str, Facts]:
    """Read the files of many videos, in parallel; returns their facts by id.

    Args:
        videos: in any order.
        memory: a file of facts that are already known; a video file that did not change since is not read
            again, so a killed check resumes.
        processes: files read at the same time.
    """
    with (
        file_lock(memory.with_name(f"{memory.name}.lock")),
        memory.open("a", encoding="utf-8", errors="surrogateescape") as handle,
    ):
        known = _recall(memory)
        keys = {video.id: _key(video) for video in videos}
        found = {name: known[key] for name, key in keys.items() if key in known}
        waiting = [video for video in videos if video.id not in found]
        read = chain(list(found.items()), in_processes(_read, waiting, processes))
        for name, facts in progress_of(read, len(videos), len(videos), READING):
            found[name] = facts
            if keys[name] and keys[name] not in known:
                with full_disk_named(memory):
                    handle.write("\n" + json.dumps({"key": keys[name]} | asdict(facts)))
                    handle.flush()
    return found


def _read(video: Video) -> tuple[str, Facts]:
    return video.id, facts_of(video.path, video.span)


def _key(video: Video) -> str:
    """Identifies a file, its state and range, and how it was checked; empty if there is none."""
    state = FileState.of(video.path)
    return f"{_VERSION}|{video.path}{video.span or ''}|{state.size}|{state.modified}" if state.known else ""


def _recall(memory: Path) -> dict[str, Facts]:
    known = {}
    for line in memory.read_text(encoding="utf-8", errors="surrogateescape").splitlines():
        with contextlib.suppress(json.JSONDecodeError):  # the last line of a killed run
            row = json.loads(line)
            key = row.pop("key")
            # a row may lack the time; the key ends with it
            known[key] = Facts(**{"modified": int(key.rpartition("|")[2]), **row})
    return known
