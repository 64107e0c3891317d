"""Selects the videos whose features are computed, and the stored views that these are read from."""

import logging
from collections.abc import Collection, Iterable, Sequence

from cocon.config.schema import Clip
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import DatasetError
from cocon.registry.views import shards_of, view_named
from cocon.shards import ShardSet
from cocon.text.terminal import printable

log = logging.getLogger(__name__)


def labelled_ids(videos: Sequence[Video]) -> list[str]:
    """Return the ids of the labelled videos that any split trains or tests on."""
    return [
        video.id for video in videos if video.label and not {TRAIN, TEST}.isdisjoint(video.splits.values())
    ]


def usable_videos(shards: ShardSet, video_ids: Iterable[str]) -> list[str]:
    """Return the ids of the videos that the extraction did not skip, in the given order.

    Videos that are in no shard are left out too, with a warning unless the view is observed. Coverage
    accounts for both.
    """
    infos = shards.videos
    ids = list(video_ids)
    missing = [video for video in ids if video not in infos]
    if missing and not view_named(shards.view).origin:
        log.warning(
            "%d videos of the manifest are in no shard of the view %s, for example '%s'",
            len(missing),
            shards.view,
            printable(missing[0]),
        )
    return [video for video in ids if video in infos and infos[video].usable]


def videos_to_encode(shards: ShardSet, video_ids: Sequence[str]) -> list[str]:
    """Return the result of :func:`usable_videos`, or raise DatasetError if it is empty."""
    if ids := usable_videos(shards, video_ids):
        return ids
    raise DatasetError(
        f"none of the {len(video_ids)} labelled videos has usable frames of the view '{shards.view}'",
        "give videos labels and splits, and check their status with `cocon shards show --status`",
    )


def stored_views(views: Collection[str], clip: Clip) -> list[str]:
    """Return the stored views that the features of ``views`` need, including the one that crops follow."""
    stored = [shards_of(view) for view in views]
    if clip.follows and any(view_named(view).is_cropped for view in views):
        stored.append(clip.follows)
    return list(dict.fromkeys(stored))
