"""One model and its optimiser. This is what a step needs beside its loss: accumulation, DDP and precision."""

import contextlib
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import islice
from typing import Any, Generic, Protocol, TypeVar

import torch
from torch import Tensor, nn
from torch.nn.parallel import DistributedDataParallel
from torch.nn.utils import clip_grads_with_norm_, get_total_norm

from cocon.config.schema import Training
from cocon.machine.host_to_device import PendingCopy
from cocon.models.plugin import has_plugins
from cocon.training.devices import World, autocast
from cocon.training.parameter_groups import parameter_groups
from cocon.training.schedule import Schedule
from cocon.training.seeds import derived_seed, seed_python_and_numpy
from cocon.training.step_values import StepValues
from cocon.training.switches import Switches


class Batch(Protocol):
    """The interface of all batches."""

    @property
    def video_id(self) -> Any:
        """The ids of its videos."""


BatchT = TypeVar("BatchT", bound=Batch)
ItemT = TypeVar("ItemT")


def in_groups(items: Iterable[ItemT], size: int) -> Iterator[list[ItemT]]:
    """Yield lists of ``size`` consecutive items; the last one may be shorter."""
    remaining = iter(items)
    while group := list(islice(remaining, size)):
        yield group


@dataclass(frozen=True)
class Part(Generic[BatchT]):
    """The batches of one loss. A step has several such parts only if it accumulates gradients.

    Attributes:
        batches: this process's batches; more than one only with a ``global_batch_size``.
        number: counts the parts of an epoch, and so seeds their random numbers.
        count: the number of parts in its step.
        is_last: whether it ends its step.
    """

    batches: list[BatchT]
    number: int
    count: int
    is_last: bool


class Optimisation(ABC, Generic[BatchT]):
    """A model, its optimiser and the position in the training.

    One step averages the gradients of ``accumulate`` batches; the rest at the end of an epoch makes a smaller
    step. This equals the gradient of one large batch if the loss is a mean over clips; batch norm and
    contrastive losses see each batch separately.

    Args:
        module: what is trained, in place; on its device.
        world: device and processes.
        seed: seeds dropout and augmentation.
        settings: optimiser and precision.
        section: name of these settings, for hints.
        schedule: the learning rate.
        steps: optimiser steps per epoch.
        accumulate: losses whose gradients are averaged in a step.
        batches_per_loss: batches of this process that enter one loss.
        caches_gradients: whether the encoders get their gradient apart from the loss's backward pass.

    Attributes:
        model: what a step calls: the ``module`` itself, or its wrapper for several processes (DDP).
        positions: the places of this process's batches among those that all processes give to one loss.
        epoch: the number of finished epochs.
        step: the number of finished steps of this epoch.
        updating: whether only some weights may have made their step; an error must not save them then.
        has_plugins: whether any encoder or term is a plugin's.
        switches: precision, memory layout and compilation.
    """

    def __init__(
        self,
        module: nn.Module,
        world: World,
        seed: int,
        *,
        settings: Training,
        section: str,
        schedule: Schedule,
        steps: int,
        accumulate: int,
        batches_per_loss: int = 1,
        caches_gradients: bool = False,
    ) -> None:
        self.module = module
        self.world = world
        self.seed = seed
        self.settings = settings
        self.section = section
        self.schedule = schedule
        self.steps = steps
        self.accumulate = accumulate
        self.epoch = self.step = 0
        self.updating = False
        self._has_updated = False
        self.batches_per_loss = batches_per_loss
        self.positions = range(world.rank * batches_per_loss, (world.rank + 1) * batches_per_loss)
        self.model = module
        self.has_plugins = has_plugins(module)
        # DDP expects one backward pass per forward pass, which reaches every weight.
        self._is_without_ddp = caches_gradients or self.has_plugins
        if self._is_without_ddp:
            world.share(parameter.detach() for parameter in module.parameters())
        elif world.size > 1:
            self.model = self._distributed(module)
        self.parameters = [p for p in module.parameters() if p.requires_grad]
        self.switches = Switches.of(settings, world.device)
        self.optimiser = self.make_optimiser()
        if world.device.type == "cpu":
            _keep_off_the_gpu(self.optimiser)
        self.scaler = torch.amp.GradScaler(world.device.type, enabled=self.switches.amp == "fp16")

    # ------------------------------------------------------------------------------------ a step

    @abstractmethod
    def training_step(self, batches: list[BatchT]) -> StepValues:
        """Take one step of the optimiser with this process's batches, by the four methods that follow."""

    def parts_of(self, batches: list[BatchT]) -> Iterator[Part[BatchT]]:
        """Divide the batches of a step among its losses."""
        count = len(batches) // self.batches_per_loss
        first_number = self.step * self.accumulate
        for index, together in enumerate(in_groups(batches, self.batches_per_loss)):
            yield Part(together, first_number + index, count, is_last=index == count - 1)

    @contextlib.contextmanager
    def accumulating(self, part: Part[BatchT]) -> Iterator[None]:
        """Surround the forward and backward pass of a part. DDP exchanges gradients only in the last one."""
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.switches.stepping())
            if isinstance(self.model, DistributedDataParallel) and not part.is_last:
                stack.enter_context(self.model.no_sync())
            yield

    def backward(self, loss: Tensor, part: Part[BatchT]) -> None:
        """Add the gradient of a part's loss to the weights, so that the step gets the mean of its parts."""
        self.scaler.scale(loss / part.count).backward()

    def update_weights(
        self, values_by_part: Sequence[dict[str, Tensor]], batches: list[BatchT]
    ) -> StepValues:
        """Clip the gradient and step the optimiser; a GPU may still be at it on return.

        Args:
            values_by_part: the ``loss`` of each part, and other scalars to log.
            batches: all batches of the step, whose videos an error names.
        """
        if not self._has_updated:
            # An update cannot be repeated, so the first one gets room in advance, to load its kernels.
            torch.cuda.empty_cache()
            self._has_updated = True
        if self.has_plugins:
            self.world.complete_gradients(self.parameters)
        if self._is_without_ddp:
            self.world.average_gradients(self.parameters)
        self.scaler.unscale_(self.optimiser)
        norm = get_total_norm([p.grad for p in self.parameters if p.grad is not None])
        if self.settings.clip_gradient:
            clip_grads_with_norm_(self.parameters, self.settings.clip_gradient, norm)
        values = self._values_of_step(values_by_part, norm, batches)

        learning_rate = self.schedule.rate(self.epoch, self.step, self.steps)
        for group in self.optimiser.param_groups:
            group["lr"] = learning_rate * group.get("factor", 1.0)
        self.updating = True
        self.scaler.step(self.optimiser)
        self.scaler.update()
        self.after_step()
        self.updating = False
        return values

    def _values_of_step(
        self, values_by_part: Sequence[dict[str, Tensor]], norm: Tensor, batches: Sequence[BatchT]
    ) -> StepValues:
        """Start to copy a step's mean values and the norm of its gradient to the host."""
        rows = [torch.stack([*values.values()]).detach() for values in values_by_part]
        means = reduce(torch.add, rows) / len(rows)
        with_norm = torch.cat([means, norm[None]]).double()
        return StepValues(
            (*values_by_part[0], "gradient_norm"),
            PendingCopy(self.world.mean(with_norm)),
            [name for batch in batches for name in batch.video_id],
            self.world,
            scaled=self.scaler.is_enabled(),
            place=f"epoch {self.epoch + 1}, step {self.step + 1}",
            section=self.section,
        )

    def after_step(self) -> None:
        """Finish a step of the optimiser, before anything is saved."""
        if self.has_plugins:  # they may read buffers in training, and a checkpoint has only the leader's
            self.world.share(self.module.buffers())

    # --------------------------------------------------------------------- the optimiser and DDP

    def make_optimiser(self) -> torch.optim.Optimizer:
        """Return Adam for all trained parameters.

        A group's optional entry ``factor`` multiplies the scheduled learning rate.
        """
        return torch.optim.Adam(
            parameter_groups(self.module),
            lr=self.schedule.learning_rate,
            weight_decay=self.settings.weight_decay,
            fused=self.switches.fused or None,
        )

    def load_optimiser(self, state: dict[str, Any]) -> None:
        """Load the state of an optimiser, which may be of another implementation and device."""
        for theirs, ours in zip(state["param_groups"], self.optimiser.param_groups, strict=True):
            theirs |= {key: ours[key] for key in ("fused", "foreach") if key in ours}
        self.optimiser.load_state_dict(state)
        # A fused step refuses moments whose layout is not that of their weight: channels last, on a GPU.
        for weight, moments in self.optimiser.state.items():
            for name, moment in moments.items():
                if isinstance(moment, Tensor) and moment.dim():
                    moments[name] = torch.empty_like(weight).copy_(moment)

    def _distributed(self, module: nn.Module) -> DistributedDataParallel:
        """Wrap the module in DDP. Gradients are views of the communication buckets, not copies.

        All trained parameters get a gradient in every batch, so the graph is static. A static graph cannot be
        combined with skipping the communication of all but the last batch of a step. Buffers, the statistics
        of batch norm, are not sent in every step: a training step does not read them.
        """
        return DistributedDataParallel(
            module,
            gradient_as_bucket_view=True,
            static_graph=self.accumulate == 1,
            broadcast_buffers=False,
        )

    # ------------------------------------------------------------------ precision and randomness

    def autocast(self) -> torch.autocast:
        """Return the context of the training's mixed precision."""
        return autocast(self.world.device, self.switches.amp)

    def generator_for(self, *purpose: int | str) -> torch.Generator:
        """Return a new generator on the CPU for one purpose, such as the augmentation of a batch."""
        return torch.Generator().manual_seed(derived_seed(self.seed, *purpose))

    def seed_globally(self, *purpose: int | str) -> None:
        """Seed the global generators for one purpose, such as the dropout of a batch."""
        seed = derived_seed(self.seed, *purpose)
        if self.world.device.type == "cpu":
            # torch.manual_seed notes a traceback for each unused kind of device: over 1 ms a call.
            torch.default_generator.manual_seed(seed)
        else:
            torch.manual_seed(seed)
        if self.has_plugins:
            seed_python_and_numpy(seed)


def _keep_off_the_gpu(optimiser: torch.optim.Optimizer) -> None:
    """Stop Adam from asking the GPU, which may be full or unusable, whether it is capturing a graph."""
    for device in ("accelerator", "cuda"):  # the method's name today, and up to torch 2.10 at least
        vars(optimiser)[f"_{device}_graph_capture_health_check"] = lambda: None
