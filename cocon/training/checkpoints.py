"""Decides when a training writes a checkpoint, and from which one it resumes. ``state.py`` stores them."""

import contextlib
from collections.abc import Callable, Iterator
from pathlib import Path
from time import perf_counter
from typing import Any

from cocon.config.schema import Training
from cocon.errors import CheckpointError
from cocon.files.checked import reading
from cocon.machine.gpu.errors import sized_by
from cocon.training.devices import World
from cocon.training.log import Reporter
from cocon.training.state import RunState

Checkpoint = dict[str, Any]
#: The checkpoints of two epochs are at least so many seconds apart, since writing one takes as long as an
#: epoch of few videos.
_APART = 60.0


class Checkpoints:
    """The checkpoints of one run. All processes call its methods, and only the leading one writes.

    Args:
        state: where they are kept.
        world: the processes.
        reporter: is told of other unfinished runs.
        settings: how often one is written.
        epochs: the epochs of the run.
    """

    def __init__(
        self, state: RunState, world: World, reporter: Reporter, settings: Training, epochs: int
    ) -> None:
        self._state = state
        self._world = world
        self._reporter = reporter
        self._settings = settings
        self._epochs = epochs
        self.restart_clock()

    def restart_clock(self) -> None:
        """Count the time until the next checkpoint from now."""
        self._saved_at = perf_counter()

    def is_due_within_epoch(self) -> bool:
        """Return whether ``checkpoint_minutes`` have passed since the last checkpoint."""
        minutes = self._settings.checkpoint_minutes
        return bool(minutes) and perf_counter() - self._saved_at > 60 * minutes

    def is_due_after(self, epochs: int) -> bool:
        """Return whether to write one after so many epochs; after the last, there always is one."""
        on_time = epochs % self._settings.checkpoint_every == 0
        return epochs == self._epochs or (on_time and perf_counter() - self._saved_at >= _APART)

    def save(self, state_dict: Callable[[], Checkpoint], step: int) -> None:
        """Write the checkpoint after so many steps of all epochs."""
        self.restart_clock()
        if self._world.leads:
            self._state.save(state_dict(), step)

    def newest(self) -> Path | None:
        """Return the checkpoint to resume from; without one, report unfinished runs with other settings.

        Raises:
            CheckpointError: in all processes, when there are checkpoints, but none is usable.
        """
        self._world.of_leader(lambda: self._state.adopt(self._epochs))
        path = self._world.of_leader(self._state.newest)
        if path is None and self._world.leads:
            for folder, changes in self._state.relatives():
                self._reporter.say(
                    f"starting at epoch 1; the unfinished run {folder} is another one (theirs -> ours):"
                )
                for change in changes or [f"it is past epoch {self._epochs}, or still running"]:
                    self._reporter.say(f"    {change}")
        return path

    @contextlib.contextmanager
    def opened(self, path: Path, *, is_chosen: bool) -> Iterator[Checkpoint]:
        """Provide a checkpoint, which the user may have chosen with ``--resume``.

        Raises:
            CheckpointError: it is damaged, does not fit as the block finds, or is past the last epoch.
        """
        checkpoint = self._state.load(path)
        hint = f"delete {path} to resume from an earlier one"
        if is_chosen:
            hint = "give an earlier checkpoint with --resume"
        with (
            reading(path, "checkpoint of this run", CheckpointError, missing=hint, damaged=hint),
            sized_by(),  # a full GPU is named as such, and is no reason to delete it
        ):
            yield checkpoint
        if (checkpoint["epoch"], checkpoint["step"]) > (self._epochs, 0):
            raise CheckpointError(
                f"{path} is past the {self._epochs} epochs of this run",
                "raise the epochs, or leave --resume out",
            )
