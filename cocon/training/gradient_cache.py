"""The gradient of a loss over several views and batches, in as much memory as there is.

A pass is one batch through the encoder of one view. As many passes as fit keep their activations. The others
keep only their features, and are repeated once the loss has given the gradient of these. That is gradient
caching, which needs the memory of one pass: Gao et al. 2021, "Scaling deep contrastive learning batch size
under memory limited setup", arXiv 2101.06983. The gradient is the same either way: on a CPU to the bit, and
on a GPU up to rounding, since cuDNN's kernels are not deterministic.
"""

import gc
import logging
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import NamedTuple, TypeVar

import torch
from torch import Tensor, nn
from torch.distributed import DistError

from cocon.config.schema import Stage
from cocon.errors import ConfigError
from cocon.losses.cocon import CoConLoss
from cocon.machine.distributed import Exchanges
from cocon.machine.gpu.errors import is_out_of_memory
from cocon.models.network import ViewNetwork
from cocon.models.plugin import PluginEncoder, PluginModule
from cocon.registry.pretrainings import TERMS

log = logging.getLogger(__name__)
ResultT = TypeVar("ResultT")

#: Seeds torch's generators, and returns the inputs (B, N, C, K, H, W) of a batch by view, the same each time.
MakeInputs = Callable[[], dict[str, Tensor]]


class Pass(NamedTuple):
    """A batch, by its place among those of a loss, in the encoder of a view."""

    batch: int
    view: str


class ModuleState:
    """A copy of what a forward pass may change in a module: its buffers, and a plugin's weights too."""

    def __init__(self, module: nn.Module) -> None:
        self._module = module
        self._values = {name: torch.empty_like(x) for name, x in self._tensors().items()}
        self._copy(self._tensors(), self._values)

    def restore(self) -> None:
        """Put the copied values back."""
        self._copy(self._values, self._tensors())  # a pass may have replaced the tensors

    @torch.no_grad()
    def _copy(self, sources: Mapping[str, Tensor], targets: Mapping[str, Tensor]) -> None:
        """Copy all tensors of a type at once, which on a GPU is a single kernel."""
        names_by_type = defaultdict(list)
        for name, value in self._values.items():
            names_by_type[value.dtype].append(name)
        for names in names_by_type.values():
            torch._foreach_copy_([targets[name] for name in names], [sources[name] for name in names])

    def _tensors(self) -> dict[str, Tensor]:
        tensors = dict(self._module.named_buffers())
        for name, child in self._module.named_modules():
            if isinstance(child, PluginModule):
                tensors.update(child.named_parameters(name))
        return tensors


class GradientCache:
    """Call :meth:`encode` for each batch, then ``backward()`` of the loss, then :meth:`backward`.

    Batch norm normalises each batch separately. Its running statistics follow the first batch only, just as
    a training on several GPUs keeps those of the first GPU. So does all else that a plugin's encoder changes
    in a pass, such as a teacher: every pass begins with the state that the step has begun with.

    Args:
        networks: the networks by view.
        autocast: returns the context of mixed precision.
        kept: the passes that keep their activations; none if an encoder is a plugin's.
    """

    def __init__(
        self,
        networks: Mapping[str, ViewNetwork],
        autocast: Callable[[], AbstractContextManager[object]],
        kept: Collection[Pass] = (),
    ) -> None:
        self._networks = networks
        self._autocast = autocast
        self.kept = list(kept)
        self._weights = {view: list(network.encoder.parameters()) for view, network in networks.items()}
        self._states_before: dict[str, ModuleState] = {}
        self._states_after: list[ModuleState] = []
        self._features: dict[Pass, Tensor] = {}
        self._with_activations: dict[Pass, Tensor] = {}

    def encode(self, batch: int, inputs: dict[str, Tensor]) -> dict[str, Tensor]:
        """Return the features z_BNDSS of a batch by view. Their gradient stops before the encoders."""
        if batch == 0:
            self._states_before = {view: ModuleState(self._networks[view].encoder) for view in inputs}
        for view, x_BNCKHW in inputs.items():
            self._first_pass(Pass(batch, view), x_BNCKHW)
        if batch == 0:
            self._states_after = [ModuleState(self._networks[view].encoder) for view in inputs]
        return {view: self._features[Pass(batch, view)] for view in inputs}

    def backward(self, batches: Sequence[MakeInputs]) -> None:
        """Add the share of each pass in the gradient to the weights of the encoders, always in one order."""
        for batch, make_inputs in enumerate(batches):
            inputs: dict[str, Tensor] = {}
            for which in [which for which in self._features if which.batch == batch]:
                self._backward_pass(which, inputs, make_inputs)
                # Dropped, so that the memory of each tensor is free as soon as it has been used.
                inputs.pop(which.view, None)
                del self._features[which]
        for state in self._states_after:
            state.restore()

    def with_room(self, work: Callable[[], ResultT], module: nn.Module) -> ResultT:
        """Do the work of a step. If the memory runs out, keep half as many passes from now on, and repeat it.

        Args:
            work: computes the step's gradient from nothing.
            module: holds all that it changes beside the gradient.
        """
        before = ModuleState(module)
        exchanges = Exchanges()
        is_repeated = False
        while True:
            try:
                with exchanges:
                    return work()
            except RuntimeError as error:
                is_hopeless = (is_repeated and not self.kept) or isinstance(error, DistError)
                if is_hopeless or not is_out_of_memory(error):
                    raise
            # The exception has been released by now, and with it the memory of the failed work.
            self._with_activations.clear()
            self._features.clear()
            gc.collect()
            # cuDNN, cuBLAS and the loading of a kernel ask the driver, and cannot use what torch has cached.
            torch.cuda.empty_cache()
            before.restore()
            self.kept = self.kept[: len(self.kept) // 2]
            is_repeated = True
            log.info(
                "the memory ran out; %d passes of a step keep their activations from now on", len(self.kept)
            )

    def _first_pass(self, which: Pass, x_BNCKHW: Tensor) -> None:
        # Even a pass that is not kept records its graph: without one, torch would choose other kernels.
        z_BNDSS = self._encode(which.view, x_BNCKHW)
        if which in self.kept:
            self._with_activations[which] = z_BNDSS
        self._features[which] = z_BNDSS.detach().requires_grad_()

    def _backward_pass(self, which: Pass, inputs: dict[str, Tensor], make_inputs: MakeInputs) -> None:
        """Propagate the gradient of a pass. ``inputs`` keeps those of its batch, once they are made."""
        z_BNDSS = self._with_activations.pop(which, None)
        if z_BNDSS is None:  # encoded even without a gradient, as it may draw random numbers
            inputs |= inputs or make_inputs()
            z_BNDSS = self._encode(which.view, inputs[which.view])
        gradient_BNDSS = self._features[which].grad
        if gradient_BNDSS is not None and z_BNDSS.requires_grad:
            _add_gradient(self._weights[which.view], z_BNDSS, gradient_BNDSS)

    def _encode(self, view: str, x_BNCKHW: Tensor) -> Tensor:
        network = self._networks[view]
        if isinstance(network.encoder, PluginEncoder):
            self._states_before[view].restore()
        with self._autocast():
            return network.encode(x_BNCKHW)


def _add_gradient(weights: Sequence[Tensor], z_BNDSS: Tensor, gradient_BNDSS: Tensor) -> None:
    """Propagate a gradient, and add it to all weights at once."""
    sums = [weight.grad for weight in weights]
    for weight in weights:
        weight.grad = None
    torch.autograd.backward(z_BNDSS, gradient_BNDSS)
    totals = []
    additions = []
    for weight, total in zip(weights, sums, strict=True):
        if total is not None:
            if weight.grad is not None:
                totals.append(total)
                additions.append(weight.grad)
            weight.grad = total
    if totals:
        torch._foreach_add_(totals, additions)


def check_caching(loss: CoConLoss, stage: Stage, stage_name: str, processes: int) -> None:
    """Raise a ConfigError if a stage caches gradients on so many processes, and a term needs the batch."""
    if loss.plugin_encodes and stage.caches_gradients(processes):
        raise refusal_of_caching(TERMS[loss.of_batch[0]].part, "calls the encoders itself", stage_name)


def refusal_of_caching(part: object, reason: str, stage: str) -> ConfigError:
    """Return the error for a plugin's part with which the gradient of a stage would not be exact."""
    return ConfigError(
        f"{part} {reason}, so gradient caching cannot be exact with it",
        f"set pretraining.{stage}.global_batch_size to null; `accumulate` there averages several batches",
    )
