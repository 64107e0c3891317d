"""The way of clips from the process that decodes them to the device that trains on them.

A worker writes each crop once, into one of a few buffers that it shares with the training. A GPU reads the
buffer from there while it computes the step before. The device then scales the crops and draws the heatmaps.
"""

import math
import os
import weakref
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.data.cropping import scaled
from cocon.data.cutouts import Cutout, Keypoints
from cocon.machine.host_to_device import sent
from cocon.shards.format import KEYPOINT_SHAPE

#: A picture with more than so many times its final pixels is scaled by the worker, which bounds the buffers.
LARGEST_CROP = 2


@dataclass(frozen=True)
class Packed:
    """The place of a crop in a buffer.

    Attributes:
        offset: of its first byte.
        shape: (T, H, W, C).
        size: the side of the square that it is scaled to, px.
    """

    offset: int
    shape: tuple[int, ...]
    size: int

    @property
    def place(self) -> slice:
        """Its bytes."""
        return slice(self.offset, self.offset + math.prod(self.shape))


@dataclass(frozen=True)
class Undrawn:
    """A crop of pose, which needs no buffer.

    Attributes:
        keypoints: those of its frames, whose heatmaps have the size of the crop.
        size: the side of the square that the heatmaps are scaled to, px.
    """

    keypoints: Keypoints
    size: int


class Packer:
    """Fills a buffer of bytes with one crop after another.

    Attributes:
        used: the number of bytes that are filled.
    """

    def __init__(self, buffer: Tensor) -> None:
        self._buffer = buffer.numpy()
        self.used = 0

    def pack(self, cutout: Cutout) -> Packed | Undrawn:
        """Write a clip into the buffer and return its place. Of pose, return the keypoints instead."""
        frames = cutout.frames
        crop = cutout.crop
        if isinstance(frames, Keypoints):
            return Undrawn(frames[cutout.rows_T].cropped(crop), cutout.size)
        if crop.height * crop.width > LARGEST_CROP * cutout.size**2:
            return self.pack(Cutout.whole(cutout.pixels()))
        part_FHWC = crop.of(frames)
        packed = Packed(self.used, (len(cutout.rows_T), *part_FHWC.shape[1:]), cutout.size)
        clip_THWC = self._buffer[packed.place].reshape(packed.shape)
        for frame_HWC, row in zip(clip_THWC, cutout.rows_T, strict=True):
            frame_HWC[:] = part_FHWC[row]
        self.used = packed.place.stop
        return packed


class Buffers:
    """The buffers of a loader, each of which holds one batch at a time.

    Args:
        memory_NX: ``uint8``, a row for each buffer.
        device: where their content goes.
    """

    def __init__(self, memory_NX: Tensor, device: torch.device) -> None:
        self._memory_NX = memory_NX
        self._device = device
        self._stream: torch.cuda.Stream | None = None
        self._copies: dict[int, torch.cuda.Event] = {}

    def __len__(self) -> int:
        return len(self._memory_NX)

    def pin(self) -> None:
        """Lock the memory's pages, so that a GPU copies while it computes. A system may refuse that."""
        runtime = torch.cuda.cudart()
        address = self._memory_NX.data_ptr()
        if runtime is None or self._stream or not self._memory_NX.numel():
            return
        # CUDA keeps a thread's last error, and would blame that thread's next kernel for a refusal.
        with ThreadPoolExecutor(1) as aside:
            aside.submit(torch.cuda.set_device, torch.cuda.current_device())
            error = aside.submit(runtime.cudaHostRegister, address, self._memory_NX.numel(), 0).result()
        if not int(error):
            self._stream = torch.cuda.Stream(self._device)
            weakref.finalize(self, _unpin, self._memory_NX, self._stream, os.getpid()).atexit = False

    def wait_for(self, number: int) -> None:
        """Wait until the device has read a buffer, so that it may be filled again."""
        if copy := self._copies.pop(number, None):
            copy.synchronize()

    def send(self, number: int, used: int) -> Tensor:
        """Return the first bytes of a buffer on the device. On a CPU they are no copy."""
        bytes_X = self._memory_NX[number, :used]
        if self._stream is None:
            return bytes_X.to(self._device, non_blocking=True)
        computing = torch.cuda.current_stream(self._device)
        with torch.cuda.stream(self._stream):
            on_device_X = bytes_X.to(self._device, non_blocking=True)
        self._copies[number] = self._stream.record_event()
        computing.wait_event(self._copies[number])
        on_device_X.record_stream(computing)
        return on_device_X


def _unpin(memory: Tensor, stream: torch.cuda.Stream, owner: int) -> None:
    if os.getpid() == owner:  # a forked worker may collect its parent's garbage
        stream.synchronize()
        torch.cuda.cudart().cudaHostUnregister(memory.data_ptr())


def unpacked(clips: Sequence[Packed | Undrawn], bytes_X: Tensor) -> Tensor:
    """Return clips as ``uint8`` (B, T, C, size, size), channels last, on the device that has their buffer."""
    of_pose = [clip.keypoints for clip in clips if isinstance(clip, Undrawn)]
    size = clips[0].size
    unscaled = [clip for clip in of_pose if (clip.height, clip.width) == (size, size)]
    if len(unscaled) == len(clips) and len({clip.sigma for clip in unscaled}) == 1:
        return _heatmaps(unscaled, bytes_X.device).permute(0, 1, 4, 2, 3)
    squares = []
    for clip in clips:
        if isinstance(clip, Undrawn):
            crop_THWC = _heatmaps([clip.keypoints], bytes_X.device)[0]
        else:
            crop_THWC = bytes_X[clip.place].view(clip.shape)
        squares.append(_squares(crop_THWC, size))
    return torch.stack(squares).permute(0, 1, 4, 2, 3)


def _squares(crop_THWC: Tensor, size: int) -> Tensor:
    """Compute :func:`~cocon.data.cropping.scaled` on any device, to one grey level."""
    if crop_THWC.shape[1:3] == (size, size):
        return crop_THWC
    if crop_THWC.device.type == "cpu":
        return torch.from_numpy(scaled(crop_THWC.numpy(), size))
    x_TCHW = F.interpolate(crop_THWC.permute(0, 3, 1, 2).float(), size, mode="bilinear", antialias=True)
    return x_TCHW.round_().permute(0, 2, 3, 1).to(torch.uint8, memory_format=torch.contiguous_format)


def _heatmaps(clips: Sequence[Keypoints], device: torch.device) -> Tensor:
    """Draw clips of one size on a device, to one grey level; ``uint8`` (B, T, H, W, J)."""
    frames, height, width, joints = clips[0].shape
    persons = max(clip.points_FPJ3.shape[1] for clip in clips)
    points_BTPJ3 = np.zeros((len(clips), frames, persons, *KEYPOINT_SHAPE))
    for points_TPJ3, clip in zip(points_BTPJ3, clips, strict=True):
        points_TPJ3[:, : clip.points_FPJ3.shape[1]] = clip.points_FPJ3
    points_FPJ3 = points_BTPJ3.reshape(len(clips) * frames, persons, *KEYPOINT_SHAPE)
    together = Keypoints(points_FPJ3, height, width, clips[0].sigma)
    heat_FHWJ = torch.from_numpy(together.drawn()) if device.type == "cpu" else _drawn_on(together, device)
    return heat_FHWJ.view(len(clips), frames, height, width, joints)


def _drawn_on(keypoints: Keypoints, device: torch.device) -> Tensor:
    """Compute :meth:`Keypoints.drawn` by operations of torch, which a GPU takes without waiting."""
    x_FPJ, y_FPJ, score_FPJ = sent(torch.from_numpy(keypoints.points_FPJ3).float(), device).unbind(-1)

    def gaussians(fractions_FPJ: Tensor, size: int) -> Tensor:
        centres_S1 = torch.arange(0.5, size, device=device)[:, None]
        distances_FPSJ = centres_S1 - size * fractions_FPJ[:, :, None]
        return (distances_FPSJ.square() / (-2 * keypoints.sigma**2)).exp().nan_to_num(0)

    across_FPWJ = gaussians(x_FPJ, keypoints.width)
    down_FPHJ = gaussians(y_FPJ, keypoints.height) * (255 * score_FPJ.nan_to_num(0).clamp(0, 1))[:, :, None]
    half = torch.full((), 0.5, device=device)
    heat_FHWJ = torch.zeros(keypoints.shape, dtype=torch.uint8, device=device)
    for down_FHJ, across_FWJ in zip(down_FPHJ.unbind(1), across_FPWJ.unbind(1), strict=True):
        person_FHWJ = torch.addcmul(half, down_FHJ[:, :, None], across_FWJ[:, None]).byte()
        heat_FHWJ = torch.maximum(heat_FHWJ, person_FHWJ)
    return heat_FHWJ
