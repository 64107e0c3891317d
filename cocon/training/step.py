"""One model and its optimiser: the loss of a batch, and a step of one or several batches."""

import contextlib
import math
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from functools import reduce
from itertools import islice
from typing import Any, Generic, Protocol, TypeVar

import torch
from torch import Tensor, nn
from torch.nn.parallel import DistributedDataParallel
from torch.nn.utils import clip_grads_with_norm_, get_total_norm

from cocon.config.schema import Training
from cocon.errors import CoConError
from cocon.machine.host_to_device import PendingCopy
from cocon.models.plugin import has_plugins
from cocon.training.devices import World, autocast
from cocon.training.parameter_groups import parameter_groups
from cocon.training.schedule import Schedule
from cocon.training.seeds import derived_seed, seed_python_and_numpy
from cocon.training.switches import Switches


class TrainingDivergedError(CoConError):
    """The loss or gradient is not finite."""


@dataclass(frozen=True)
class StepValues:
    """Loss, other scalars and gradient norm of a step: means over its batches and over all processes.

    Reading them at once would leave a GPU idle. They are read while the next step runs. That step may compute
    with non-finite weights, but this step is read before anything is written, so none of it is kept.

    Attributes:
        names: the name of each value.
        means: the values, equal in all processes, so that all stop or none.
        video_ids: the videos of this process in the step.
        world: all processes.
        scaled: whether the loss is scaled: a non-finite gradient then skips the step and lowers the scale.
        place: epoch and step, for the message.
        section: the name of the settings, for the hint.
    """

    names: Sequence[str]
    means: PendingCopy
    video_ids: Sequence[str]
    world: World
    _: KW_ONLY
    scaled: bool
    place: str
    section: str

    def read(self) -> dict[str, float]:
        """Return the values by name. With a scaled loss, the gradient norm of a skipped step is 0.

        All processes must call this at the same point.

        Raises:
            TrainingDivergedError: loss or gradient are not finite; the message lists the step's videos of all
                processes.
        """
        means = dict(zip(self.names, self.means.read(), strict=True))
        if not math.isfinite(means["loss"]):
            what = "loss"
        elif math.isfinite(means["gradient_norm"]):
            return means
        elif self.scaled:
            return means | {"gradient_norm": 0.0}
        else:
            what = "gradient"
        videos = [name for part in self.world.gather(list(self.video_ids)) for name in part]
        terms = ", ".join(f"{name} {value:.4g}" for name, value in means.items())
        raise TrainingDivergedError(
            f"the {what} is not finite in {self.place} ({terms}); videos of the batch: {', '.join(videos)}",
            f"lower the learning_rate of {self.section}, turn amp off, or look at these videos",
        )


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
        batches_per_loss: batches of this process that enter one loss; with more than one, the subclass
            overrides :meth:`backward`.

    Attributes:
        epoch: the number of finished epochs.
        step: the number of finished steps of this epoch.
        updating: whether only some of the weights may have made their step.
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
        self.batches_per_loss = batches_per_loss
        self.model = module
        self.has_plugins = has_plugins(module)
        # DDP expects one backward pass per forward pass, which reaches every weight.
        self._averages_gradients = batches_per_loss > 1 or self.has_plugins
        if self._averages_gradients:
            world.share(parameter.detach() for parameter in module.parameters())
        elif world.size > 1:
            self.model = self._distributed(module)
        self.parameters = [p for p in module.parameters() if p.requires_grad]
        self.switches = Switches.of(settings, world.device)
        self.optimiser = self.make_optimiser()
        if world.device.type == "cpu":
            # Adam asks the GPU at every step whether a graph is being captured; it may be full, or unusable.
            for device in ("accelerator", "cuda"):  # the method's name today, and up to torch 2.10 at least
                vars(self.optimiser)[f"_{device}_graph_capture_health_check"] = lambda: None
        self.scaler = torch.amp.GradScaler(world.device.type, enabled=self.switches.amp == "fp16")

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

    @abstractmethod
    def training_step(self, batch: BatchT, number: int) -> dict[str, Tensor]:
        """Return the loss of a batch as ``loss``, with its gradient, and other scalars without.

        Args:
            batch: a batch of the data set, on the CPU.
            number: index of the batch within the epoch.
        """

    def backward(self, batches: Sequence[BatchT], number: int, losses: int) -> dict[str, Tensor]:
        """Add the gradient of one loss to the weights, and return its values as :meth:`training_step` does.

        Args:
            batches: the ``batches_per_loss`` batches that enter the loss.
            number: index of the loss within the epoch.
            losses: the number of losses that this step averages.
        """
        (batch,) = batches
        values = self.training_step(batch, number)
        self.scaler.scale(values["loss"] / losses).backward()
        return values

    def after_step(self) -> None:
        """Finish a step of the optimiser, before anything is saved."""
        if self.has_plugins:  # they may read buffers in training, and a checkpoint has only the leader's
            self.world.share(self.module.buffers())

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

    def optimiser_step(self, batches: list[BatchT]) -> StepValues:
        """Take one step of the optimiser; on a GPU it may still be running on return.

        Args:
            batches: this process's batches of the step.

        Returns:
            Loss, other scalars and norm of the gradient, to be read when the next step is under way.
        """
        for group in self.optimiser.param_groups:
            group["lr"] = self.schedule.rate(self.epoch, self.step, self.steps) * group.get("factor", 1.0)
        self.optimiser.zero_grad(set_to_none=True)
        names: list[str] = []
        values: list[Tensor] = []
        losses = len(batches) // self.batches_per_loss
        for index, together in enumerate(in_groups(batches, self.batches_per_loss)):
            with self.switches.stepping(), self._communication(index == losses - 1):
                scalars = self.backward(together, self.step * self.accumulate + index, losses)
            names = [*scalars]
            values.append(torch.stack([value.detach() for value in scalars.values()]))
        if self.has_plugins:
            self.world.complete_gradients(self.parameters)
        if self._averages_gradients:
            self.world.average_gradients(self.parameters)
        self.scaler.unscale_(self.optimiser)
        norm = get_total_norm([p.grad for p in self.parameters if p.grad is not None])
        sums = torch.cat([reduce(torch.add, values), norm[None] * losses])
        means = sums.div_(losses).double()
        result = StepValues(
            (*names, "gradient_norm"),
            PendingCopy(self.world.mean(means)),
            [name for batch in batches for name in batch.video_id],
            self.world,
            scaled=self.scaler.is_enabled(),
            place=f"epoch {self.epoch + 1}, step {self.step + 1}",
            section=self.section,
        )
        if self.settings.clip_gradient:
            clip_grads_with_norm_(self.parameters, self.settings.clip_gradient, norm)
        self.updating = True
        self.scaler.step(self.optimiser)
        self.scaler.update()
        self.after_step()
        self.updating = False
        return result

    def _communication(self, last: bool) -> contextlib.AbstractContextManager[None]:
        """Return a context in which DDP exchanges gradients only for the last batch of a step."""
        if isinstance(self.model, DistributedDataParallel) and not last:
            no_sync: contextlib.AbstractContextManager[None] = self.model.no_sync()
            return no_sync
        return contextlib.nullcontext()

    def autocast(self) -> torch.autocast:
        """Return the context of the training's mixed precision."""
        return autocast(self.world.device, self.switches.amp)

    def seeded(self, network: str, augmentation: str, *batch: int) -> torch.Generator:
        """Seed one batch: dropout through the global generators, and augmentation.

        Args:
            network: seed purpose of dropout.
            augmentation: seed purpose of augmentation.
            *batch: identifies the batch: epoch, number, process.

        Returns:
            The source of randomness of the augmentation, on the CPU.
        """
        self.seed_globally(network, *batch)
        return torch.Generator().manual_seed(derived_seed(self.seed, augmentation, *batch))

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
