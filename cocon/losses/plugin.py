"""Builds and calls the loss terms of plugins: functions or modules, of two tensors or of a whole batch."""

import inspect
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

import torch
from torch import Tensor, nn

from cocon.config.schema import Loss
from cocon.config.signature import requested
from cocon.errors import ConfigError
from cocon.losses.clip_vectors import module_name
from cocon.losses.inputs import LossInputs
from cocon.machine.host_to_device import sent
from cocon.models.encoder import EncoderNetwork
from cocon.models.network import ViewNetwork, encode_blocks
from cocon.models.plugin import PluginModule
from cocon.registry.parts import Part
from cocon.registry.plugins import blamed_on
from cocon.registry.pretrainings import PREDICTIONS, TERMS


@dataclass(frozen=True)
class Batch:
    """The B clips of this process, as a term of the batch gets them.

    Attributes:
        inputs: by view, the augmented and normalised clips (B, N, C, K, H, W).
        videos: the id of each clip's video. Several clips of a video follow each other.
        present: by view, which clips have it, ``bool`` (B,). The others show another video in its place.
    """

    inputs: dict[str, Tensor]
    videos: Sequence[str]
    present: dict[str, Tensor]


class ClipEncoder(nn.Module):
    """A view's encoder as terms get it. It shares the trained weights, and has the view's ``channels``."""

    def __init__(self, encoder: EncoderNetwork) -> None:
        super().__init__()
        self.encoder = encoder
        self.channels = encoder.channels

    def forward(self, x_BNCKHW: Tensor) -> Tensor:
        """Return the features (B, N, D, S, S) of N blocks, unit vectors at every location."""
        return encode_blocks(self.encoder, x_BNCKHW)


class PluginTerm(PluginModule):
    """A plugin's term, whose values are checked. A function has an empty ``module``.

    Args:
        part: the term.
        loss: holds its settings.
        networks: the networks that are trained, by view. Only a function of two tensors needs none.

    Raises:
        ConfigError: it cannot be built.
    """

    def __init__(self, part: Part, loss: Loss, networks: Mapping[str, ViewNetwork]) -> None:
        super().__init__()
        self.part = part
        # No submodules, because their weights are not the term's.
        self._encoders = {module_name(view): ClipEncoder(net.encoder) for view, net in networks.items()}
        self._function: Callable[..., Any] | None = None
        settings = {key: value for key, value in loss.added(part.name) if key != "weight"}
        if not inspect.isclass(part.code):
            self._function = partial(part.code, **settings)
            self.hold(nn.Module(), part)
            return
        if not networks:
            raise ConfigError(f"{part} is a module, which only a pretraining of encoders can train")
        features = next(iter(networks.values())).settings.features
        arguments = requested(part.code, features=features, encoders=nn.ModuleDict(self._encoders))
        hint = "before the *, its __init__ may have the parameters `features` and `encoders`"
        with blamed_on(part.origin.file, f"{part} cannot be built", hint):
            module = part.code(**arguments, **settings)
        self.hold(module, part)

    def of_view(self, inputs: LossInputs, view: str) -> Tensor:
        """Return the unweighted value of a term between the predictions, or between the clips, of a view."""
        if TERMS[self.part.name].of == PREDICTIONS:
            a_MD = inputs.all_predictions[view]
            b_MD = inputs.targets[view]
        else:
            a_MD, b_MD = clips_in_pairs(inputs.clips.everyone[view], inputs.clips.videos_C)
        return self.of_rows(a_MD, b_MD, (view, view))

    def of_rows(self, a_MD: Tensor, b_MD: Tensor, views: tuple[str, str]) -> Tensor:
        """Return the unweighted value for unit vectors and their counterparts, which come from ``views``.

        Raises:
            ConfigError: the value is no scalar, or has lost its gradient.
        """
        further = requested(self._function or self.module.forward, views=tuple(map(module_name, views)))
        value: Tensor = (self._function or self.module)(a_MD, b_MD, **further)
        self._check([value], needs_gradient=a_MD.requires_grad and b_MD.requires_grad)
        return value

    def of_batch(
        self,
        inputs: Mapping[str, Tensor],
        videos: Sequence[str],
        present: Mapping[str, Sequence[bool] | Tensor],
    ) -> dict[str, Tensor]:
        """Return the unweighted summands by the names of their curves.

        The arguments are those of a :class:`Batch`, but ``present`` may leave out a view that all clips have.

        Raises:
            ConfigError: there is none, one is no scalar, or all have lost their gradient.
        """
        clips = {}
        masks = {}
        for view, x_BNCKHW in inputs.items():
            has_view_B = torch.as_tensor(present.get(view, [True] * len(videos)))
            # Copies, so that a term may mask in place what other terms read too.
            clips[module_name(view)] = x_BNCKHW.clone()
            masks[module_name(view)] = sent(has_view_B.clone(), x_BNCKHW.device)
        batch = Batch(clips, videos, masks)
        result = (self._function or self.module)(batch, nn.ModuleDict(self._encoders))
        values = result if isinstance(result, Mapping) else {"all": result}
        if not values:
            raise ConfigError(f"{self.part} returns no value for the views {', '.join(inputs)}")
        self._check(list(values.values()), needs_gradient=torch.is_grad_enabled())
        return {name: value.float() for name, value in values.items()}

    @torch.no_grad()
    def after_step(self, progress: float) -> None:
        """Call the module's ``after_step``, if any. ``progress`` is the finished share of all steps."""
        if method := getattr(self.module, "after_step", None):
            method(**requested(method, encoders=nn.ModuleDict(self._encoders), progress=progress))

    def _check(self, values: Sequence[Any], needs_gradient: bool) -> None:
        for value in values:
            if not isinstance(value, Tensor):
                returned = f"a {type(value).__name__}"
            elif value.dim():
                returned = f"the shape {tuple(value.shape)}"
            else:
                continue
            raise ConfigError(f"{self.part} returns {returned}, but it must return a scalar tensor")
        if needs_gradient and not any(value.requires_grad for value in values):
            raise ConfigError(
                f"{self.part} returns a value without a gradient", "compute it with torch alone"
            )


def clips_in_pairs(vectors_BD: Tensor, videos_B: Tensor) -> tuple[Tensor, Tensor]:
    """Divide a batch with two clips of each video into the first and the second ones, (B / 2, D) each."""
    by_video_BD = vectors_BD[videos_B.argsort(stable=True)]
    return by_video_BD[0::2], by_video_BD[1::2]
