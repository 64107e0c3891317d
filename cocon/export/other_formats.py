"""The formats in which an export also holds its networks, for programs that run without CoCon."""

import logging
from collections.abc import Mapping
from pathlib import Path

from cocon.errors import ConfigError
from cocon.export import program, torchvision_weights
from cocon.export.config import EncoderConfig, Format
from cocon.export.embedder import Embedder

log = logging.getLogger(__name__)

#: Each module has a ``SUFFIX`` and the functions ``why_not``, ``write`` and ``usage``.
_FORMATS = {"pt2": program, "torchvision": torchvision_weights}


def write_networks(
    folder: Path, file_format: Format, embedders: Mapping[str, Embedder], config: EncoderConfig
) -> None:
    """Write a file for each view that the format can hold, and say why it cannot hold the others.

    Raises:
        CoConError: it can hold none, or torch cannot export a network.
    """
    module = _FORMATS[file_format]
    reasons = {view: reason for view in config.views if (reason := module.why_not(config, view))}
    if len(reasons) == len(config.views):
        view, reason = next(iter(reasons.items()))
        hint = "--format pt2 takes any network of pictures" if file_format == "torchvision" else ""
        raise ConfigError(f"{view} cannot be exported as {file_format}: {reason}", hint)
    for view, embedder in embedders.items():
        if view in reasons:
            log.warning("there is no %s%s: %s", view, module.SUFFIX, reasons[view])
        else:
            module.write(folder / f"{view}{module.SUFFIX}", embedder, config, view)


def usage(folder: Path, file_format: Format, config: EncoderConfig) -> str:
    """Return Markdown on how to use the files that :func:`write_networks` has put into ``folder``."""
    module = _FORMATS[file_format]
    views = [view for view in config.views if not module.why_not(config, view)]
    return "\n".join(module.usage(config, view, folder / f"{view}{module.SUFFIX}") for view in views)
