"""Says what has happened to the clips of a data set since its last run."""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from pathlib import Path

from cocon.datasets.findings import named
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, Video, read_manifest
from cocon.datasets.own.class_names import renamed_classes
from cocon.errors import DatasetError
from cocon.text.words import counted
from cocon.workflow.records.copies import Contents

_PURPOSES = {TRAIN: "to train", VALIDATION: "to validate", TEST: "to test", "": "unused"}

Pair = tuple[Video, Video]
"""A clip in the last run, and today."""


def changes_since_last_run(folder: Path, videos: Sequence[Video]) -> list[str]:
    """Return a phrase for each kind of change, given the folder of a data set's results and today's clips."""
    try:
        former = read_manifest(folder / "manifest.csv")
    except DatasetError:  # this is the first run
        return []
    contents = Contents(folder)
    pairs, gone, new = _paired(former, videos, contents)
    renamed = renamed_classes(
        ((then.label, now.label) for then, now in pairs), {video.label for video in videos}
    )
    return [*_of_files(pairs, gone, new, renamed, contents), *_of_cells(pairs, renamed)]


def _paired(
    former: Sequence[Video], videos: Sequence[Video], contents: Contents
) -> tuple[list[Pair], list[Video], list[Video]]:
    """Return the clips that both lists have, those that are gone, and those that are new."""
    then = {video.id: contents.as_stored(video.id, video.source) for video in former}
    now = {video.id: contents.today(video) for video in videos}
    gone = {video.id: video for video in former}
    new = {video.id: video for video in videos}
    pairs = []

    def pair_by(key_of: Callable[[str, str], Hashable]) -> None:
        candidates = defaultdict(list)
        for video_id in gone:
            candidates[key_of(video_id, then[video_id])].append(video_id)
        for video_id in list(new):
            key = key_of(video_id, now[video_id])
            if key and candidates[key]:
                pairs.append((gone.pop(candidates[key].pop(0)), new.pop(video_id)))

    pair_by(lambda video_id, content: (video_id, content))
    pair_by(lambda video_id, content: content and (video_id.rpartition("/")[2], content))  # before any copy
    pair_by(lambda video_id, content: content)
    pair_by(lambda video_id, content: video_id)
    return pairs, list(gone.values()), list(new.values())


def _of_files(
    pairs: Sequence[Pair],
    gone: Sequence[Video],
    new: Sequence[Video],
    renamed: dict[str, str],
    contents: Contents,
) -> Iterator[str]:
    if new:
        roles = Counter(_role(video) for video in new)
        purposes = ", ".join(f"{roles[role]:,} {text}" for role, text in _PURPOSES.items() if roles[role])
        yield f"{counted(len(new), 'new clip')} ({purposes}): {named(video.id for video in new)}"
    if gone:
        yield f"{counted(len(gone), 'clip')} gone: {named(video.id for video in gone)}"
    for label, new_label in renamed.items():
        yield f"the class '{label}' is now '{new_label}'"
    moved = [(then, now) for then, now in pairs if then.id != now.id and renamed.get(then.label) != now.label]
    if moved:
        examples = named(f"{then.id} to {now.id}" for then, now in moved)
        yield f"{counted(len(moved), 'clip')} moved or renamed: {examples}"
    replaced = [
        now.id
        for then, now in pairs
        if contents.as_stored(then.id, then.source) not in ("", contents.today(now))
    ]
    if replaced:
        yield f"{counted(len(replaced), 'clip')} with new content: {named(replaced)}"


def _of_cells(pairs: Sequence[Pair], renamed: dict[str, str]) -> Iterator[str]:
    relabelled = [now for then, now in pairs if renamed.get(then.label, then.label) != now.label]
    if relabelled:
        examples = named(f"{video.id} ({video.label or 'none'})" for video in relabelled)
        yield f"{counted(len(relabelled), 'clip')} with a different label: {examples}"
    if resplit := [now for then, now in pairs if then.splits != now.splits]:
        examples = named(f"{video.id} ({_role(video) or 'unused'})" for video in resplit)
        yield f"{counted(len(resplit), 'clip')} with a different split: {examples}"
    if regrouped := [now.id for then, now in pairs if now.group not in (then.group, now.id)]:
        yield f"{counted(len(regrouped), 'clip')} with a different group: {named(regrouped)}"


def _role(video: Video) -> str:
    """Return the role of a clip in the first split."""
    return next(iter(video.splits.values()), "")
