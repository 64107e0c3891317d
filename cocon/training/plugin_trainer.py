"""What the terms of plugins add to a pretraining: random numbers, passes of their own, and updates."""

from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor

from cocon.data.clips import Clips
from cocon.losses.cocon import CoConLoss
from cocon.training.gradient_cache import GradientCache, MakeInputs
from cocon.training.plugin_updates import PluginUpdates
from cocon.training.trainer import Trainer
from cocon.training.view_networks import Outputs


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

    def compute_loss(self, batch: Clips, outputs: Outputs, number: int) -> dict[str, Tensor]:
        """Return the terms of the outputs. All processes compute them on the same rows, and so draw alike."""
        self.seed_globally("terms", self.epoch, number)
        return super().compute_loss(batch, outputs, number)

    def forward(
        self, clips: Clips, inputs: Sequence[MakeInputs], number: int, cache: GradientCache | None = None
    ) -> dict[str, Tensor]:
        """Return the terms that call the encoders themselves, together with any terms of the outputs."""
        if not self.loss.plugin_encodes:
            return super().forward(clips, inputs, number, cache)
        (make_inputs,) = inputs
        by_view = make_inputs()
        outputs = self.model([lambda: by_view]) if self.loss.reads_outputs(len(by_view)) else {}
        with self.autocast():
            # A weight that was cast for a pass under no_grad would be reused without its gradient.
            torch.set_autocast_cache_enabled(False)
            of_inputs = self.loss.batch_terms(by_view, clips.video_id, clips.present)
        values = {"loss": of_inputs.total, **of_inputs.terms}
        if outputs:
            values |= self.compute_loss(clips, outputs, number)
            values["loss"] = of_inputs.total + values["loss"]
        return values
