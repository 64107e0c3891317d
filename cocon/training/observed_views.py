"""Opens the tracks and sensors of a pretraining. Their readers are imported only if it has any."""

from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cocon.files import fingerprint
from cocon.registry.views import SIGNAL, shards_of, view_named
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of

if TYPE_CHECKING:
    from cocon.data.observed import ObservedClips
    from cocon.shards.signals import SignalShard


class ObservedViews:
    """The shards of the trained views of tracks and sensors. A training on videos has none.

    Args:
        folder: has a folder of shards per view.
        views: all views that are trained, in their canonical order.

    Attributes:
        of_clips: by view, the signals of clips, which are read like the shards of pictures.
        of_recordings: by view, the signals of long recordings, from which :meth:`sources` cuts ranges.

    Raises:
        ShardError: a shard is missing or damaged.
    """

    def __init__(self, folder: Path, views: Sequence[str]) -> None:
        self.of_clips: dict[str, ShardSet] = {}
        self.of_recordings: dict[str, SignalShard] = {}
        for view in views:
            if not view_named(view).is_picture:
                self._open(folder, view)

    def _open(self, folder: Path, view: str) -> None:
        from cocon.data.signal_clips import SignalClips
        from cocon.shards.signals import SignalShard

        if view.endswith(SIGNAL):
            self.of_clips[view] = SignalClips(folder, view)
        else:
            self.of_recordings[view] = SignalShard(folder, shards_of(view))

    def sources(self, video_ids: Sequence[str], shift: int, with_targets: bool) -> list["ObservedClips"]:
        """Return a source of blocks for each tracker or sensor of recordings.

        The arguments and the errors are those of :class:`~cocon.data.observed.ObservedClips`.
        """
        if not self.of_recordings:
            return []
        from cocon.data.observed import ObservedClips

        sources = []
        for _, group in groupby(self.of_recordings, shards_of):
            views = list(group)
            sources.append(ObservedClips(self.of_recordings[views[0]], views, video_ids, shift, with_targets))
        return sources

    def contents(self, video_ids: Sequence[str]) -> dict[str, dict[str, Any]]:
        """Return, for each view of recordings, a fingerprint of the data that these ranges read."""
        contents = {}
        for view, shard in self.of_recordings.items():
            rows = {video: shard.videos.get(range_of(video)[0]) for video in video_ids}
            checksums = {video: row and row.crc32 for video, row in rows.items()}
            contents[view] = {"content": fingerprint([shard.parameters, checksums])}
        return contents
