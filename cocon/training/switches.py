"""Precision, memory layout and compilation of a training, from its settings and device."""

from __future__ import annotations

import contextlib
import functools
import logging
import platform
from dataclasses import dataclass
from typing import Any, Literal

import torch
from torch import nn

from cocon.config.schema import Pretraining, Training
from cocon.errors import ConfigError
from cocon.machine.gpu.check import Precision
from cocon.machine.host_to_device import Pinning

log = logging.getLogger(__name__)

_COMPILATIONS = 32


@dataclass(frozen=True)
class Switches:
    """The options for speed that a training uses on its device.

    Attributes:
        amp: mixed precision: the data type of convolutions.
        tf32: whether a GPU rounds the factors of float32 products to 10 bits of mantissa.
        channels_last_3d: whether weights of convolutions have their channels last in memory.
        fused: whether a step of the optimiser is one kernel.
        pinned: whether batches are in pinned memory, which a GPU reads without blocking.
        compiled: whether training steps run the networks through torch.compile.
    """

    amp: Literal["off", "bf16", "fp16"] = "off"
    tf32: bool = False
    channels_last_3d: bool = False
    fused: bool = False
    pinned: bool = False
    compiled: bool = False

    @classmethod
    def of(cls, settings: Training, device: torch.device) -> Switches:
        """Resolve settings for a device. bf16 is used only where the hardware has instructions for it.

        Raises:
            ConfigError: for ``compile`` with reduced precision on a CPU: there oneDNN's weight gradients are
                wrong (see :mod:`cocon.models.conv3d`), and a compiled network cannot avoid them.
        """
        gpu = device.type != "cpu"
        amp = settings.amp
        if (gpu and not Precision.half) or (amp == "auto" and not gpu):
            amp = "off"
        elif amp in ("auto", "bf16") and not _has_bf16(device):
            _say_no_bf16(device)
            amp = "off"
        elif amp == "auto":
            amp = "bf16"
        if settings.compile and amp != "off" and not gpu:
            raise ConfigError(
                f"compile and amp '{amp}' cannot be combined on a CPU: oneDNN's gradients are wrong",
                "turn one of the two off",
            )
        layout = settings.channels_last_3d
        muon = isinstance(settings, Pretraining) and settings.optimiser == "muon"  # has no fused kernel
        return cls(
            amp=amp,
            tf32=gpu and settings.tf32,
            channels_last_3d=gpu if layout is None else layout,
            fused=gpu and settings.fused_optimiser and not muon,
            pinned=gpu and settings.pin_memory,
            compiled=settings.compile,
        )

    def __str__(self) -> str:
        parts = {
            "float32" if self.amp == "off" else self.amp: True,
            "TF32": self.tf32,
            "channels last": self.channels_last_3d,
            "fused optimiser": self.fused,
            "pinned memory": self.pinned,
            "compiled": self.compiled,
        }
        return ", ".join(name for name, on in parts.items() if on)

    def apply(self, network: nn.Module, device: torch.device) -> None:
        """Prepare a network, in place, and the device for the whole process.

        Activations have their channels last in any case; ``channels_last_3d`` gives the weights of the
        convolutions the same layout, so that they are not reordered in every step.
        """
        if device.type == "cuda":
            torch.backends.cuda.matmul.allow_tf32 = self.tf32
            torch.backends.cudnn.allow_tf32 = self.tf32
            Pinning.is_on = self.pinned
        if self.channels_last_3d:
            for parameter in network.parameters():
                if parameter.dim() in (4, 5):
                    layout = torch.channels_last if parameter.dim() == 4 else torch.channels_last_3d
                    parameter.data = parameter.data.contiguous(memory_format=layout)

    def compile(self, network: nn.Module) -> None:
        """If ``compiled``, let a network run torch.compile's code, but within :meth:`stepping` only."""
        if self.compiled:
            # Every view has one size; without this the second view's size makes the code dynamic, and
            # that fails. There is one compilation per view. By blocks it would take half as long (117 s, not
            # 232), but every step would be slower (8.1 s, not 7.8).
            network.compile(dynamic=False)
            allow_compilations(torch._dynamo.config)
            torch.compiler.set_stance("force_eager")

    def stepping(self) -> contextlib.AbstractContextManager[object]:
        """Return the context of a training step, outside which nothing is compiled.

        Evaluation has batches of many sizes, and each would be compiled.
        """
        return torch.compiler.set_stance("default") if self.compiled else contextlib.nullcontext()


def allow_compilations(config: Any) -> None:
    """Let torch.compile keep the code of every view; torch 2.6 has another name for the limit."""
    name = "recompile_limit" if hasattr(config, "recompile_limit") else "cache_size_limit"
    setattr(config, name, max(getattr(config, name), _COMPILATIONS))


@functools.cache  # once in a process
def _say_no_bf16(device: torch.device) -> None:
    if device.type == "cpu":
        log.info("computing in float32: this processor has no instructions for bf16")
        return
    has_tensor_cores = torch.cuda.get_device_capability(device) >= (7, 0)
    log.info(
        "computing in float32: this GPU has no instructions for bf16. With `amp: fp16` in the recipe, the "
        "activations would take about half the memory%s; its accuracy has not been measured",
        ", and convolutions would use any tensor cores" if has_tensor_cores else "",
    )


def _has_bf16(device: torch.device) -> bool:
    """Return whether a device has instructions for bf16; emulating them is up to 14 times slower."""
    if device.type == "cuda":
        return torch.cuda.get_device_capability(device) >= (8, 0)
    if platform.machine() in {"arm64", "aarch64"}:
        # torch for macOS has no oneDNN, and so lacks its operators.
        return bool(torch.backends.mkldnn.is_available() and torch.ops.mkldnn._is_mkldnn_bf16_supported())
    return bool(torch.cpu._is_avx512_bf16_supported())
