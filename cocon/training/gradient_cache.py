"""Gradient caching: the gradient of a loss over several batches, in the memory of one batch of one view.

A first pass encodes all batches and keeps no activations. The loss over all their features gives the gradient
of each feature. A second pass encodes each batch again and propagates that gradient to the weights.

Source: Gao et al. 2021, "Scaling deep contrastive learning batch size under memory limited setup",
arXiv 2101.06983.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager

import torch
from torch import Tensor, nn

from cocon.config.schema import Stage
from cocon.errors import ConfigError
from cocon.losses.cocon import CoConLoss
from cocon.models.network import ViewNetwork
from cocon.models.plugin import PluginEncoder
from cocon.registry.pretrainings import TERMS

#: by view, the features z (B, N, D, S, S) and the predictions p (B, P, D, S, S)
Outputs = dict[str, tuple[Tensor, Tensor]]


class EncoderState:
    """A copy of what a forward pass may change in an encoder: its buffers, and a plugin's weights too."""

    def __init__(self, encoder: nn.Module) -> None:
        self._encoder = encoder
        self._values = {name: x.detach().clone() for name, x in self._tensors().items()}

    @torch.no_grad()
    def restore(self) -> None:
        """Put the copied values back."""
        tensors = self._tensors()  # a pass may have replaced them
        for name, value in self._values.items():
            tensors[name].copy_(value)

    def _tensors(self) -> dict[str, Tensor]:
        tensors = dict(self._encoder.named_buffers())
        if isinstance(self._encoder, PluginEncoder):
            tensors.update(self._encoder.named_parameters())
        return tensors


class GradientCache:
    """The two passes of one step. Call :meth:`forward`, ``backward()`` of the loss, then :meth:`backward`.

    Batch norm normalises each batch separately. Its running statistics follow the first batch only, just as
    a training on several GPUs keeps those of the first GPU. So does all else that a plugin's encoder changes
    in a pass, such as a teacher: every pass begins with the state that the step has begun with.

    Args:
        networks: the networks by view.
        batches: for each batch, a function that seeds torch's generators and returns the inputs
            (B, N, C, K, H, W) by view. Each pass calls it once, and must get the same inputs.
        autocast: returns the context of mixed precision.
    """

    def __init__(
        self,
        networks: Mapping[str, ViewNetwork],
        batches: Sequence[Callable[[], dict[str, Tensor]]],
        autocast: Callable[[], AbstractContextManager[object]],
    ) -> None:
        self._networks = networks
        self._batches = batches
        self._autocast = autocast
        self._features: list[dict[str, Tensor]] = []
        self._states_before = {
            view: EncoderState(network.encoder)
            for view, network in networks.items()
            if isinstance(network.encoder, PluginEncoder)
        }
        self._states_after: list[EncoderState] = []

    def forward(self, predicted_blocks: int) -> Outputs:
        """Return the outputs of all batches, concatenated. Their gradient stops before the encoders."""
        outputs = []
        for number, make_inputs in enumerate(self._batches):
            with torch.no_grad():
                features = {view: self._encode(view, x_BNCKHW) for view, x_BNCKHW in make_inputs().items()}
            if number == 0:
                self._states_after = [EncoderState(network.encoder) for network in self._networks.values()]
            self._features.append(features)
            outputs.append(self._predict(features, predicted_blocks))
        return concatenate_outputs(outputs)

    def backward(self) -> None:
        """Encode each batch again, and add its share of the gradient to the weights of the encoders."""
        for make_inputs, features in zip(self._batches, self._features, strict=True):
            inputs = make_inputs()
            for view in list(inputs):
                # Popped, so that the memory of each tensor is free as soon as it has been used.
                gradient_BNDSS = features.pop(view).grad
                z_BNDSS = self._encode(view, inputs.pop(view))  # in any case, as it may draw random numbers
                if gradient_BNDSS is not None and z_BNDSS.requires_grad:
                    torch.autograd.backward(z_BNDSS, gradient_BNDSS)
        for state in self._states_after:
            state.restore()

    def _encode(self, view: str, x_BNCKHW: Tensor) -> Tensor:
        if view in self._states_before:
            self._states_before[view].restore()
        # The network is called as a whole, because torch.compile does not reach its method `encode`.
        with self._autocast():
            z_BNDSS: Tensor = self._networks[view](x_BNCKHW, 0)[0]
        return z_BNDSS

    def _predict(self, features: dict[str, Tensor], predicted_blocks: int) -> Outputs:
        """Run aggregators and predictors. They are small, so they keep their activations and run once."""
        outputs = {}
        for view, z_BNDSS in features.items():
            z_BNDSS.requires_grad_()
            with self._autocast():
                outputs[view] = (z_BNDSS, self._networks[view].predict(z_BNDSS, predicted_blocks))
        return outputs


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


def concatenate_outputs(batches: Sequence[Outputs]) -> Outputs:
    """Return the outputs of several batches as those of one large batch."""
    if len(batches) == 1:
        return batches[0]
    joined = {}
    for view in batches[0]:
        features, predictions = zip(*(outputs[view] for outputs in batches), strict=True)
        joined[view] = (torch.cat(features), torch.cat(predictions))
    return joined
