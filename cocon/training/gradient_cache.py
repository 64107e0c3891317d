"""Gradient caching: the gradient of a loss over several batches, in the memory of one batch of one view.

A first pass encodes all batches and keeps no activations. The loss over all their features gives the gradient
of each feature. A second pass encodes each batch again and propagates that gradient to the weights.

Source: Gao et al. 2021, "Scaling deep contrastive learning batch size under memory limited setup",
arXiv 2101.06983.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager

import torch
from torch import Tensor

from cocon.models.network import ViewNetwork

#: by view, the features z (B, N, D, S, S) and the predictions p (B, P, D, S, S)
Outputs = dict[str, tuple[Tensor, Tensor]]


class GradientCache:
    """The two passes of one step. Call :meth:`forward`, ``backward()`` of the loss, then :meth:`backward`.

    Batch norm normalises each batch separately. Its running statistics follow the first batch only, just as
    a training on several GPUs keeps those of the first GPU.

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
        self._buffers = [buffer for network in networks.values() for buffer in network.buffers()]
        self._running_statistics: list[Tensor] = []

    def forward(self, predicted_blocks: int) -> Outputs:
        """Return the outputs of all batches, concatenated. Their gradient stops before the encoders."""
        outputs = []
        for number, make_inputs in enumerate(self._batches):
            with torch.no_grad():
                features = {view: self._encode(view, x_BNCKHW) for view, x_BNCKHW in make_inputs().items()}
            if number == 0:
                self._running_statistics = [buffer.clone() for buffer in self._buffers]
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
                torch.autograd.backward(self._encode(view, inputs.pop(view)), gradient_BNDSS)
        for buffer, value in zip(self._buffers, self._running_statistics, strict=True):
            buffer.copy_(value)

    def _encode(self, view: str, x_BNCKHW: Tensor) -> Tensor:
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


def concatenate_outputs(batches: Sequence[Outputs]) -> Outputs:
    """Return the outputs of several batches as those of one large batch."""
    if len(batches) == 1:
        return batches[0]
    joined = {}
    for view in batches[0]:
        features, predictions = zip(*(outputs[view] for outputs in batches), strict=True)
        joined[view] = (torch.cat(features), torch.cat(predictions))
    return joined
