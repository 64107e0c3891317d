"""Probes the encoders while they are pretrained, and logs the result beside that of untrained ones."""

from collections.abc import Mapping
from time import perf_counter
from typing import Any

from cocon.data.clips import ClipDataset
from cocon.models.network import ViewNetwork
from cocon.training.log import PROBE_SECONDS, UNTRAINED, Row
from cocon.training.loop import Callback, Loop
from cocon.training.probe import curves, encoded
from cocon.training.probe_plan import ProbePlan


class OnlineProbe(Callback):
    """Adds the :func:`~cocon.training.probe.curves` to the log; only the leading process measures them.

    Args:
        plan: what is measured, and when.
        clips: a clip of each of the plan's videos, in their order.
        networks: the networks that are trained, by view.
    """

    def __init__(self, plan: ProbePlan, clips: ClipDataset, networks: Mapping[str, ViewNetwork]) -> None:
        self._plan = plan
        self._clips = clips
        self._networks = networks

    def measure_start(self, loop: Loop[Any]) -> Row:
        """Return the measurements before the first step, which only a probe on request makes."""
        return self._measure(loop) if self._plan.every else {}

    def measure_epoch(self, loop: Loop[Any]) -> Row:
        """Return the measurements after an epoch, if they are due."""
        epoch_seconds = sum(loop.meter.seconds.values())
        is_due = self._plan.is_due(loop.rows, loop.epoch + 1, loop.epochs, epoch_seconds)
        return self._measure(loop) if is_due else {}

    def _measure(self, loop: Loop[Any]) -> Row:
        if not loop.world.leads:
            return {}
        began = perf_counter()
        row = self._curves(loop, self._networks) | self._untrained_accuracies(loop)
        return row | {PROBE_SECONDS: perf_counter() - began}

    def _untrained_accuracies(self, loop: Loop[Any]) -> Row:
        """Return the linear probe of the untrained networks. It is measured once, and then repeated."""
        keys = {view: f"{UNTRAINED}/{view}" for view in self._networks}
        if earlier := next((row for row in loop.rows if PROBE_SECONDS in row), None):
            return {key: earlier[key] for key in keys.values()}
        untrained = {view: self._plan.untrained(view, loop.seed).to(loop.world.device) for view in keys}
        measured = self._curves(loop, untrained)
        return {key: measured[f"linear/{view}"] for view, key in keys.items()}

    def _curves(self, loop: Loop[Any], networks: Mapping[str, ViewNetwork]) -> Row:
        features = encoded(networks, self._clips, loop.batch_size, loop.switches.amp)
        return curves(self._plan.videos, features)
