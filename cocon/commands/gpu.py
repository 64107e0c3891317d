"""Say whether the GPUs of this machine work, by comparing their results with the CPU's.

Later runs rely on this check. Put the output into a bug report.

Examples:
    cocon gpu
    srun --gpus=1 cocon gpu
"""

import argparse
import os
import platform

from cocon.errors import CoConError
from cocon.machine.gpu import check
from cocon.machine.gpu.cards import device_order, listed_cards
from cocon.machine.gpu.choice import find_gpus
from cocon.text.terminal import say
from cocon.versions import __version__

_PACKAGES = ("torch", "triton", "transformers", "nvidia-cudnn-cu13", "nvidia-cudnn-cu12")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare nothing: the command has no arguments."""


def run(args: argparse.Namespace) -> None:
    """Print versions, GPUs and verdicts.

    Raises:
        CoConError: no GPU works, or a part fails on one.
    """
    installed = [f"{name} {version}" for name in _PACKAGES if (version := check.version_of(name))]
    say(", ".join([f"cocon {__version__}", f"Python {platform.python_version()}", *installed]))
    say(f"{platform.platform()}, NVIDIA driver {next((card.driver for card in listed_cards()), 'not found')}")
    say(f"CUDA_VISIBLE_DEVICES: {os.environ.get('CUDA_VISIBLE_DEVICES', 'not set') or 'empty'}")
    gpus = find_gpus()
    gpus.require("CoCon uses the CPU by itself; if you expect a GPU, see `nvidia-smi` and the lines above")
    if gpus.problem:
        say(gpus.warning)
    os.environ.update(device_order())  # as in the survey
    failed = 0
    for card in gpus.cards:
        say(f"GPU {card.index}: {card}")
        for part, title in check.PARTS.items():
            verdict = check.verdict_of(part, card, "always")
            failed += bool(verdict.fault)
            say("\n    ".join([f"  {title}: {_outcome(verdict)}", *verdict.slower]))
    if failed:
        raise CoConError(
            f"{failed} check{'s' * (failed > 1)} failed",
            "with `device: auto` these parts run on the CPU; please report the lines above",
        )


def _outcome(verdict: check.Verdict) -> str:
    if verdict.fault:
        return f"FAILED: {verdict.fault}"
    if verdict.half_fault:
        return f"ok in float32 only; in half precision, {verdict.half_fault}"
    return f"not tried: {verdict.skipped}" if verdict.skipped else f"ok, {verdict.apart:.0e} from the CPU"
