"""Wraps the modules of plugins, and makes an encoder of any of them."""

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from copy import deepcopy
from typing import Any, Self

import torch
from torch import Tensor, nn
from torch.nn.parameter import is_lazy

from cocon.config.schema import Clip, Network, Section
from cocon.config.signature import requested
from cocon.errors import ConfigError
from cocon.models.encoder import EncoderNetwork, build_encoder
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.parts import PARTS, Part
from cocon.registry.plugins import blamed_on
from cocon.registry.views import view_named

#: The blocks in a trial pass. Batch norm needs several, and no other axis is likely to have this length.
TRIAL_BLOCKS = 3
_saved: ContextVar[Mapping[str, Any] | None] = ContextVar("saved", default=None)


class PluginModule(nn.Module):
    """Holds a user's ``module``. Its parts that were built frozen and in evaluation mode stay so."""

    def hold(self, module: object, part: Part) -> None:
        """Take the newly built module of a part.

        Raises:
            ConfigError: it is no module, or the shapes of its weights are not known yet.
        """
        if not isinstance(module, nn.Module):
            raise ConfigError(f"{part} is a {type(module).__name__}, not a torch.nn.Module")
        if lazy := [name for name, weight in module.named_parameters() if is_lazy(weight)]:
            raise ConfigError(f"{part} has the lazy weight {lazy[0]}", "give the layer its input size")
        self.module = module
        # By name, since synchronised batch norm replaces modules.
        self._frozen = [name for name, child in module.named_modules() if _is_frozen(child)]
        self.train()  # pretrained networks often come in evaluation mode

    def train(self, mode: bool = True) -> Self:
        """Set the training mode of all but the frozen parts."""
        super().train(mode)
        for name in self._frozen:
            self.module.get_submodule(name).eval()
        return self


def _is_frozen(module: nn.Module) -> bool:
    weights = list(module.parameters())
    return bool(weights) and not module.training and not any(weight.requires_grad for weight in weights)


class PluginEncoder(PluginModule, EncoderNetwork):
    """A user's module, whose output is checked and given the shape of a map.

    Args:
        channels: channels of the view.
        features: D.
        **settings: the settings of the module, under its registered name.

    Attributes:
        name: its registered name.
        settings: its settings.
        saved: what the module has noted in order to be built again, see :func:`rebuilding`.
    """

    def __init__(self, channels: int, features: int, **settings: Section) -> None:
        super().__init__(channels, features)
        ((self.name, self.settings),) = settings.items()
        part = PARTS["encoder", self.name]
        self.title = str(part)
        stored = dict(_saved.get() or {})
        saved = deepcopy(stored)  # the module may take it apart
        with blamed_on(part.origin.file, f"{part} cannot be built"):
            module = part.code(channels, features, **requested(part.code, saved=saved), **dict(self.settings))
        with blamed_on(part.origin.file, f"{part} has put something into `saved` that JSON cannot store"):
            self.saved = stored or json.loads(json.dumps(saved))
        self.hold(module, part)

    def forward(self, x_FCKHW: Tensor) -> Tensor:
        """Encode blocks in torch's usual memory layout, on which the module's ``view`` may rely."""
        return self.encode(x_FCKHW.contiguous())

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S); a vector becomes a map of one location.

        Raises:
            ConfigError: the module returns something else.
        """
        output = self.module(x_FCKHW)
        expected = (x_FCKHW.shape[0], self.features)
        if isinstance(output, Tensor) and output.dim() in (2, 4) and output.shape[:2] == expected:
            return output if output.dim() == 4 else output[:, :, None, None]
        returned = tuple(output.shape) if isinstance(output, Tensor) else f"a {type(output).__name__}"
        raise ConfigError(
            f"{self.title} maps {tuple(x_FCKHW.shape)} to {returned}, but it must return vectors {expected} "
            f"or maps ({expected[0]}, {self.features}, S, S)",
            f"the axes are the blocks and network.features, which is {self.features}",
        )

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return D, since nothing else is known of the module before it is built."""
        return network.features

    @torch.no_grad()
    def map_size(self, view: str, clip: Clip) -> tuple[int, ...]:
        """Return the height and width of its maps, found by a pass that changes no statistics."""
        was_training = self.training
        device = next(self.parameters()).device
        z_FDSS = self.eval()(torch.zeros(TRIAL_BLOCKS, *block_shape(view, clip), device=device))
        self.train(was_training)
        return tuple(z_FDSS.shape[2:])


@contextmanager
def rebuilding(saved: Mapping[str, Any]) -> Iterator[None]:
    """Give a plugin's encoder that is built in the block what it has ``saved`` in a stored file."""
    token = _saved.set(saved)
    try:
        yield
    finally:
        _saved.reset(token)


def try_encoder(view: str, network: Network, clip: Clip) -> None:
    """Build a plugin's encoder, and pass a few blocks through it on the CPU.

    Args:
        view: the name of the view.
        network: the settings of that view's network.
        clip: the size of its blocks.

    Raises:
        ConfigError: it fails, returns a wrong shape, or cannot learn.
    """
    part = PARTS["encoder", network.encoder]
    x_FCKHW = torch.zeros(TRIAL_BLOCKS, *block_shape(view, clip))
    fault = f"{part} fails on blocks of {view} with the shape {tuple(x_FCKHW.shape)}"
    hint = (
        f"the axes are blocks, channels, clip.frames_per_block, and twice clip.crop.{view_named(view).like}"
    )
    if view_named(view).is_observed:
        hint = "the axes are blocks, channels, time steps, 1 and 1"
    with torch.random.fork_rng(devices=[]), blamed_on(part.origin.file, fault, hint):
        encoder = build_encoder(view_named(view).channels, network)
        encoder(x_FCKHW)
    if not any(weight.requires_grad for weight in encoder.parameters()):
        raise ConfigError(f"{part} has no weights that could be trained", "end it with a linear layer")


def block_shape(view: str, clip: Clip) -> tuple[int, int, int, int]:
    """Return the shape (C, K, H, W) of one block of a view."""
    entry = view_named(view)
    if entry.is_observed:
        return entry.channels, TCN_STEPS, 1, 1
    side = clip.crop_of(view)
    return entry.channels, clip.frames_per_block, side, side


def has_plugins(module: nn.Module) -> bool:
    """Return whether a module holds a user's encoder or term at any depth."""
    return any(isinstance(child, PluginModule) for child in module.modules())
