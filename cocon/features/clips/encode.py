"""Computes the features of videos by running a frozen encoder on half-overlapping windows."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, groupby, pairwise
from operator import itemgetter
from typing import Any, Literal, NamedTuple, TypeVar

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import Dataset

from cocon.config.schema import Clip
from cocon.config.schema.training import Workers
from cocon.data.augmentation import mirror, normalise, to_network_input, unit_range
from cocon.data.cropping import crop_size
from cocon.data.loader import Loader, clip_bytes, number_of_workers
from cocon.data.reader import windows_of
from cocon.data.windows import eval_windows
from cocon.features.clips.frozen import frozen_windows
from cocon.features.clips.selection import labelled_ids as labelled_ids
from cocon.features.clips.selection import usable_videos as usable_videos
from cocon.features.clips.selection import videos_to_encode
from cocon.features.clips.table import Features
from cocon.files.checked import check_finite
from cocon.machine.gpu.check import Precision
from cocon.machine.gpu.errors import sized_by
from cocon.machine.host_to_device import PendingCopy
from cocon.machine.threads import divided_threads, prefetched
from cocon.models.network import ViewNetwork
from cocon.models.pooling import clip_features
from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.training.devices import autocast

T = TypeVar("T")
#: At most this many cropped windows are read at once, so that memory does not grow with a video's length.
_WINDOWS_PER_READ = 64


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
    unmirrored: bool = False,
) -> Features:
    """Return the features of all videos that were not skipped, averaged over their windows.

    Args:
        network: The encoder with its aggregator; put into evaluation mode.
        shards: Frames of the network's view.
        video_ids: The videos; those that the extraction skipped are left out.
        clip: The blocks, frames and crop of a window.
        pretraining: Name of what the network was trained with, kept with the features.
        device: Where to compute.
        batch_size: Windows per forward pass.
        workers: Processes that decode; 0: this one; auto: several on a GPU.
        half: Whether a GPU computes in half precision, which rounds like TF32.
        mirror: Whether a pooling other than ``plain`` averages each window with its mirror image.
        unmirrored: Whether such features are also kept as they are without the mirror image.

    Raises:
        DatasetError: No video is left, or features are not finite numbers.
    """
    ids = videos_to_encode(shards, video_ids)
    half = half and device.type == "cuda" and Precision.half
    encode = _feature_function(network, clip, device, half)
    mirrored = mirror and clip.is_mirrored
    unmirrored = unmirrored and mirrored and view_named(shards.view).is_picture
    outputs = apply_to_windows(
        encode,
        shards,
        ids,
        clip,
        device=device,
        batch_size=batch_size,
        workers=workers,
        mirrored=mirrored,
        unmirrored=unmirrored,
    )
    x_NE = np.empty((len(ids), 0), np.float32)
    windows_N = np.empty(len(ids), int)
    pixels = batch_size * clip.frames * crop_size(clip, shards.view) ** 2
    with divided_threads(device, pixels), sized_by("--batch-size (jobs.features.batch_size)"):
        for row, y_WE in enumerate(outputs):
            if row == 0:  # only now is the number of features known
                x_NE = np.empty((len(ids), y_WE.shape[1]), np.float32)
            x_NE[row] = y_WE.mean(0, np.float64)
            windows_N[row] = len(y_WE)
    unmirrored_NE = None
    if unmirrored:
        x_NE, unmirrored_NE = np.hsplit(x_NE, 2)
    inner = network.settings.inner_features(clip.pooling)
    features = Features.of_vectors(ids, x_NE, shards.view, pretraining, clip.pooling, inner)
    for name in features.arrays:
        what = f"the {pretraining} features ({name}) of the view {shards.view}"
        hint = "look at these videos, or at the loss of the pretraining"
        if half:
            hint = (
                f"half precision may have too small a range: use --amp off (jobs.features.amp); else {hint}"
            )
        check_finite(what, ids, getattr(features, name), hint)
    settings = {"clip": clip.model_dump(mode="json"), "network": network.settings.model_dump(mode="json")}
    return replace(features, windows=windows_N, settings=settings, unmirrored=unmirrored_NE)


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
    """Compute the features of every window of the videos, in any view.

    Args:
        view: a trained view, the skeleton, or a pretrained model.
        shards: the shards of that view, or those of ``pose`` for the skeleton.
        video_ids: the videos; none may have been skipped.
        clip: the blocks, frames and crop of a window.
        network: the encoder, if the view is trained. It is put into evaluation mode.
        mirror: whether the skeleton and ``temporal`` pooling give a mirrored video the same features.
        device: where the network computes; None: on the CPU.
        batch_size: windows per forward pass.

    Yields:
        For each video float32 (W, D), a row per window of :func:`~cocon.data.windows.eval_windows`. Their
        mean is the video's row of :meth:`~cocon.features.clips.table.Features.vectors`.
    """
    if network is None:
        return (frozen_windows(view, shards, video, clip, mirror) for video in video_ids)
    device = device or torch.device("cpu")
    encode = _feature_function(network, clip, device, half=False)
    mirrored = mirror and clip.is_mirrored
    return apply_to_windows(
        encode, shards, video_ids, clip, device=device, batch_size=batch_size, mirrored=mirrored
    )


def _feature_function(
    network: ViewNetwork, clip: Clip, device: torch.device, half: bool
) -> Callable[[Tensor], Tensor]:
    """Return a function from clips to the concatenated arrays of :class:`Features`, (B, E)."""
    network = network.to(device).eval()

    def encode(x_BNCKHW: Tensor) -> Tensor:
        with autocast(device, "fp16" if half else "off"):
            return clip_features(network.encoder, network.aggregator, x_BNCKHW, clip.pooling)

    return encode


class _Window(NamedTuple):
    """A window of a video, or after collation several."""

    video_id: Any
    frames: Any


class _Windows(Dataset[_Window]):
    """The windows of videos. A batch has those of one video, or of a part of a long one."""

    def __init__(
        self, shards: ShardSet, video_ids: Sequence[str], clip: Clip, corners: bool, whole_height: bool
    ) -> None:
        self.shards = shards
        self.clip = clip
        self.corners = corners
        self.whole_height = whole_height
        counts = {video: len(eval_windows(shards.videos[video].frames, clip)) for video in video_ids}
        crops = 5 if corners else 1
        windows_per_batch = max(1, _WINDOWS_PER_READ // crops)
        self.batches = [
            (video, slice(first, first + windows_per_batch))
            for video, count in counts.items()
            for first in range(0, count, windows_per_batch)
        ]
        most_windows = min(windows_per_batch, max(counts.values(), default=0)) * crops
        self.batch_bytes = most_windows * clip_bytes(clip, shards, is_resized=whole_height)

    def __getitems__(self, batch: tuple[str, slice]) -> list[_Window]:
        video, part = batch
        windows = windows_of(
            self.shards,
            video,
            self.clip,
            self.shards.view,
            corners=self.corners,
            whole_height=self.whole_height,
            part=part,
        )
        return [_Window(video, window) for window in windows]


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
    whole_height: bool = False,
    unmirrored: bool = False,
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
        crops: 1: the middle of each window; 10: the middle and the corners, which are ten if ``mirrored``.
        mirrored: Whether every crop is mirrored as well.
        whole_height: Whether the middle crop is the largest square of the frames, scaled down.
        unmirrored: Whether the output of the window alone is appended to the mean with its mirror image.

    Yields:
        For each video in the given order the outputs of its windows, float32 (W, ...), in the order of time,
        crop by crop. Where windows are mirrored, an output is the mean of both.
    """
    windows = _Windows(shards, video_ids, clip, crops == 10, whole_height)
    loader = Loader(
        windows,
        windows.batches,
        windows.batch_bytes,
        device,
        workers=number_of_workers(workers, device),
        once=True,
    )

    def run_batch(batch: _Window) -> tuple[list[str], PendingCopy]:
        x_u8_BTCHW = batch.frames.to(device, non_blocking=True)  # of a signal; pictures are there already
        with torch.inference_mode():
            outputs = apply(to_network_input(x_u8_BTCHW, shards.view, clip))
            if mirrored and view_named(shards.view).is_picture:
                x_BTCHW = mirror(unit_range(x_u8_BTCHW), shards.view)
                mean = (outputs + apply(normalise(x_BTCHW, shards.view, clip))) / 2
                outputs = torch.cat([mean, outputs], dim=-1) if unmirrored else mean
            return batch.video_id, PendingCopy(outputs.float())

    batches = _with_lookahead(map(run_batch, prefetched(_batched(loader, batch_size))))
    rows = (row for videos, pending in batches for row in zip(videos, pending.tensor().numpy(), strict=True))
    for _, video_rows in groupby(rows, key=itemgetter(0)):
        # One buffer of bytes, because small arrays that outlive their batch would fragment the heap.
        gathered = bytearray()
        for _, output in video_rows:
            gathered += output.tobytes()
        yield np.frombuffer(gathered, np.float32).reshape(-1, *output.shape)


def _with_lookahead(items: Iterable[T]) -> Iterator[T]:
    """Yield each item only after the next one has been produced."""
    for item, _ in pairwise(chain(items, [None])):
        assert item is not None
        yield item


def _batched(videos: Iterable[_Window], batch_size: int) -> Iterator[_Window]:
    """Regroup the windows of consecutive videos into batches."""
    ids: list[str] = []
    parts: list[Tensor] = []
    for video in videos:
        ids += video.video_id
        parts.append(video.frames)
        while len(ids) >= batch_size:
            joined = torch.cat(parts) if len(parts) > 1 else parts[0]
            yield _Window(ids[:batch_size], joined[:batch_size])
            ids = ids[batch_size:]
            parts = [joined[batch_size:]] if ids else []
    if ids:
        yield _Window(ids, torch.cat(parts))
