"""Calls the loss terms of plugins, which all compare two tensors of corresponding rows."""

from torch import Tensor

from cocon.config.schema import Loss
from cocon.errors import ConfigError
from cocon.registry.parts import Part


def plugin_term(part: Part, a_MD: Tensor, b_MD: Tensor, loss: Loss) -> Tensor:
    """Return the unweighted value of a plugin's term.

    Args:
        part: the term.
        a_MD: unit vectors.
        b_MD: the counterpart of each.
        loss: holds the term's settings.

    Raises:
        ConfigError: the value is no scalar, or has lost its gradient.
    """
    settings = {key: value for key, value in getattr(loss, part.name) if key != "weight"}
    value = part.code(a_MD, b_MD, **settings)
    if not isinstance(value, Tensor) or value.dim():
        found = (
            f"the shape {tuple(value.shape)}" if isinstance(value, Tensor) else f"a {type(value).__name__}"
        )
        raise ConfigError(f"{part} returns {found}, but it must return a scalar tensor")
    if a_MD.requires_grad and not value.requires_grad:
        raise ConfigError(f"{part} returns a value without a gradient", "compute it with torch alone")
    return value


def clips_in_pairs(vectors_BD: Tensor, videos_B: Tensor) -> tuple[Tensor, Tensor]:
    """Divide a batch with two clips of each video into the first and the second ones, (B / 2, D) each."""
    by_video_BD = vectors_BD[videos_B.argsort(stable=True)]
    return by_video_BD[0::2], by_video_BD[1::2]
