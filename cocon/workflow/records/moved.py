"""Hands stored frames to the shards that replace theirs, so that no clip is extracted again.

The id of a clip follows from its path, and its shard from its id. Before the first job replaces any shard,
moved clips are copied into the work folder of their new one, where its job finds them as after an
interruption.
"""

import logging
import shutil
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import cast

from cocon.datasets.manifest import Video
from cocon.errors import CoConError, ShardError
from cocon.files import atomic_path
from cocon.registry.views import view_named
from cocon.shards import Shard, ShardWriter
from cocon.shards.format import Codec, FileState
from cocon.shards.writer import MISSING, differing, previous_shard, remember
from cocon.workflow.records.copies import Contents

log = logging.getLogger(__name__)


def hand_over_frames(
    path: Path, videos: Sequence[Video], sources: Mapping[str, FileState], contents: Contents
) -> None:
    """Copy what other ids or other shards hold of a shard's videos into its work folder.

    Args:
        path: the shard, which is about to be written again with the same settings.
        videos: its videos.
        sources: the size and the original time of each, by its id.
        contents: tells them by their content.
    """
    former = _opened(path)
    if former is None:
        return
    origin = view_named(former.view).origin
    stored = _stored_by_content(path.parent, contents)
    stored_places = {}
    for video in videos:
        row = former.videos.get(video.id)
        if row and row.source.same_state(sources[video.id]):
            continue
        for shard, stored_id in stored.get(contents.today(video, origin), ()):
            if shard.is_outdated or differing(former.view, former.parameters, shard.parameters):
                continue
            if not contents.differs_between_samples(video, stored_id, shard.videos[stored_id].source, origin):
                stored_places[video.id] = shard, stored_id
    if not stored_places:
        return
    writer = ShardWriter(
        path,
        view=former.view,
        video_ids=list(stored_places),
        parameters=former.parameters,
        codec=cast(Codec, former.codec),
        sources={video_id: sources[video_id] for video_id in stored_places},
    )
    try:
        with writer:
            for video_id in writer.pending:
                writer.copy(*stored_places[video_id], video_id)
    except (CoConError, ValueError) as error:  # the job extracts what is damaged, and reports a full disk
        log.debug("%s: moved videos are extracted again: %s", path, error)


@lru_cache(maxsize=8)  # the jobs of a view all look at the same shards
def _stored_by_content(folder: Path, contents: Contents) -> dict[str, list[tuple[Shard, str]]]:
    """Return the shards of a view that hold each content, with its id there."""
    numbers = {
        path.stem.lstrip(".") for pattern in ("[0-9]*.h5", ".[0-9]*.last") for path in folder.glob(pattern)
    }
    stored: dict[str, list[tuple[Shard, str]]] = {}
    for shard in filter(None, (_opened(folder / f"{number}.h5") for number in sorted(numbers))):
        origin = view_named(shard.view).origin
        for row in shard.videos.values():
            if row.usable and (content := contents.as_stored(row.id, row.source, origin)):
                stored.setdefault(content, []).append((shard, row.id))
    return stored


def keep_frames(path: Path, *, are_irreplaceable: bool) -> None:
    """Give a sound shard a second name before Snakemake removes it. Without links, copy what is needed."""
    if not path.exists() or not _opened(path):
        return
    previous_shard(path).unlink(missing_ok=True)
    remember(path)
    if are_irreplaceable and not previous_shard(path).exists():
        with atomic_path(previous_shard(path)) as temporary:
            shutil.copyfile(path, temporary)


def without_frames(path: Path, video_ids: Collection[str]) -> set[str]:
    """Return those of some videos that a shard lacks, or that had no file when it was written."""
    shard = _opened(path)
    rows = shard.videos if shard else {}
    return {video_id for video_id in video_ids if video_id not in rows or rows[video_id].reason == MISSING}


def _opened(path: Path) -> Shard | None:
    """Open a shard, or its predecessor if an interrupted job has removed it."""
    with suppress(ShardError):
        return Shard(path if path.exists() else previous_shard(path))
    return None
