"""Which videos get features."""

import logging
from collections.abc import Iterable, Sequence

from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import DatasetError
from cocon.shards import ShardSet
from cocon.text.terminal import printable

log = logging.getLogger(__name__)


def labelled_ids(videos: Sequence[Video]) -> list[str]:
    """The videos that any split trains or tests a classifier with."""
    return [v.id for v in videos if v.label and not {TRAIN, TEST}.isdisjoint(v.splits.values())]


def usable_videos(shards: ShardSet, video_ids: Iterable[str]) -> list[str]:
    """Those of ``video_ids`` that the extraction did not skip, in the given order.

    Videos that are in no shard are left out too, with a warning; coverage accounts for both.
    """
    infos = shards.videos
    ids = list(video_ids)
    missing = [video for video in ids if video not in infos]
    if missing:
        log.warning(
            "%d videos of the manifest are in no shard of the view %s, for example '%s'",
            len(missing),
            shards.view,
            printable(missing[0]),
        )
    return [video for video in ids if video in infos and infos[video].usable]


def videos_to_encode(shards: ShardSet, video_ids: Sequence[str]) -> list[str]:
    """As :func:`usable_videos`; raises DatasetError if no video is left."""
    if ids := usable_videos(shards, video_ids):
        return ids
    raise DatasetError(
        f"none of the {len(video_ids)} labelled videos has usable frames of the view '{shards.view}'",
        "give videos labels and splits, and check their status with `cocon shards show --status`",
    )
