"""Decides on which videos, and after which epochs, a pretraining is probed.

With ``probe_every: auto``, the probe takes :data:`TIME_SHARE` of the training's time. Its cost beside an
epoch differs widely between a CPU and a GPU, so the measured times decide how often it runs. The first and
the last epoch are measured at any cost.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from cocon.config.keys_read import Learning
from cocon.config.schema import Clip, Network, Stage
from cocon.data.training_videos import Selection
from cocon.datasets.manifest import Video
from cocon.models.network import ViewNetwork
from cocon.training.initialise import initial_network
from cocon.training.log import PROBE_SECONDS, Row
from cocon.training.probe import ProbeVideos, probe_videos

TIME_SHARE = 0.03
_USUAL_VIDEOS = 400
# The automatic probe sees the middle of many videos, which is less noisy than whole clips of a few.
_AUTOMATIC_BLOCKS = 2
_MOST_AUTOMATIC_VIDEOS = 2000
_FEWEST_AUTOMATIC_VIDEOS = 100
_FEWEST_AUTOMATIC_EPOCHS = 8  # a shorter training has no time for a measurement after the first


@dataclass(frozen=True)
class ProbePlan:
    """What the probe of one training measures.

    Attributes:
        videos: the labelled training videos.
        clip: what it sees of each.
        every: epochs between two measurements, of which the first comes before the training. None: as many as
            the time allows, from the end of the first epoch on.
        network: the settings of the networks, whose untrained state is the baseline.
    """

    videos: ProbeVideos
    clip: Clip
    every: int | None
    network: Network

    def is_due(self, rows: Sequence[Row], epoch: int, epochs: int, epoch_seconds: float) -> bool:
        """Return whether to measure after an epoch.

        Args:
            rows: the log of the earlier epochs.
            epoch: the number of this epoch, from 1 on.
            epochs: the length of the training.
            epoch_seconds: how long the steps of this epoch took.
        """
        if epoch == epochs:  # the run's last word on a stage must be about its end
            return True
        if self.every:
            return epoch % self.every == 0
        measured = [row for row in rows if PROBE_SECONDS in row]
        if not measured:
            return True
        # The first epochs are slower, so the fastest one estimates the rest.
        earlier_seconds = [row["data_seconds"] + row["compute_seconds"] for row in rows if row["epoch"]]
        training_seconds = min([epoch_seconds, *earlier_seconds]) * epochs
        probe_seconds = sum(row[PROBE_SECONDS] for row in measured)
        measurement_seconds = probe_seconds / (len(measured) + 1)  # one was of the untrained networks
        seconds_left = TIME_SHARE * training_seconds - probe_seconds
        measurements_left: int = math.floor(seconds_left / max(measurement_seconds, 1e-9))
        if measurements_left < 1:
            return False
        last_epoch: int = measured[-1]["epoch"]
        return epoch - last_epoch >= (epochs - last_epoch) / measurements_left

    def untrained(self, view: str, seed: int) -> ViewNetwork:
        """Return the network of a view with its random initial weights."""
        return initial_network(view, self.network.model_copy(update={"weights": "random"}), seed)


def plan_probe(
    learning: Learning, stage: Stage, epochs: int, videos: Sequence[Video], selection: Selection, seed: int
) -> ProbePlan | None:
    """Return the plan of a training's probe; None if it is off, or there are too few labelled videos.

    ``auto`` probes the long trainings whose length is given in epochs, as in the paper's recipes.
    """
    settings = learning.pretraining
    clip = learning.clip
    if settings.probe_every == 0:
        return None
    if settings.probe_every != "auto":
        chosen = probe_videos(videos, selection, settings.probe_videos or _USUAL_VIDEOS, seed)
        return ProbePlan(chosen, clip, settings.probe_every, learning.network) if chosen else None
    if stage.epochs is None or epochs < _FEWEST_AUTOMATIC_EPOCHS:
        return None
    count = settings.probe_videos or min(len(selection.train) // 2, _MOST_AUTOMATIC_VIDEOS)
    chosen = probe_videos(videos, selection, count, seed)
    if chosen is None or len(chosen.labels) < _FEWEST_AUTOMATIC_VIDEOS:
        return None
    short_clip = clip.model_copy(update={"blocks": min(clip.blocks, _AUTOMATIC_BLOCKS)})
    return ProbePlan(chosen, short_clip, every=None, network=learning.network)
