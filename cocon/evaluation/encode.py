"""Runs a network on whole videos, in half-overlapping windows; the features of a frozen encoder."""

import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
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
from cocon.data.clips import eval_windows, read_windows
from cocon.data.loader import Loader, clip_bytes, number_of_workers
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import DatasetError
from cocon.evaluation.features import ARRAYS, Features
from cocon.files.checked import check_finite
from cocon.machine.host_to_device import PendingCopy
from cocon.models.network import ViewNetwork
from cocon.shards import ShardSet
from cocon.text.terminal import printable
from cocon.training.devices import autocast

log = logging.getLogger(__name__)

Window = tuple[str, np.ndarray]
T = TypeVar("T")
#: windows of a video, with their crops, that are read together, at most: memory does not grow with its length
_TOGETHER = 64


def labelled_ids(videos: Sequence[Video]) -> list[str]:
    """The videos that any split trains or tests a classifier with."""
    return [v.id for v in videos if v.label and not {TRAIN, TEST}.isdisjoint(v.splits.values())]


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

    Raises:
        DatasetError: No video is left, or features are not finite numbers.
    """
    ids = usable_videos(shards, video_ids)
    if not ids:
        raise DatasetError(
            f"none of the {len(video_ids)} labelled videos has usable frames of the view '{shards.view}'",
            "give videos labels and splits, and check their status with `cocon shards show --status`",
        )
    network, half = network.to(device).eval(), half and device.type == "cuda"

    def encoded(x_BNCKHW: Tensor) -> Tensor:
        """The features in the order of ``ARRAYS``, (B, 3, D)."""
        with autocast(device, "fp16" if half else "off"):
            z_BNDSS = network.encode(x_BNCKHW)
            context_BDSS = network.context(z_BNDSS)
        mean_BD, max_BD = z_BNDSS.float().mean((1, 3, 4)), z_BNDSS.amax((1, 3, 4)).float()
        return torch.stack([mean_BD, max_BD, context_BDSS.float().mean((2, 3))], 1)

    means_3ND = np.empty((len(ARRAYS), len(ids), network.settings.features), np.float32)
    windows_N = np.empty(len(ids), int)
    outputs = apply_to_windows(
        encoded, shards, ids, clip, device=device, batch_size=batch_size, workers=workers
    )
    for row, y_W3D in enumerate(outputs):
        means_3ND[:, row], windows_N[row] = y_W3D.mean(0, np.float64), len(y_W3D)
    arrays = dict(zip(ARRAYS, means_3ND, strict=True))
    for name, values_ND in arrays.items():
        what = f"the {pretraining} features ({name}) of the view {shards.view}"
        hint = "look at these videos, or at the loss of the pretraining"
        if half:
            hint = f"half precision may be too small a range: use --amp off (jobs.features.amp); else {hint}"
        check_finite(what, ids, values_ND, hint)
    settings = {"clip": clip.model_dump(mode="json"), "network": network.settings.model_dump(mode="json")}
    return Features(
        ids, **arrays, windows=windows_N, view=shards.view, pretraining=pretraining, settings=settings
    )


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

    Yields:
        For each video in the given order the outputs of its windows, float32 (W, ...), in the order of time,
        crop by crop. With 10 crops an output is the mean of the window unchanged and mirrored.
    """
    windows = _Windows(shards, video_ids, clip, crops == 10)
    item_bytes = windows.most * clip_bytes(clip, [shards.view])
    loader = Loader(windows, workers=number_of_workers(workers, device, item_bytes, at_most=True))

    def computed(batch: list[Window]) -> tuple[list[str], PendingCopy]:
        x_u8_BTCHW = _uploaded([window for _, window in batch], device)
        with torch.inference_mode():
            outputs = apply(to_network_input(x_u8_BTCHW, shards.view, clip))
            if crops == 10:
                x_BTCHW = mirror(unit_range(x_u8_BTCHW), shards.view)
                outputs = (outputs + apply(normalise(x_BTCHW, shards.view, clip))) / 2
            return [video for video, _ in batch], PendingCopy(outputs.float())

    batches = _one_late(map(computed, _batched(loader, batch_size)))
    rows = (row for videos, late in batches for row in zip(videos, late.tensor().numpy(), strict=True))
    for _, of_video in groupby(rows, key=itemgetter(0)):
        yield np.stack([output for _, output in of_video])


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
