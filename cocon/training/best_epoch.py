"""Keeps the weights of the best epoch, for ``result: best``."""

import math
from collections.abc import Mapping
from typing import Any

from cocon.data.clips import ClipDataset
from cocon.data.training_videos import BestEpochVideos
from cocon.models.network import ViewNetwork
from cocon.training.log import GROUP_KNN, Row
from cocon.training.loop import Callback, Loop
from cocon.training.probe import choice, encoded

#: By default, the probe chooses among so many epochs.
_CHOICES = 20


class BestEpoch(Callback):
    """Keeps the first epoch with the lowest validation loss."""

    def __init__(self) -> None:
        self._lowest = math.inf
        self._unwritten: dict[str, Any] | None = None

    def metric(self, row: Row) -> float | None:
        """Return the value that the best epoch minimises, or None if this epoch has not measured it."""
        return row.get("validation/loss")

    def is_better(self, metric: float) -> bool:
        """Return whether an epoch with this metric replaces the best one so far."""
        return metric < self._lowest

    def on_epoch_end(self, loop: Loop[Any], row: Row) -> None:
        """Copy the weights if they are the best so far. The next checkpoint writes them, so both match."""
        metric = self.metric(row)
        if metric is None or not self.is_better(metric):
            return
        self._lowest = metric
        if loop.world.leads:
            weights = {name: x.detach().cpu().clone() for name, x in loop.module.state_dict().items()}
            self._unwritten = {"module": weights, "epoch": row["epoch"]}

    def on_save_checkpoint(self, loop: Loop[Any], checkpoint: dict[str, Any]) -> None:
        """Write the best weights if they are new, and add their metric to the checkpoint."""
        if self._unwritten:
            loop.state.save_best(self._unwritten)
            self._unwritten = None
        checkpoint["best"] = self._lowest

    def on_load_checkpoint(self, checkpoint: Mapping[str, Any]) -> None:
        """Continue from the best metric of a stopped run."""
        self._lowest = checkpoint["best"]


class BestEpochByProbe(BestEpoch):
    """Keeps the last epoch with the highest k-NN accuracy on labelled training videos.

    Args:
        videos: their labels and groups.
        clips: a clip of each, in the order of the labels.
        networks: the networks that are trained, by view.
        every: epochs between two measurements; None: a twentieth of the training. The last one is measured.
    """

    def __init__(
        self,
        videos: BestEpochVideos,
        clips: ClipDataset,
        networks: Mapping[str, ViewNetwork],
        every: int | None,
    ) -> None:
        super().__init__()
        self._videos = videos
        self._clips = clips
        self._networks = networks
        self._every = every

    def measure_epoch(self, loop: Loop[Any]) -> Row:
        """Return the accuracies if they are due; only the leading process measures them."""
        epoch = loop.epoch + 1
        every = self._every or math.ceil(loop.epochs / _CHOICES)
        is_due = epoch % every == 0 or epoch == loop.epochs
        if not is_due or not loop.world.leads:
            return {}
        features = encoded(self._networks, self._clips, loop.batch_size, loop.switches.amp)
        return choice(self._videos, features)

    def metric(self, row: Row) -> float | None:
        """Return the error rate, or None if this epoch has not measured it."""
        accuracy = row.get(f"{GROUP_KNN}/mean")
        return None if accuracy is None else 1 - accuracy

    def is_better(self, metric: float) -> bool:
        """Let the later epoch win a tie, which is common since an accuracy takes few values."""
        return metric <= self._lowest


def load_best(loop: Loop[Any]) -> int:
    """Load the weights that a :class:`BestEpoch` has kept into the loop's module, and return their epoch."""
    best = loop.state.load_best()
    loop.module.load_state_dict(best["module"])
    return int(best["epoch"])
