"""Cuts clips out of the videos in shards: the same frames in all views, and a crop of each."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, cast

import numpy as np
import torch
from torch import Tensor

from cocon.config.schema import Augmentation, Clip
from cocon.data.cropping import Crop, centre_crop, crop_at, crop_size, resized_crop_at
from cocon.data.cutouts import Cutout, Frames, best_crop
from cocon.data.framing import stretched_vectors
from cocon.data.loader import CutClips, clip_bytes
from cocon.data.order import Key, recording_names
from cocon.data.reader import ClipReader
from cocon.data.substitute import substitute
from cocon.data.windows import (
    are_uneven,
    clip_frames,
    frames_at,
    lie_apart,
    middles_of,
    nearest_frames,
    places_of,
)
from cocon.errors import ShardError
from cocon.registry.views import by_origin, view_named
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of

if TYPE_CHECKING:  # a training on videos loads no reader of tracks or sensors
    from cocon.data.observed import ObservedClips
    from cocon.data.signal_clips import SignalClips


class Clips(NamedTuple):
    """One clip, or after collation a batch of B clips, in which every tensor has a leading axis B.

    Attributes:
        video_id: the id; in a batch a sequence of ids.
        views: ``uint8`` (T, C, crop, crop) by view; of tracks or a sensor, float16 blocks (N, K, C).
        present: for each view that a video may lack, a ``bool`` scalar that says whether this one has it.
        measures: the targets (N, C) of L_measures, for the views of tracks or sensors that have any.
    """

    video_id: Sequence[str]
    views: dict[str, Tensor]
    present: dict[str, Tensor]
    measures: dict[str, Tensor]

    @property
    def recordings(self) -> list[str]:
        """The recording that each clip of a batch comes from."""
        return recording_names(self.video_id)


def joined_without_views(batches: Sequence[Clips]) -> Clips:
    """Return several batches as one, for a loss over all of them. The large ``views`` are left out."""
    first = batches[0]
    return Clips(
        video_id=[video for batch in batches for video in batch.video_id],
        views={},
        present={view: torch.cat([batch.present[view] for batch in batches]) for view in first.present},
        measures={view: torch.cat([batch.measures[view] for batch in batches]) for view in first.measures},
    )


class ClipDataset(CutClips[Clips]):
    """Random clips of videos; every view shows the same moments of the video.

    An item's key is (epoch, number of the clip), where the clips of the first video come first. All
    randomness follows from the seed and that key, so neither the number of worker processes nor an
    interruption changes it.

    Args:
        shards: the shards by view; each must hold all of ``video_ids``, unless the view is observed.
        video_ids: the videos.
        clip: frames and crop sizes.
        augmentation: how crops are drawn; None takes the middle of the video, in time and in space.
            Several clips of a video are then spaced evenly in time.
        seed: seed of sampling.
        cache_bytes: memory for decoded frames, see :class:`~cocon.data.reader.FrameCache`.
        per_video: clips of a video and epoch.
        observed: tracks and sensors of the same recordings; with them, ``shards`` may be empty.

    Raises:
        ShardError: when two views have different numbers of frames of a video.
        ConfigError: when frames are smaller than the crop (at the first such clip).
    """

    def __init__(
        self,
        shards: dict[str, ShardSet],
        video_ids: Sequence[str],
        clip: Clip,
        augmentation: Augmentation | None,
        *,
        seed: int = 0,
        cache_bytes: int = 0,
        per_video: int = 1,
        observed: Sequence["ObservedClips"] = (),
    ) -> None:
        self.video_ids = list(video_ids)
        self.clip = clip
        self.augmentation = augmentation
        self.seed = seed
        self.per_video = per_video
        self.shards = shards
        self.observed = observed
        groups = by_origin(shards)
        pictures = {origin: views for origin, views in groups.items() if view_named(views[0]).is_picture}
        self._readers = {
            origin: ClipReader({view: shards[view] for view in views}, clip, cache_bytes // len(pictures))
            for origin, views in pictures.items()
        }
        #: by origin, the shards of its first view; all its views have the same frames
        self._first_shards = {origin: shards[views[0]] for origin, views in groups.items()}
        #: by observed view that some of the videos lack, the videos that can take their place
        self._substitutes: dict[str, list[str]] = {}
        for view, view_shards in shards.items():
            if view_named(view).origin and not all(map(view_shards.has, self.video_ids)):
                complete = list(filter(view_shards.has, self.video_ids))
                # A few held-out videos may all lack it.
                self._substitutes[view] = complete or list(filter(view_shards.has, view_shards.videos))
        for video_id in self.video_ids:
            lengths = {view: shards[view].videos[video_id].frames for view in groups.get("", ())}
            if len(set(lengths.values())) > 1:
                raise ShardError(
                    f"the views of video '{video_id}' differ in their number of frames: {lengths}",
                    "extract all views again from the same file",
                )

    def __len__(self) -> int:
        """Return the number of videos, not of clips."""
        return len(self.video_ids)

    @property
    def item_bytes(self) -> int:
        """The most bytes that the crops of a clip take on their way to the device."""
        resized = self.augmentation.resized_crop if self.augmentation else ()
        return sum(
            clip_bytes(self.clip, frames, view_named(view).like in resized)
            for view, frames in self.shards.items()
        )

    def read(self, key: Key) -> Clips:
        """Return a clip, with a :class:`~cocon.data.cutouts.Cutout` for each view that has pictures."""
        epoch, number = key
        video_number, part = divmod(number, self.per_video)
        video_id = self.video_ids[video_number]
        times_F = self._times(video_id) if self.observed else np.zeros(0)
        length = len(times_F) or self._leading(video_id).videos[video_id].frames
        is_random = self.augmentation is not None
        generator = np.random.default_rng([self.seed, epoch, number]) if is_random else None
        middle_of_part = (2 * part + 1, 2 * self.per_video)
        apart, uneven = self._origins_by_time(video_id)
        common = self._common_frames(video_id, apart) or range(length)
        indices = common.start + clip_frames(len(common), self.clip, generator, middle_of_part)
        views: dict[str, Any] = {}
        for origin in self._first_shards:
            if origin in apart or origin in uneven:
                places_T = self._places_in(origin, video_id, indices, is_stretched=origin not in apart)
            else:
                places_T = places_of(indices, length)
            views |= self._views_of(origin, video_id, places_T, generator, is_uneven=origin in uneven)
        measures: dict[str, Tensor] = {}
        for source in self.observed:
            middles_N = times_F[indices[self.clip.frames_per_block // 2 :: self.clip.frames_per_block]]
            blocks, targets = source.blocks(video_id, middles_N, generator)
            views |= {view: torch.from_numpy(x_NKC) for view, x_NKC in blocks.items()}
            measures |= {view: torch.from_numpy(x_NC) for view, x_NC in targets.items()}
        return Clips(video_id, views, self._present(video_id), measures)

    def _present(self, video_id: str) -> dict[str, Tensor]:
        """Return, for each view that a video may lack, whether this one has it."""
        present = {view: source.has(video_id) for source in self.observed for view in source.views}
        present |= {view: self.shards[view].has(video_id) for view in self._substitutes}
        return {view: torch.tensor(has_view) for view, has_view in present.items()}

    def _leading(self, video_id: str) -> ShardSet:
        """Return the shards of the first view that has a video. Its frames decide those of the others."""
        candidates = list(self._first_shards.values())
        return next((shards for shards in candidates if shards.has(video_id)), candidates[0])

    def _origins_by_time(self, video_id: str) -> tuple[list[str], list[str]]:
        """Return the files of a clip whose frames cannot simply be counted off against the leading ones.

        Returns:
            Those that cover another part of the clip, and those for which either side has uneven frames.
        """
        having = {origin: shards for origin, shards in self._first_shards.items() if shards.has(video_id)}
        if len(having) < 2 or self._leading(video_id).is_range(video_id):
            return [], []
        incomplete = {
            origin for origin in having if origin and having[origin].videos[video_id].status != "ok"
        }
        leader, *others = having
        times = {origin: shards.times(video_id) for origin, shards in having.items()}
        apart = [
            origin
            for origin in others
            if lie_apart(times[leader], times[origin], bool(incomplete & {leader, origin}))
        ]
        if are_uneven(times[leader]):
            return apart, others
        return apart, [origin for origin in others if are_uneven(times[origin])]

    def _common_frames(self, video_id: str, origins: Sequence[str]) -> range | None:
        """Return the leading frames whose time these files all cover, or None without any file."""
        if not origins:
            return None
        starts, ends = np.transpose(
            [self._first_shards[origin].times(video_id)[[0, -1]] for origin in origins]
        )
        return range(*np.searchsorted(self._times(video_id), [starts.max(), ends.min()]))

    def _places_in(self, origin: str, video_id: str, indices: np.ndarray, is_stretched: bool) -> np.ndarray:
        """Return the places of another file that show the seconds of some leading frames."""
        edges = self._leading(video_id).times(video_id)
        own_edges = self._first_shards[origin].times(video_id)
        middles_T = middles_of(edges)[indices]
        if is_stretched:
            middles_T = np.interp(middles_T, edges[[0, -1]], own_edges[[0, -1]])
        own_middles_F = middles_of(own_edges)
        own_places_F = places_of(np.arange(len(own_middles_F)), len(own_middles_F))
        return np.asarray(np.interp(middles_T, own_middles_F, own_places_F))

    def _views_of(
        self,
        origin: str,
        video_id: str,
        places_T: np.ndarray,
        generator: np.random.Generator | None,
        is_uneven: bool,
    ) -> Mapping[str, Tensor | Cutout]:
        """Read a clip in the views that come from one of the video's files."""
        shards = self._first_shards[origin]
        if origin and not shards.has(video_id):
            video_id = substitute(video_id, self._substitutes[shards.view])
        if view_named(shards.view).is_observed:
            x_NKC = cast("SignalClips", shards).blocks(video_id, places_T, self.clip, generator, is_uneven)
            return {shards.view: torch.from_numpy(x_NKC)}
        if origin and shards.is_range(video_id):  # The cameras of a recording share a clock.
            times_F = self._times(video_id)
            indices = nearest_frames(times_F[frames_at(places_T, len(times_F))], shards.times(video_id))
        else:
            indices = frames_at(places_T, shards.videos[video_id].frames)
        return self._pictures(self._readers[origin], video_id, indices, generator)

    def _times(self, video_id: str) -> np.ndarray:
        """Return the times in seconds of a video's stored frames or, without shards, of its time steps."""
        if self.shards:
            return self._leading(video_id).times(video_id)[:-1]
        _, start, end = range_of(video_id)
        return np.arange(start, end, self.observed[0].step)

    def _pictures(
        self, reader: ClipReader, video_id: str, indices: np.ndarray, generator: np.random.Generator | None
    ) -> dict[str, Cutout]:
        """Read these frames in every view of a reader, and choose their crops."""
        is_random = generator is not None
        shared = generator.random(4) if generator is not None else np.zeros(4)
        views = {}
        for view, (frames, rows) in reader.read(video_id, indices, slack=is_random).items():
            size = crop_size(self.clip, view)
            crop = self._crop(frames, rows, view, generator, shared)
            cutout = Cutout(frames, rows, crop, size)
            if view_named(view).content == "vectors" and cutout.is_scaled:  # they stretch with their picture
                factors_2 = np.array([size / crop.width, size / crop.height], np.float32)
                cutout = Cutout.whole(stretched_vectors(cutout.pixels(), view, factors_2))
            views[view] = cutout
        return views

    def _crop(
        self,
        frames: Frames,
        rows: np.ndarray,
        view: str,
        generator: np.random.Generator | None,
        shared: np.ndarray,
    ) -> Crop:
        """Choose one crop of a view for all frames of the clip.

        A random crop follows from four numbers in [0, 1): vertical and horizontal position, area and
        aspect. ``shared`` has the four that all views use with ``shared_crop``.
        """
        height, width = frames.shape[1:3]
        size = crop_size(self.clip, view)
        if generator is None or self.augmentation is None:
            return centre_crop(height, width, size)
        settings = self.augmentation

        def crop_from(numbers: np.ndarray) -> Crop:
            if view_named(view).like not in settings.resized_crop:
                return crop_at(height, width, size, numbers[:2])
            area = np.interp(numbers[2], (0, 1), settings.crop_area)
            aspect = np.exp(np.interp(numbers[3], (0, 1), np.log(settings.crop_aspect)))
            return resized_crop_at(height, width, numbers[:2], float(area), float(aspect))

        if settings.shared_crop:
            return crop_from(shared)
        candidates = settings.crop_candidates if view_named(view).sparse else 1
        crops = [crop_from(numbers) for numbers in generator.random((candidates, 4))]
        return best_crop(frames, rows, view, crops) if candidates > 1 else crops[0]
