"""What the terms of plugins add to a pretraining: random numbers, passes of their own, and updates."""

from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor

from cocon.data.clips import Clips
from cocon.losses.cocon import CoConLoss
from cocon.training.gradient_cache import Outputs
from cocon.training.plugin_updates import PluginUpdates
from cocon.training.step import Part
from cocon.training.trainer import Trainer


def trainer_class(loss: CoConLoss) -> type[Trainer]:
    """Return the class that can train with a loss."""
    return PluginTrainer if loss.has_plugins else Trainer


class PluginTrainer(Trainer):
    """A :class:`Trainer`, with its arguments, for a loss that has terms of plugins.

    A term may encode the clips itself. It then gets the inputs of a single batch, without gradient caching.
    """

    def __init__(self, *arguments: Any, **named: Any) -> None:
        super().__init__(*arguments, **named)
        self.callbacks = [PluginUpdates(self.loss.plugin_terms.values()), *self.callbacks]

    def forward_backward(self, part: Part[Clips]) -> dict[str, Tensor]:
        """Compute the loss with all terms, and add its gradient to the weights."""
        if not self.loss.plugin_encodes:
            return super().forward_backward(part)
        (batch,) = part.batches
        inputs = self.augment(batch, part.number, self.positions[0])
        values = self._loss_of_inputs(batch, inputs, part.number)
        self.backward(values["loss"], part)
        return values

    def validation_step(self, batches: Sequence[Clips], number: int) -> dict[str, Tensor]:
        """Return the loss with all terms, without augmentation."""
        if not self.loss.plugin_encodes:
            return super().validation_step(batches, number)
        (batch,) = batches
        return self._loss_of_inputs(batch, self.plain_inputs(batch), number)

    def compute_loss(self, batch: Clips, outputs: Outputs, number: int) -> dict[str, Tensor]:
        """Return the terms of the outputs. All processes compute them on the same rows, and so draw alike."""
        self.seed_globally("terms", self.epoch, number)
        return super().compute_loss(batch, outputs, number)

    def _loss_of_inputs(self, batch: Clips, inputs: dict[str, Tensor], number: int) -> dict[str, Tensor]:
        """Return the terms that call the encoders themselves, together with any terms of the outputs."""
        outputs = self.encode(inputs) if self.loss.reads_outputs(len(inputs)) else {}
        with self.autocast():
            # A weight that was cast for a pass under no_grad would be reused without its gradient.
            torch.set_autocast_cache_enabled(False)
            of_inputs = self.loss.batch_terms(inputs, batch.video_id, batch.present)
        values = {"loss": of_inputs.total, **of_inputs.terms}
        if outputs:
            values |= self.compute_loss(batch, outputs, number)
            values["loss"] = of_inputs.total + values["loss"]
        return values
