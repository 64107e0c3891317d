"""The training loop that pretraining and fine-tuning share.

:meth:`Loop.fit` runs the epochs. A subclass defines a step (:meth:`Loop.training_step`) and the validation
(:meth:`Loop.evaluate`). Whatever else happens after a step or an epoch is a :class:`Callback`.
"""

import contextlib
import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from signal import Signals
from typing import Any

from torch import nn
from torch.utils.data import Dataset

from cocon.config.schema import Training
from cocon.data.loader import CutClips, Loader, number_of_workers, workers_watched
from cocon.data.order import EpochBatches, Key, RecordingRuns
from cocon.data.training_videos import steps_per_epoch
from cocon.machine.debugging import attach_to_terminal
from cocon.machine.gpu.errors import is_out_of_memory, sized_by
from cocon.machine.threads import prefetched
from cocon.training.checkpoints import Checkpoint, Checkpoints
from cocon.training.devices import World
from cocon.training.interrupt import Decision, TrainingInterruptedError, Votes, stop_requests
from cocon.training.log import Reporter, Row, timing_row
from cocon.training.loggers import Loggers
from cocon.training.meter import EpochMeter
from cocon.training.provenance import IN_BF16
from cocon.training.schedule import Schedule
from cocon.training.state import RunState
from cocon.training.step import BatchT, Optimisation, in_groups
from cocon.training.step_values import TrainingDivergedError
from cocon.training.switches import Switches

_STARVED = 0.3  # share of an epoch spent waiting for data that is worth a warning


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

    Everything random is a function of the seed, the epoch and the batch. So a resumed run is bit-identical
    (on a CPU) to one that was never interrupted.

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
        caches_gradients: whether the encoders get their gradient apart from the loss's backward pass.
        per_video: clips of a video in a batch.
        runs: keeps videos of the same recording together; None: their order is entirely random.
        stage_name: the stage of a pretraining, for hints; empty for fine-tuning.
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
        caches_gradients: bool = False,
        per_video: int = 1,
        runs: RecordingRuns | None = None,
        stage_name: str = "",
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
            caches_gradients=caches_gradients,
        )
        self._job = f"jobs.pretrain_{stage_name}" if stage_name else "jobs.finetune"
        self._batch_key = ".".join(filter(None, [section, stage_name, "batch_size"]))
        self.epochs = schedule.epochs
        self.batch_size = batch_size
        self.state = context.state
        self.reporter = context.reporter
        self.loggers = context.loggers
        self.callbacks = callbacks
        self.order = EpochBatches(  # it counts the clips of one loss as a batch
            videos,
            clips_per_loss,
            seed=self.seed,
            rank=world.rank,
            size=world.size,
            per_video=per_video,
            runs=runs,
        )
        batch_bytes = batch_size * clips.item_bytes if isinstance(clips, CutClips) else 0
        workers = number_of_workers(settings.workers, world.device)
        self.workers = min(workers, steps * accumulate * batches_per_loss)
        batches = _SplitBatches(self.order, batch_size)
        self.loader = Loader(clips, batches, batch_bytes, world.device, workers=self.workers)

        self.meter = EpochMeter(self.reporter, self.loggers)
        self.rows: list[Row] = []
        self._starved = False
        self._checkpoints = Checkpoints(self.state, world, self.reporter, settings, self.epochs)
        self._votes = Votes(world)
        self._signals: Sequence[Signals] = ()  # those that have asked to stop

    @property
    def global_step(self) -> int:
        """The number of finished steps of all epochs."""
        return self.epoch * self.steps + self.step

    @property
    def learning_rate(self) -> float:
        """The learning rate of the last step."""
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
            self.reporter.say(f"workers that load data: {self.workers}")
        self._restore(resume)
        with self._running():
            # Epoch 0 measures the weights at the start, which a resumed run does not have.
            if self.global_step == 0:
                self._measure_start()
            while self.epoch < self.epochs:
                self._train_epoch()
                self._end_epoch()
                if self._checkpoints.is_due_after(self.epoch):
                    self._save()
        return self.rows

    def _train_epoch(self) -> None:
        self.model.train()
        for batches in self._remaining_steps():
            values = self.training_step(batches)
            self.step += 1
            self.meter.add(values, self.global_step, self.learning_rate)
            self._stop_or_save_if_due()
        self.meter.flush()
        self._carry_out(self._votes.count())  # the votes after the last step

    def _remaining_steps(self) -> Iterator[list[BatchT]]:
        """Yield the batches of each step that this epoch has yet to take, and show the progress."""
        # The loader draws its keys from this order.
        self.order.epoch = self.epoch
        self.order.first = self.step * self.accumulate
        batches = iter(self.loader) if self.workers else prefetched(iter(self.loader))
        steps = self.meter.timed(in_groups(batches, self.accumulate * self.batches_per_loss))
        yield from self.reporter.steps(steps, self.epoch, self.epochs, self.step, self.steps)

    # ------------------------------------------------------------------------ around the loop

    @contextlib.contextmanager
    def _running(self) -> Iterator[None]:
        """Open the logs, note signals, divide the threads, and explain a dead worker or a full GPU."""
        with (
            self.loggers.opened(self.global_step),
            workers_watched(),
            stop_requests() as self._signals,
            self.threads(),
            sized_by(f"{self._batch_key} of the recipe, which is {self.batch_size}"),
            self._saved_if_out_of_memory(),
        ):
            self._checkpoints.restart_clock()
            yield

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
        if self.switches.amp == "bf16":
            row[IN_BF16] = 1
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

    # ------------------------------------------------------------------- stopping and resuming

    def _stop_or_save_if_due(self) -> None:
        """Stop after a signal, or write a checkpoint if it is time. All processes do the same."""
        wish = Decision(stops=bool(self._signals), saves=self._checkpoints.is_due_within_epoch())
        self._carry_out(self._votes.cast(wish))

    def _carry_out(self, decision: Decision) -> None:
        if decision.stops or decision.saves:
            self._save()
        if decision.stops:
            self.world.wait()
            name = self._signals[0].name if self._signals else "a signal to another process"
            raise TrainingInterruptedError(
                f"stopped by {name} in epoch {self.epoch + 1} after step {self.step} of {self.steps}; "
                "the state is saved",
                "run the same command again: it resumes from here",
            )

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
        self.meter.flush()  # so that only finite values are written
        self._checkpoints.save(self.state_dict, self.global_step)

    def _restore(self, resume: Path | None) -> None:
        path = resume or self._checkpoints.newest()
        if path is None:
            return
        with self._checkpoints.opened(path, is_chosen=resume is not None) as checkpoint:
            self.load_state_dict(checkpoint)
            theirs = Switches(**checkpoint.get("switches", asdict(self.switches)))
        self.reporter.say(f"resuming after epoch {self.epoch}, step {self.step}, from {path}")
        if theirs != self.switches:
            self.reporter.say(
                f"the checkpoint was made with {theirs}, and the training continues with {self.switches}: "
                "the result differs slightly from that of an uninterrupted run"
            )

    def state_dict(self) -> Checkpoint:
        """Return all that is needed to continue the training, with the states of the callbacks."""
        checkpoint = {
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
            "attempt": self.loggers.attempt,
        }
        for callback in self.callbacks:
            callback.on_save_checkpoint(self, checkpoint)
        return checkpoint

    def load_state_dict(self, checkpoint: Checkpoint) -> None:
        """Continue from what :meth:`state_dict` has returned."""
        self.module.load_state_dict(checkpoint["module"])
        self.load_optimiser(checkpoint["optimiser"])
        self.scaler.load_state_dict(checkpoint["scaler"])
        self.schedule.load_state_dict(checkpoint["schedule"])
        self.epoch = checkpoint["epoch"]
        self.step = checkpoint["step"]
        self.meter.sums.update(checkpoint["sums"])
        self.meter.seconds.update(checkpoint["seconds"])
        self.rows = checkpoint["rows"]
        self.loggers.attempt = checkpoint.get("attempt", "")
        for callback in self.callbacks:
            callback.on_load_checkpoint(checkpoint)
