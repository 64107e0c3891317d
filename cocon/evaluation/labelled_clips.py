"""Clips with labels for fine-tuning, and their augmentation."""

from collections.abc import Mapping
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from cocon.config.schema import Augmentation, Clip
from cocon.data.augmentation import (
    adjust_brightness,
    adjust_contrast,
    adjust_hue,
    adjust_saturation,
    by_operations,
    mirror_some,
    normalise,
    to_network_input,
    way_on,
)
from cocon.data.cropping import Crop, crop_at, crop_size, resized_crop_at
from cocon.data.cutouts import Cutout, Frames, best_crop
from cocon.data.loader import CutClips, clip_bytes
from cocon.data.order import Key
from cocon.data.reader import ClipReader
from cocon.data.signal_clips import SignalClips
from cocon.data.windows import clip_frames, places_of
from cocon.machine.host_to_device import sent_together
from cocon.registry.views import view_named
from cocon.shards import ShardSet

_AREA_RANGE = 0.5, 1.0
_ASPECT_RANGE = 3 / 4, 4 / 3
_CROP_CANDIDATES = 3
_FLIP_PROBABILITY = 0.5
#: The kinds of colour jitter, in the order in which they are applied.
_COLOURS = ("brightness", "contrast", "saturation", "hue")


class LabelledClip(NamedTuple):
    """One training clip, or after collation a batch of them.

    Attributes:
        video_id: the id; in a batch a list of ids.
        frames: ``uint8`` (T, C, crop, crop); in a batch (B, T, C, crop, crop). Of a signal, its blocks.
        label: number of the class; in a batch ``int64`` (B,).
    """

    video_id: str
    frames: Tensor
    label: int | Tensor


class LabelledClips(CutClips[LabelledClip]):
    """One clip per video and epoch: random in time, and a random resized crop of the frames.

    The crop has 0.5 to 1 of the frame's area and an aspect of 3/4 to 4/3, as far as the frame allows, and
    is the same for all frames of a clip. An item's key is (epoch, number of the video); all randomness
    follows from it and the seed, so an interruption changes nothing.

    Args:
        shards: frames of one view.
        labels: class number by id, one entry per training video.
        clip: frames and crop size.
        seed: seed of time and crop.
        cache_bytes: memory for decoded frames.
        as_authors: flow, mask and pose keep their scale instead, and get the fullest of three random crops.
    """

    def __init__(
        self,
        shards: ShardSet,
        labels: Mapping[str, int],
        clip: Clip,
        *,
        seed: int,
        cache_bytes: int,
        as_authors: bool = True,
    ) -> None:
        self.view = shards.view
        self.labels = dict(labels)
        self.video_ids = list(labels)
        self.clip = clip
        self.seed = seed
        self.shards = shards
        self._keeps_scale = as_authors and view_named(self.view).sparse
        self._reader = ClipReader({self.view: shards}, clip, cache_bytes)

    def __len__(self) -> int:
        return len(self.video_ids)

    @property
    def item_bytes(self) -> int:
        """The most bytes that the crop of a clip takes on its way to the device."""
        return clip_bytes(self.clip, self.shards, is_resized=not self._keeps_scale)

    def read(self, key: Key) -> LabelledClip:
        """Return a clip, whose frames are a :class:`~cocon.data.cutouts.Cutout` if they are pictures."""
        epoch, number = key
        video = self.video_ids[number]
        generator = np.random.default_rng([self.seed, epoch, number])
        length = self._reader.frames_of(self.view, video)
        indices = clip_frames(length, self.clip, generator=generator)
        if isinstance(self.shards, SignalClips):
            x_NKC = self.shards.blocks(video, places_of(indices, length), self.clip, generator)
            return LabelledClip(video, torch.from_numpy(x_NKC), self.labels[video])
        frames, rows = self._reader.read(video, indices, slack=True)[self.view]
        size = crop_size(self.clip, self.view)
        if self._keeps_scale:
            crop = _fullest_crop(frames, rows, self.view, size, generator)
        else:
            crop = _resized_crop(frames, generator)
        cutout: Any = Cutout(frames, rows, crop, size)
        return LabelledClip(video, cutout, self.labels[video])


def _fullest_crop(
    frames: Frames, rows_T: np.ndarray, view: str, size: int, generator: np.random.Generator
) -> Crop:
    """Return that of a few random squares which has the most content."""
    height, width = frames.shape[1:3]
    crops = [crop_at(height, width, size, position) for position in generator.random((_CROP_CANDIDATES, 2))]
    return best_crop(frames, rows_T, view, crops)


def _resized_crop(frames: Frames, generator: np.random.Generator) -> Crop:
    """Return a crop of random area, aspect and position."""
    area = generator.uniform(*_AREA_RANGE)
    aspect = np.exp(generator.uniform(*np.log(_ASPECT_RANGE)))
    height, width = frames.shape[1:3]
    return resized_crop_at(height, width, generator.random(2), area, aspect)


def augment_clips(
    x_u8_BTCHW: Tensor,
    view: str,
    clip: Clip,
    jitter: float,
    generator: torch.Generator,
    mirror: bool = True,
    *,
    as_authors: bool = True,
) -> Tensor:
    """Mirror half of the clips at random, and jitter the colours of some rgb clips, alike in all frames.

    Brightness, contrast, saturation and hue vary as much as in pretraining.

    Args:
        x_u8_BTCHW: ``uint8`` clips on any device.
        view: name of the view.
        clip: blocks and frames per block.
        jitter: probability that a clip changes its colours.
        generator: source of randomness, on the CPU.
        mirror: whether any clip is mirrored.
        as_authors: flow, mask and pose are never mirrored.

    Returns:
        Network input, ``float32`` (B, N, C, K, H, W).
    """
    if view_named(view).is_observed:  # it was augmented when it was read
        return to_network_input(x_u8_BTCHW, view, clip)
    drawn = _draws(len(x_u8_BTCHW), view_named(view).content == "photograph", jitter, generator)
    drawn["flipped"] &= mirror and not (as_authors and view_named(view).sparse)
    draws = sent_together({name: values.float() for name, values in drawn.items()}, x_u8_BTCHW.device)
    augment = way_on(x_u8_BTCHW.device)
    if augment is not by_operations:  # this device has a faster implementation
        return augment(x_u8_BTCHW, view, _per_frame_draws(draws, x_u8_BTCHW.shape[1]), clip)
    x_BTCHW = mirror_some(x_u8_BTCHW, draws["flipped"] > 0, view)
    if "chosen" not in draws:
        return normalise(x_BTCHW, view, clip)
    chosen_B = draws.pop("chosen") > 0
    if x_BTCHW.device.type == "cpu":  # saves time on a CPU
        chosen = chosen_B.nonzero().squeeze(1)
        x_BTCHW[chosen] = _recoloured(
            x_BTCHW[chosen], {name: draw_B[chosen] for name, draw_B in draws.items()}
        )
    else:
        recoloured_BTCHW = _recoloured(x_BTCHW.clone(), draws)
        x_BTCHW = torch.where(chosen_B.view(-1, 1, 1, 1, 1), recoloured_BTCHW, x_BTCHW)
    return normalise(x_BTCHW, view, clip)


def _draws(count: int, colours: bool, jitter: float, generator: torch.Generator) -> dict[str, Tensor]:
    """Draw a batch's random numbers, one per clip and kind. Only ``chosen`` clips draw colours."""
    draws = {"flipped": torch.rand(count, generator=generator) < _FLIP_PROBABILITY}
    if colours:
        chosen_B = torch.rand(count, generator=generator) < jitter
        if chosen := int(chosen_B.sum()):
            draws["chosen"] = chosen_B
            for name in _COLOURS:
                draws[name] = torch.zeros(count)
                values = 2 * torch.rand(chosen, generator=generator) - 1
                draws[name][chosen_B] = values * getattr(Augmentation(), name)
    return draws


def _per_frame_draws(draws: Mapping[str, Tensor], frames: int) -> dict[str, Tensor]:
    """Repeat each clip's colour jitter for its frames, in the form that pretraining's augmentation takes."""
    per_frame = {"flipped": draws["flipped"]}
    if "chosen" in draws:
        for name in _COLOURS:
            values_F = draws[name].repeat_interleave(frames)
            per_frame[name] = values_F if name == "hue" else 1 + values_F
    return per_frame


def _recoloured(x_BTCHW: Tensor, draws: Mapping[str, Tensor]) -> Tensor:
    """Apply each clip's colour jitter to all its frames. The input, in [0, 1], may be overwritten."""
    x_FCHW = x_BTCHW.flatten(0, 1)
    frames = x_BTCHW.shape[1]
    brightness_F, contrast_F, saturation_F, hue_F = (
        draws[name][:, None].expand(-1, frames).flatten() for name in _COLOURS
    )
    x_FCHW = adjust_brightness(x_FCHW, 1 + brightness_F)
    x_FCHW = adjust_contrast(x_FCHW, 1 + contrast_F)
    x_FCHW = adjust_saturation(x_FCHW, 1 + saturation_F)
    x_FCHW = adjust_hue(x_FCHW, hue_F)
    return x_FCHW.view_as(x_BTCHW)
