"""Makes an encoder of any ``nn.Module`` that a plugin has registered, and tries it out."""

import torch
from torch import Tensor, nn

from cocon.config.schema import Clip, Network, Section
from cocon.errors import ConfigError
from cocon.models.encoder import EncoderNetwork, build_encoder
from cocon.registry.parts import PARTS
from cocon.registry.plugins import blamed_on
from cocon.registry.views import view_named

#: The blocks in a trial pass. Batch norm needs several, and no other axis is likely to have this length.
_TRIAL_BLOCKS = 3


class PluginEncoder(EncoderNetwork):
    """A user's module, whose output is checked and given the shape of a map.

    Args:
        channels: channels of the view.
        features: D.
        **settings: the settings of the module, under its registered name.
    """

    def __init__(self, channels: int, features: int, **settings: Section) -> None:
        super().__init__(channels, features)
        ((name, section),) = settings.items()
        part = PARTS["encoder", name]
        self.title = str(part)
        with blamed_on(part.origin.file, f"{part} cannot be built"):
            self.module = part.code(channels, features, **dict(section))
        if not isinstance(self.module, nn.Module):
            raise ConfigError(f"{part} is a {type(self.module).__name__}, and no torch.nn.Module")
        self.train()  # pretrained networks often come in evaluation mode

    def forward(self, x_FCKHW: Tensor) -> Tensor:
        """Encode blocks in torch's usual memory layout, on which the module's ``view`` may rely."""
        z_FDSS = self.encode(x_FCKHW.contiguous())
        if not (self.training and torch.is_grad_enabled()):
            return z_FDSS
        # Other processes wait for the gradient of every weight, also of a head that the module never calls.
        return z_FDSS + 0 * sum(weight.sum() for weight in self.parameters() if weight.requires_grad)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S); a vector becomes a map of one location.

        Raises:
            ConfigError: the module returns something else.
        """
        output = self.module(x_FCKHW)
        expected = (x_FCKHW.shape[0], self.features)
        if isinstance(output, Tensor) and output.dim() in (2, 4) and output.shape[:2] == expected:
            return output if output.dim() == 4 else output[:, :, None, None]
        found = tuple(output.shape) if isinstance(output, Tensor) else f"a {type(output).__name__}"
        raise ConfigError(
            f"{self.title} maps {tuple(x_FCKHW.shape)} to {found}, but it must return vectors {expected} or "
            f"maps ({expected[0]}, {self.features}, S, S)",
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
        z_FDSS = self.eval()(_trial_blocks(view, clip).to(device))
        self.train(was_training)
        return tuple(z_FDSS.shape[2:])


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
    x_FCKHW = _trial_blocks(view, clip)
    fault = f"{part} fails on blocks of {view} with the shape {tuple(x_FCKHW.shape)}"
    hint = f"the axes are blocks, channels, clip.frames_per_block, and twice clip.crop.{view}"
    with torch.random.fork_rng(devices=[]), blamed_on(part.origin.file, fault, hint):
        z_FDSS = build_encoder(view_named(view).channels, network)(x_FCKHW)
    if not z_FDSS.requires_grad:
        raise ConfigError(f"{part} has no weights that could be trained", "end it with a linear layer")


def _trial_blocks(view: str, clip: Clip) -> Tensor:
    side = clip.crop_of(view)
    return torch.zeros(_TRIAL_BLOCKS, view_named(view).channels, clip.frames_per_block, side, side)
