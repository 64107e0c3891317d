"""Runs a network on whole videos, in half-overlapping windows; the features of a frozen encoder."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, groupby, pairwise
from operator import itemgetter
from typing import Literal, TypeVar

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import Dataset

from cocon.config.schema import Clip
from cocon.config.schema.training import Workers
from cocon.data.augmentation import mirror, normalise, to_network_input, unit_range
from cocon.data.clips import crop_size, eval_windows, read_windows
from cocon.data.loader import Loader, clip_bytes, number_of_workers
from cocon.features.clips.frozen import frozen_windows
from cocon.features.clips.selection import labelled_ids as labelled_ids
from cocon.features.clips.selection import usable_videos as usable_videos
from cocon.features.clips.selection import videos_to_encode
from cocon.features.clips.table import Features
from cocon.files.checked import check_finite
from cocon.machine.gpu_errors import sized_by
from cocon.machine.host_to_device import PendingCopy
from cocon.machine.threads import divided_threads, prefetched
from cocon.models.network import ViewNetwork
from cocon.shards import ShardSet
from cocon.training.devices import autocast

Window = tuple[str, np.ndarray]
T = TypeVar("T")
#: windows of a video, with their crops, that are read together, at most: memory does not grow with its length
_TOGETHER = 64


def encode_videos(
    network: ViewNetwork,
    shards: ShardSet,
    video_ids: Sequence[str],
    clip: Clip,
    *,
    pretraining: str,
    device: torch.device,
    batch_size: int = 16,
    workers: Workers = 0,
    half: bool = False,
    mirror: bool = True,
) -> Features:
    """Features of all videos that are not skipped, averaged over their windows.

    Args:
        network: The encoder with its aggregator; put into evaluation mode.
        shards: Frames of the network's view.
        video_ids: The videos; those that the extraction skipped are left out.
        clip: What a window is.
        pretraining: Name of what the network was trained with, kept with the features.
        device: Where to compute.
        batch_size: Windows per forward pass.
        workers: Processes that decode; 0: this one; auto: several on a GPU.
        half: Whether a GPU computes in half precision, which rounds like TF32.
        mirror: Whether ``temporal`` pooling averages each window with its mirror image.

    Raises:
        DatasetError: No video is left, or features are not finite numbers.
    """
    ids, half = videos_to_encode(shards, video_ids), half and device.type == "cuda"
    encoded, mirrored = _encoder_of(network, clip, device, half), mirror and clip.pooling == "temporal"
    outputs = apply_to_windows(
        encoded, shards, ids, clip, device=device, batch_size=batch_size, workers=workers, mirrored=mirrored
    )
    x_NE, windows_N = np.empty((len(ids), 0), np.float32), np.empty(len(ids), int)
    pixels = batch_size * clip.frames * crop_size(clip, shards.view) ** 2
    with divided_threads(device, pixels), sized_by("--batch-size (jobs.features.batch_size)"):
        for row, y_WE in enumerate(outputs):
            if not row:
                x_NE = np.empty((len(ids), y_WE.shape[1]), np.float32)
            x_NE[row], windows_N[row] = y_WE.mean(0, np.float64), len(y_WE)
    features = Features.of_vectors(ids, x_NE, shards.view, pretraining, clip.pooling)
    for name in features.arrays:
        what = f"the {pretraining} features ({name}) of the view {shards.view}"
        hint = "look at these videos, or at the loss of the pretraining"
        if half:
            hint = f"half precision may be too small a range: use --amp off (jobs.features.amp); else {hint}"
        check_finite(what, ids, getattr(features, name), hint)
    settings = {"clip": clip.model_dump(mode="json"), "network": network.settings.model_dump(mode="json")}
    return replace(features, windows=windows_N, settings=settings)


def window_features(
    view: str,
    shards: ShardSet,
    video_ids: Sequence[str],
    clip: Clip,
    *,
    network: ViewNetwork | None = None,
    mirror: bool = True,
    device: torch.device | None = None,
    batch_size: int = 16,
) -> Iterator[np.ndarray]:
    """The features of every window of videos, in any view.

    Args:
        view: a trained view, the skeleton, or a pretrained model.
        shards: of that view; of ``pose`` for the skeleton.
        video_ids: the videos; none may have been skipped.
        clip: what a window is.
        network: of a trained view; put into evaluation mode.
        mirror: whether a mirrored video has the same features: of the skeleton, and of ``temporal`` pooling.
        device: where the network computes; None: on the CPU.
        batch_size: windows per forward pass.

    Yields:
        For each video float32 (W, D), a row per window of :func:`~cocon.data.windows.eval_windows`. Their
        mean is the video's row of :meth:`~cocon.features.clips.table.Features.vectors`.
    """
    if network is None:
        return (frozen_windows(view, shards, video, clip, mirror) for video in video_ids)
    device = device or torch.device("cpu")
    encoded, mirrored = _encoder_of(network, clip, device, half=False), mirror and clip.pooling == "temporal"
    return apply_to_windows(
        encoded, shards, video_ids, clip, device=device, batch_size=batch_size, mirrored=mirrored
    )


def _encoder_of(
    network: ViewNetwork, clip: Clip, device: torch.device, half: bool
) -> Callable[[Tensor], Tensor]:
    """A function from network input to the arrays of :class:`Features` side by side, (B, 3 D) or (B, 5 D)."""
    network = network.to(device).eval()

    def encoded(x_BNCKHW: Tensor) -> Tensor:
        with autocast(device, "fp16" if half else "off"):
            z_BNDSS = network.encode(x_BNCKHW)
            context_BDSS = network.context(z_BNDSS)
        z_BNDSS = z_BNDSS.float()
        parts = [z_BNDSS.mean((1, 3, 4)), z_BNDSS.amax((1, 3, 4)), context_BDSS.float().mean((2, 3))]
        if clip.pooling == "temporal":
            early_BD, late_BD = (part.mean((1, 3, 4)) for part in z_BNDSS.tensor_split(2, dim=1))
            parts += [z_BNDSS.std(1).mean((2, 3)), late_BD - early_BD]
        return torch.cat(parts, 1)

    return encoded


class _Windows(Dataset[tuple[str, np.ndarray]]):
    """The windows of a video, uint8 (W, T, C, crop, crop), in several items where it has many."""

    def __init__(self, shards: ShardSet, video_ids: Sequence[str], clip: Clip, corners: bool) -> None:
        self.shards, self.clip, self.corners = shards, clip, corners
        counts = {video: len(eval_windows(shards.videos[video].frames, clip)) for video in video_ids}
        crops = 5 if corners else 1
        together = max(1, _TOGETHER // crops)
        self._parts = [
            (video, slice(first, first + together))
            for video, count in counts.items()
            for first in range(0, count, together)
        ]
        self.most = min(together, max(counts.values(), default=0)) * crops

    def __len__(self) -> int:
        return len(self._parts)

    def __getitem__(self, number: int) -> tuple[str, np.ndarray]:
        video, part = self._parts[number]
        windows = read_windows(
            self.shards, video, self.clip, self.shards.view, corners=self.corners, part=part
        )
        return video, windows


def apply_to_windows(
    apply: Callable[[Tensor], Tensor],
    shards: ShardSet,
    video_ids: Sequence[str],
    clip: Clip,
    *,
    device: torch.device,
    batch_size: int,
    workers: Workers = 0,
    crops: Literal[1, 10] = 1,
    mirrored: bool = False,
) -> Iterator[np.ndarray]:
    """Call ``apply`` with batches of windows, and gather what it returns by video.

    A GPU computes a batch while the one before is gathered and the next one is loaded.

    Args:
        apply: From network input (B, N, C, K, H, W) to outputs (B, ...).
        shards: The frames.
        video_ids: The videos; none may have been skipped.
        clip: Blocks, frames and crop of a window.
        device: Where ``apply`` computes.
        batch_size: Windows per call, across videos.
        workers: Processes that decode; 0: this one; auto: several on a GPU.
        crops: 1: the middle of each window; 10: the middle and the corners, each unchanged and mirrored.
        mirrored: Whether one crop is mirrored as well.

    Yields:
        For each video in the given order the outputs of its windows, float32 (W, ...), in the order of time,
        crop by crop. Where windows are mirrored, an output is the mean of both.
    """
    windows = _Windows(shards, video_ids, clip, crops == 10)
    item_bytes = windows.most * clip_bytes(clip, [shards.view])
    loader = Loader(windows, workers=number_of_workers(workers, device, item_bytes, at_most=True))

    def computed(batch: list[Window]) -> tuple[list[str], PendingCopy]:
        x_u8_BTCHW = _uploaded([window for _, window in batch], device)
        with torch.inference_mode():
            outputs = apply(to_network_input(x_u8_BTCHW, shards.view, clip))
            if crops == 10 or mirrored:
                x_BTCHW = mirror(unit_range(x_u8_BTCHW), shards.view)
                outputs = (outputs + apply(normalise(x_BTCHW, shards.view, clip))) / 2
            return [video for video, _ in batch], PendingCopy(outputs.float())

    batches = _one_late(map(computed, prefetched(_batched(loader, batch_size))))
    rows = (row for videos, late in batches for row in zip(videos, late.tensor().numpy(), strict=True))
    for _, of_video in groupby(rows, key=itemgetter(0)):
        # As bytes in one buffer: small arrays that outlive their batch fragment the heap, and memory grows.
        gathered = bytearray()
        for _, output in of_video:
            gathered += output.tobytes()
        yield np.frombuffer(gathered, np.float32).reshape(-1, *output.shape)


def _uploaded(windows: Sequence[np.ndarray], device: torch.device) -> Tensor:
    """Windows as one tensor on the device."""
    shape = (len(windows), *windows[0].shape)
    host = torch.empty(shape, dtype=torch.uint8, pin_memory=device.type == "cuda")
    np.stack(windows, out=host.numpy())
    return host.to(device, non_blocking=True)


def _one_late(items: Iterable[T]) -> Iterator[T]:
    """The items, each after the next one has been made."""
    for item, _ in pairwise(chain(items, [None])):
        assert item is not None
        yield item


def _batched(videos: Iterable[tuple[str, np.ndarray]], batch_size: int) -> Iterator[list[Window]]:
    batch: list[Window] = []
    for video, windows_WTCHW in videos:
        # A copy, so that a worker's shared memory is released.
        for window_TCHW in np.asarray(windows_WTCHW).copy():
            batch.append((video, window_TCHW))
            if len(batch) == batch_size:
                yield batch
                batch = []
    if batch:
        yield batch
