"""The shards of a project as an ordinary PyTorch data set, for a training loop of your own."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import torch
from torch.utils.data import Dataset

from cocon.config.schema import Augmentation, Clip
from cocon.data.augmentation import Augmenter, to_network_input
from cocon.data.clips import ClipDataset
from cocon.data.signal_clips import open_view
from cocon.datasets.manifest import read_manifest, videos_of
from cocon.errors import ConfigError, DatasetError, ShardError
from cocon.registry.views import SIGNAL, view_named


class ShardDataset(Dataset[dict[str, Any]]):
    """A clip of each video that has all of some views; every view shows the same moments.

    An item has the id ``video``, the index ``label`` into :attr:`classes` (-1 without one), and by view the
    normalised ``inputs``, float32 (N, C, K, H, W): N blocks of K frames.

    In ``clip``, ``blocks`` must exceed ``predicted_blocks``, which is 3 by default and at least 1. Each view
    is cropped and flipped by itself, so to stack views, give ``Augmentation(shared_crop=True, rgb_flip=0)``.

    Args:
        results: the folder ``results/<name>`` of a data set with its shards and its ``manifest.csv``.
        views: stored views, such as ``rgb`` and ``flow``, or ``imu.signal`` for a sensor of clips.
        role: which videos of the split: ``train``, ``validation`` or ``test``.
        split: the name of the split.
        clip: frames and crops; by default the paper's sizes, of the whole picture.
        augmentation: draws another clip, crop, flip and colours at every access, from torch's generator.
            None takes the middle of the video as it is.

    Attributes:
        classes: the sorted labels of all videos, whatever their role.

    Raises:
        CoConError: the table or a shard is missing, or no video has this role and these views.
    """

    def __init__(
        self,
        results: str | os.PathLike[str],
        views: Sequence[str] = ("rgb",),
        *,
        role: str = "train",
        split: str | int = "1",
        clip: Clip | None = None,
        augmentation: Augmentation | None = None,
    ) -> None:
        if not views or not all(view_named(view).is_picture or view.endswith(SIGNAL) for view in views):
            raise ConfigError(
                f"{views!r} is not a list of views that are stored as clips, such as ['rgb', 'flow']"
            )
        listed = read_manifest(Path(results, "manifest.csv"))
        if not Path(results, "shards").is_dir():
            raise _without_shards(Path(results))
        shards = {view: open_view(Path(results, "shards"), view) for view in views}
        self.classes = sorted({video.label for video in listed if video.label})
        self._videos = [
            video
            for video in videos_of(listed, str(split), role)
            if all(shard_set.has(video.id) for shard_set in shards.values())
        ]
        if not self._videos:
            raise DatasetError(
                f"split {split} of {results} has no {role} video with {', '.join(views)}",
                "the roles are train, validation and test",
            )
        ids = [video.id for video in self._videos]
        self._clips = ClipDataset(shards, ids, clip or Clip(framing="whole"), augmentation)

    def __len__(self) -> int:
        return len(self._videos)

    def __getitem__(self, index: int) -> dict[str, Any]:
        video = self._videos[index]
        clip = self._clips.clip
        augmentation = self._clips.augmentation
        epoch = int(torch.randint(2**31, ())) if augmentation else 0  # a clip is a function of its epoch
        stored = {view: x[None] for view, x in self._clips[epoch, index % len(self)].views.items()}
        if augmentation:
            inputs = Augmenter(augmentation, clip).batch(stored, torch.device("cpu"), torch.default_generator)
        else:
            inputs = {view: to_network_input(x, view, clip) for view, x in stored.items()}
        return {
            "video": video.id,
            "label": self.classes.index(video.label) if video.label else -1,
            "inputs": {view: x_1NCKHW[0].contiguous() for view, x_1NCKHW in inputs.items()},
        }


def _without_shards(results: Path) -> ShardError:
    """Return the error for a data set that has a table of videos, and perhaps reads another one's shards."""
    others = sorted(str(shards.parent) for shards in results.parent.glob("*/shards"))
    hint = "run the extraction first"
    if others:
        hint += f"; if it has `based_on` or `shards_of`, give the folder that has them: {', '.join(others)}"
    return ShardError(f"{results} has no shards", hint)
