"""What a loop keeps: checkpoints, which one it resumes from, and the weights of its best epoch."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from pathlib import Path
from time import perf_counter
from typing import Any, Literal

from torch import nn

from cocon.config.schema import Training
from cocon.training.context import RunContext
from cocon.training.state import RunState

#: least seconds between the checkpoints of two epochs: writing one takes as long as an epoch of few videos
_APART = 60.0


class BestEpoch:
    """The epoch with the lowest figure.

    Its weights are written together with the next checkpoint, which holds the figure, so the files on disk
    always match.

    Args:
        state: where it is written.
        of_equal: which epoch wins among those with equal figures.
        keep: whether this process stores the weights.
    """

    def __init__(self, state: RunState, of_equal: Literal["first", "last"], *, keep: bool) -> None:
        self.figure = math.inf
        self._state, self._of_equal, self._keep = state, of_equal, keep
        self._unwritten: dict[str, Any] | None = None

    def note(self, figure: float | None, module: nn.Module, epoch: int) -> None:
        """Copy the module after ``epoch`` epochs if it is the best so far; a figure of None means not
        measured."""
        last = self._of_equal == "last"
        if figure is None or not (figure < self.figure or (last and figure == self.figure)):
            return
        self.figure = figure
        if self._keep:
            weights = {name: x.detach().cpu().clone() for name, x in module.state_dict().items()}
            self._unwritten = {"module": weights, "epoch": epoch}

    def write(self) -> None:
        """Write the weights, if they are newer than those on disk."""
        if self._unwritten is not None:
            self._state.save_best(self._unwritten)
            self._unwritten = None

    def load(self, module: nn.Module) -> int:
        """Load the best weights into the module; returns their epoch."""
        best = self._state.load_best()
        module.load_state_dict(best["module"])
        return int(best["epoch"])


class Checkpoints:
    """Writes the checkpoints of a run, by time and by epochs.

    Args:
        context: of the run.
        settings: ``checkpoint_every`` and ``checkpoint_minutes``.
        best: written along with each checkpoint.
    """

    def __init__(self, context: RunContext, settings: Training, best: BestEpoch) -> None:
        self._context, self._settings, self._best = context, settings, best
        self.start_clock()

    def start_clock(self) -> None:
        """Restart the time to the next checkpoint."""
        self._saved_at = perf_counter()

    def due_within_epoch(self) -> bool:
        """Whether ``checkpoint_minutes`` have passed."""
        minutes = self._settings.checkpoint_minutes
        return bool(minutes) and perf_counter() - self._saved_at > 60 * minutes

    def due_after(self, epoch: int, epochs: int) -> bool:
        """Whether to write a checkpoint after an epoch; always after the last, for later steps of the
        caller."""
        on_time = epoch % self._settings.checkpoint_every == 0
        return epoch == epochs or (on_time and perf_counter() - self._saved_at >= _APART)

    def save(self, content: Callable[[], Mapping[str, Any]], step: int) -> None:
        """Write a checkpoint, in the leading process.

        Args:
            content: builds its content.
            step: optimiser steps since the beginning of the run.
        """
        self.start_clock()
        if self._context.world.leads:
            self._best.write()  # first: a checkpoint refers to this best state
            self._context.state.save(content(), step)

    def to_resume(self, chosen: Path | None) -> Path | None:
        """The checkpoint to resume from; if there is none, unfinished runs with other settings are reported.

        Args:
            chosen: the requested one; None: the newest.

        Raises:
            CheckpointError: in all processes, when there are checkpoints, but none is usable.
        """
        world, state, reporter = self._context.world, self._context.state, self._context.reporter
        if chosen is None:
            world.of_leader(state.adopt)
        path = chosen or world.of_leader(state.newest)
        if path is None and world.leads:
            for folder, changes in state.relatives():
                reporter.say(
                    f"starting at epoch 1; the unfinished run {folder} is another one (theirs -> ours):"
                )
                for change in changes:
                    reporter.say(f"    {change}")
        return path
