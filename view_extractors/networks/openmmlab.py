"""Networks of MMPose and MMDetection, built from the configurations inside their packages.

Both packages import compiled modules that inference never calls. If these are not installed, which saves half
an hour of compiling, empty modules replace them.
"""

from __future__ import annotations

import importlib.util
import sys
import warnings
from collections.abc import Callable, Sequence
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

from view_extractors.networks.checkpoints import load_published
from view_extractors.networks.devices import import_for, placed

if TYPE_CHECKING:
    import torch

_INSTALL = (
    "use `cocon run --sdm conda`; or, in a clone, `make .venv-backends/ready` and name it in `interpreters`"
)
_NOT_NEEDED = ("mmcv._ext", "xtcocotools", "xtcocotools.coco", "xtcocotools.cocoeval", "xtcocotools.mask")


class _NotNeeded(ModuleType):
    """An empty module; its attributes raise an error when they are called."""

    __path__: list[str] = []  # noqa: RUF012  a package, so that its parts can be imported

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name.startswith("__"):
            raise AttributeError(name)

        def missing(*arguments: Any, **options: Any) -> Any:
            raise NotImplementedError(f"{self.__name__}.{name} is not installed")

        return missing


class OpenMMLabNetwork:
    """A network with its published weights and its input format.

    Args:
        package: ``mmpose`` or ``mmdet``.
        config: path of the configuration in the package.
        weights: name of the weights, see :data:`cocon.files.weights.WEIGHTS`.
        device: where it runs.
        in_float32: see :func:`~view_extractors.networks.devices.placed`.

    Attributes:
        module: the network in evaluation mode.
        settings: its configuration.

    Raises:
        CoConError: the packages are not installed.
        AssetError: the weights are not available.
    """

    def __init__(
        self, package: str, config: str, weights: str, device: torch.device, in_float32: Sequence[str] = ()
    ) -> None:
        import_packages()
        from mmengine.config import Config
        from mmengine.registry import DefaultScope

        path = Path(importlib.import_module(package).__path__[0]) / ".mim" / "configs" / config
        self.settings = Config.fromfile(path)
        models = importlib.import_module(f"{package}.registry").MODELS
        with DefaultScope.overwrite_default_scope(package):
            module = models.build(self.settings.model)
        load_published(module, weights)
        self.module = placed(module, device, in_float32)

    def normalise(self, x_BCHW: torch.Tensor) -> torch.Tensor:
        """Normalise RGB pictures, ``float32`` (B, 3, H, W) from 0 to 255, as the network expects."""
        preprocessor = self.settings.model.data_preprocessor
        # The packages read pictures as BGR; a network either takes them so, or has them swapped.
        if not preprocessor.bgr_to_rgb:
            x_BCHW = x_BCHW.flip(1)
        mean, std = (x_BCHW.new_tensor(preprocessor[name]).view(-1, 1, 1) for name in ("mean", "std"))
        return (x_BCHW - mean) / std


def import_packages() -> None:
    """Import MMPose and MMDetection with all their networks.

    Raises:
        CoConError: they are not installed.
    """
    import_for("mmpose", "mmpose", _INSTALL)
    for name in _NOT_NEEDED:
        if name not in sys.modules and importlib.util.find_spec(name) is None:
            sys.modules[name] = _NotNeeded(name)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        import_for("mmpose", "mmpose.models", _INSTALL)
        import_for("mmpose", "mmdet.models", _INSTALL)
