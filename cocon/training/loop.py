"""The training loop that pretraining and fine-tuning share.

:meth:`Loop.fit` runs the epochs. A subclass defines the loss of a batch (:meth:`Loop.training_step`) and its
validation (:meth:`Loop.evaluate`). Whatever else happens after a step or an epoch is a :class:`Callback`.
"""

import contextlib
import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from signal import Signals
from time import perf_counter
from typing import Any, NoReturn

from torch import nn
from torch.utils.data import Dataset

from cocon.config.schema import Training
from cocon.data.clips import Key
from cocon.data.loader import EpochBatches, Loader, steps_per_epoch, workers_watched
from cocon.data.order import RecordingRuns
from cocon.errors import CheckpointError
from cocon.files.checked import reading
from cocon.machine.debugging import attach_to_terminal
from cocon.machine.gpu_errors import is_out_of_memory, sized_by
from cocon.machine.threads import prefetched
from cocon.training.devices import World
from cocon.training.interrupt import Decision, TrainingInterruptedError, Votes, stop_requests
from cocon.training.log import Reporter, Row, timing_row
from cocon.training.loggers import Loggers
from cocon.training.meter import EpochMeter
from cocon.training.schedule import Schedule
from cocon.training.state import RunState
from cocon.training.step import BatchT, Optimisation, in_groups
from cocon.training.step_values import TrainingDivergedError
from cocon.training.switches import Switches

_STARVED = 0.3  # share of an epoch spent waiting for data that is worth a warning
#: least seconds between the checkpoints of two epochs: writing one takes as long as an epoch of few videos
_APART = 60.0


@dataclass(frozen=True)
class RunContext:
    """The context of one training run. Each command creates it once; the loop uses it.

    Attributes:
        world: device and processes.
        seed: seeds order, augmentation and dropout.
        state: where checkpoints are kept.
        reporter: where progress is printed.
        loggers: where the curves go.
    """

    world: World
    seed: int
    state: RunState
    reporter: Reporter
    loggers: Loggers


class Callback:
    """Hooks into a :class:`Loop`. Each hook does nothing by default, and all but one run in every process."""

    def measure_start(self, loop: "Loop[Any]") -> Row:
        """Return measurements before the first step; if there are any, they become a row of epoch 0."""
        return {}

    def on_step_end(self, loop: "Loop[Any]") -> None:
        """React to a step of the optimiser, before the loop counts it and before anything is saved."""

    def measure_epoch(self, loop: "Loop[Any]") -> Row:
        """Return measurements for the row of an epoch, after its validation and before the loop counts it."""
        return {}

    def on_epoch_end(self, loop: "Loop[Any]", row: Row) -> None:
        """React to the finished row of an epoch, which is the last of ``loop.rows``."""

    def on_save_checkpoint(self, loop: "Loop[Any]", checkpoint: dict[str, Any]) -> None:
        """Add a state to a checkpoint before it is written. Only the leading process calls this hook."""

    def on_load_checkpoint(self, checkpoint: Mapping[str, Any]) -> None:
        """Take back the state that :meth:`on_save_checkpoint` has added."""


@dataclass(frozen=True)
class _SplitBatches:
    """Cuts the clips of each loss into batches, so that a worker never holds more than ``batch_size``."""

    order: EpochBatches
    batch_size: int

    def __iter__(self) -> Iterator[list[Key]]:
        for keys in self.order:
            yield from in_groups(keys, self.batch_size)


class Loop(Optimisation[BatchT]):
    """The training loop: epochs and steps, with checkpoints, signals, schedule, logs and divergence checks.

    Everything random is a function of (seed, epoch, batch, process). So a resumed run is bit-identical (on a
    CPU) to one that was never interrupted.

    Args:
        context: the device, seed, checkpoints and logs of the run.
        module: what is trained, in place; on the device of the context.
        clips: the training clips; keys are (epoch, number).
        settings: how the loop runs.
        section: name of these settings, for hints.
        schedule: the learning rate, and the number of epochs.
        batch_size: clips per batch and process.
        accumulate: losses whose gradients are averaged in a step.
        batches_per_loss: batches of this process that enter one loss.
        workers: processes that load batches; 0: this one.
        per_video: clips of a video in a batch.
        runs: keeps videos of the same recording together; None: their order is entirely random.
        stage: the stage of a pretraining, for hints; empty for fine-tuning.
        callbacks: their hooks are called in this order.
    """

    def __init__(
        self,
        context: RunContext,
        module: nn.Module,
        clips: Dataset[BatchT],
        *,
        settings: Training,
        section: str,
        schedule: Schedule,
        batch_size: int,
        accumulate: int,
        batches_per_loss: int = 1,
        workers: int,
        per_video: int = 1,
        runs: RecordingRuns | None = None,
        stage: str = "",
        callbacks: Sequence[Callback] = (),
    ) -> None:
        world = context.world
        videos = len(clips)  # type: ignore[arg-type]
        clips_per_loss = batch_size * batches_per_loss
        steps = steps_per_epoch(videos, clips_per_loss, accumulate=accumulate, size=world.size)
        super().__init__(
            module,
            world,
            context.seed,
            settings=settings,
            section=section,
            schedule=schedule,
            steps=steps,
            accumulate=accumulate,
            batches_per_loss=batches_per_loss,
        )
        self._job = f"jobs.pretrain_{stage}" if stage else "jobs.finetune"
        self._batch_key = ".".join(filter(None, [section, stage, "batch_size"]))
        self.epochs = schedule.epochs
        self.batch_size = batch_size
        self.state = context.state
        self.reporter = context.reporter
        self.loggers = context.loggers
        self.callbacks = callbacks
        self.order = EpochBatches(
            videos,
            clips_per_loss,
            seed=self.seed,
            rank=world.rank,
            size=world.size,
            per_video=per_video,
            runs=runs,
        )
        self.workers = min(workers, steps * accumulate * batches_per_loss)
        batches = _SplitBatches(self.order, batch_size)
        self.loader = Loader(clips, batches, workers=self.workers, pin=self.switches.pinned)

        self.meter = EpochMeter(self.reporter, self.loggers)
        self.rows: list[Row] = []
        self._starved = False
        self._saved_at = perf_counter()

    @property
    def global_step(self) -> int:
        """The number of finished steps of all epochs."""
        return self.epoch * self.steps + self.step

    @property
    def learning_rate(self) -> float:
        """That of the last step."""
        return float(self.optimiser.param_groups[0]["lr"])

    def evaluate(self) -> Row:
        """Return the validation after an epoch; the plateau schedule uses ``validation/loss``."""
        return {}

    def after_step(self) -> None:
        """Call the callbacks, and then share the buffers that they may have changed."""
        for callback in self.callbacks:
            callback.on_step_end(self)
        super().after_step()

    def threads(self) -> contextlib.AbstractContextManager[None]:
        """Return the context that divides a CPU's threads during :meth:`fit`; by default, torch does."""
        return contextlib.nullcontext()

    # ---------------------------------------------------------------------------------- the loop

    def fit(self, resume: Path | None = None) -> list[Row]:
        """Train until all epochs are done; the caller removes the checkpoints.

        Args:
            resume: a checkpoint to resume from; None: the newest of this run, if there is one.

        Returns:
            One row per epoch: means over its steps, learning rate, times, validation, and the measurements of
            callbacks. A row of epoch 0 comes first if one of these measures the start.

        Raises:
            TrainingInterruptedError: after a signal, with the state saved.
            TrainingDivergedError: when loss or gradient are not finite; in all processes.
            CheckpointError: when there are checkpoints, but none is usable.
            WorkerError: when a data worker ran out of memory or died.
            CoConError: when the GPU is out of memory.
        """
        attach_to_terminal()
        if self.switches != Switches():
            self.reporter.say(f"computing with {self.switches}")
        if self.workers:
            self.reporter.say(f"{self.workers} processes load data")
        self._restore(resume)
        with (
            self.loggers.opened(self.global_step),
            workers_watched(),
            stop_requests() as received_signals,
            self.threads(),
            sized_by(f"{self._batch_key} of the recipe, which is {self.batch_size}"),
            self._saved_if_out_of_memory(),
        ):
            self._saved_at = perf_counter()
            # Epoch 0 measures the weights at the start, which a resumed run does not have.
            if self.global_step == 0:
                self._measure_start()
            while self.epoch < self.epochs:
                self._train_epoch(received_signals)
                self._end_epoch()
                if self._due_after_epoch():
                    self._save()
        return self.rows

    def _train_epoch(self, received_signals: Sequence[Signals]) -> None:
        """Take the remaining steps of an epoch. A handler adds to the signals at any time."""
        self.model.train()
        votes = Votes(self.world)
        for batches in self._remaining_steps():
            values = self.optimiser_step(batches)
            self.step += 1
            self.meter.add(values, self.global_step, self.learning_rate)
            wish = Decision(stops=bool(received_signals), saves=self._due_within_epoch())
            self._carry_out(votes.cast(wish), received_signals)
        self.meter.flush()
        self._carry_out(votes.count(), received_signals)

    def _remaining_steps(self) -> Iterator[list[BatchT]]:
        """Yield the batches of each step that this epoch has yet to take, and show the progress."""
        self.order.epoch = self.epoch
        self.order.first = self.step * self.accumulate
        batches = iter(self.loader) if self.workers else prefetched(iter(self.loader))
        steps = self.meter.timed(in_groups(batches, self.accumulate * self.batches_per_loss))
        yield from self.reporter.steps(steps, self.epoch, self.epochs, self.step, self.steps)

    def _carry_out(self, decision: Decision, received_signals: Sequence[Signals]) -> None:
        if decision.stops:
            self._interrupt(received_signals)
        if decision.saves:
            self._save()

    # ------------------------------------------------------------------------ around the loop

    def _report_epoch(self, row: Row) -> None:
        self.rows.append(row)
        self.loggers.epoch(self.rows)
        self.reporter.epoch(row, self.epochs)

    def _measure_start(self) -> None:
        measured: Row = {}
        for callback in self.callbacks:
            measured |= callback.measure_start(self)
        if measured:
            self._report_epoch({"epoch": 0, "step": 0, **measured})

    def _end_epoch(self) -> None:
        """Measure and report the epoch whose steps are done, and go on to the next."""
        row: Row = {"epoch": self.epoch + 1, "step": (self.epoch + 1) * self.steps}
        row |= {name: total / self.step for name, total in self.meter.sums.items()}
        row["learning_rate"] = self.learning_rate
        clips = self.order.steps * self.order.batch_size * self.world.size
        row |= timing_row(self.meter.seconds, clips, self.world.device)
        row |= self.evaluate()
        if "validation/loss" in row:
            self._require_finite_validation(row)
            self.schedule.observe(row["validation/loss"])
        for callback in self.callbacks:
            row |= callback.measure_epoch(self)
        self._report_epoch(row)
        for callback in self.callbacks:
            callback.on_epoch_end(self, row)
        self._warn_once_if_starved(row["data_share"])
        self.epoch += 1
        self.step = 0
        self.meter.reset()

    def _require_finite_validation(self, row: Row) -> None:
        if not math.isfinite(row["validation/loss"]):
            raise TrainingDivergedError(
                f"the validation loss is not finite after epoch {row['epoch']}, although the training "
                f"loss is {row['loss']:.4g}",
                f"lower the learning_rate of {self.section}, turn amp off, or look at the videos held out",
            )

    def _warn_once_if_starved(self, data_share: float) -> None:
        if data_share > _STARVED and not self._starved:
            self._starved = True
            self.reporter.warn(
                f"{data_share:.0%} of the epoch was spent waiting for data; more "
                f"{self._job}.workers or cache_megabytes help, if there are cores and memory for them"
            )

    def _interrupt(self, received_signals: Sequence[Signals]) -> NoReturn:
        self._save()
        self.world.wait()
        name = received_signals[0].name if received_signals else "a signal to another process"
        raise TrainingInterruptedError(
            f"stopped by {name} in epoch {self.epoch + 1} after step {self.step} of {self.steps}; "
            "the state is saved",
            "run the same command again: it resumes from here",
        )

    # --------------------------------------------------------------------------------- the state

    def _due_within_epoch(self) -> bool:
        """Return whether ``checkpoint_minutes`` have passed since the last checkpoint."""
        minutes = self.settings.checkpoint_minutes
        return bool(minutes) and perf_counter() - self._saved_at > 60 * minutes

    def _due_after_epoch(self) -> bool:
        """Return whether to write a checkpoint now; after the last epoch, there always is one."""
        on_time = self.epoch % self.settings.checkpoint_every == 0
        return self.epoch == self.epochs or (on_time and perf_counter() - self._saved_at >= _APART)

    @contextlib.contextmanager
    def _saved_if_out_of_memory(self) -> Iterator[None]:
        """Save the finished steps if the GPU runs out of memory, unless other processes would wait."""
        try:
            yield
        except RuntimeError as error:
            if is_out_of_memory(error) and self.world.size == 1 and self.global_step and not self.updating:
                self._save()
            raise

    def _save(self) -> None:
        """Write a checkpoint, in the leading process."""
        self.meter.flush()  # so that only finite values are written
        self._saved_at = perf_counter()
        if self.world.leads:
            checkpoint = self._content()
            for callback in self.callbacks:
                callback.on_save_checkpoint(self, checkpoint)
            self.state.save(checkpoint, self.global_step)

    def _content(self) -> dict[str, Any]:
        return {
            "module": self.module.state_dict(),
            "optimiser": self.optimiser.state_dict(),
            "switches": asdict(self.switches),
            "scaler": self.scaler.state_dict(),
            "schedule": self.schedule.state_dict(),
            "epoch": self.epoch,
            "step": self.step,
            "sums": dict(self.meter.sums),
            "seconds": self.meter.seconds,
            "rows": self.rows,
        }

    def _newest(self) -> Path | None:
        """Return the checkpoint to resume from; without one, report unfinished runs with other settings.

        Raises:
            CheckpointError: in all processes, when there are checkpoints, but none is usable.
        """
        self.world.of_leader(lambda: self.state.adopt(self.epochs))
        path = self.world.of_leader(self.state.newest)
        if path is None and self.world.leads:
            for folder, changes in self.state.relatives():
                self.reporter.say(
                    f"starting at epoch 1; the unfinished run {folder} is another one (theirs -> ours):"
                )
                for change in changes or [f"it is past epoch {self.epochs}, or still running"]:
                    self.reporter.say(f"    {change}")
        return path

    def _restore(self, resume: Path | None) -> None:
        path = resume or self._newest()
        if path is None:
            return
        stored = self.state.load(path)
        hint = f"delete {path} to resume from an earlier one"
        if resume:
            hint = "give an earlier checkpoint with --resume"
        with (
            reading(path, "checkpoint of this run", CheckpointError, missing=hint, damaged=hint),
            sized_by(),  # a full GPU is no reason to delete it
        ):
            self.module.load_state_dict(stored["module"])
            self.load_optimiser(stored["optimiser"])
            self.scaler.load_state_dict(stored["scaler"])
            self.schedule.load_state_dict(stored["schedule"])
            self.epoch = stored["epoch"]
            self.step = stored["step"]
            self.meter.sums.update(stored["sums"])
            self.meter.seconds.update(stored["seconds"])
            self.rows = stored["rows"]
            for callback in self.callbacks:
                callback.on_load_checkpoint(stored)
            theirs = Switches(**stored.get("switches", asdict(self.switches)))
        if (self.epoch, self.step) > (self.epochs, 0):
            raise CheckpointError(
                f"{path} is past the {self.epochs} epochs of this run",
                "raise the epochs, or leave --resume out",
            )
        self.reporter.say(f"resuming after epoch {self.epoch}, step {self.step}, from {path}")
        if theirs != self.switches:
            self.reporter.warn(
                f"the checkpoint was made with {theirs}, and the training continues with {self.switches}: "
                "the result differs slightly from that of an uninterrupted run"
            )
