"""Compares what a GPU computes with what the CPU computes, before a part of the program first uses it.

Each part is tried in a process of its own, since an error of CUDA can spoil a process for good. Verdicts are
kept in the cache by card, driver and versions. ``COCON_GPU_CHECK=0`` trusts the GPU unchecked.
"""

import contextlib
import functools
import importlib.metadata
import json
import logging
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from logging.handlers import BufferingHandler
from typing import Any

from cocon import system
from cocon.errors import CoConError, ConfigError
from cocon.files import file_lock, fingerprint, read_json, write_json
from cocon.files.assets import cache_folder
from cocon.machine.gpu_driver import driver_version
from cocon.machine.gpu_errors import first_line, is_taken
from cocon.text.messages import set_up
from cocon.text.terminal import say
from cocon.versions import __version__

USE_CPU = "set device to cpu (in a run, `--config device=cpu`), which is far slower"
_PATIENCE = 600  # seconds; Triton compiles its kernels meanwhile

Trial = Callable[[Any], Sequence[Any]]
"""Computes a small example on a device of torch; its results are arrays or tensors of the host."""


@dataclass(frozen=True)
class Part:
    """A part of the program that uses a GPU.

    Attributes:
        title: its name in messages.
        program: the module that calls :func:`serve` with its trial.
    """

    title: str
    program: str = "view_extractors.gpu_trials"


PARTS = {
    "flow": Part("TV-L1 flow"),
    "persons": Part("MoveNet with selfie segmentation"),
    "convolutions": Part("inference in half precision"),
    "published": Part("a pretrained model"),
    "training": Part("a training step", "cocon.training.trial"),
}
#: The largest error relative to the CPU's result. bfloat16 rounds a product by 0.4 %; a faulty kernel
#: gives zeros, noise or NaN, which is 1 or more.
TOLERANCE = 0.1


@dataclass(frozen=True)
class Verdict:
    """The result of checking a part of the program on a GPU.

    Attributes:
        subject: the part and the card, in words.
        apart: the relative error, see :data:`TOLERANCE`; None if there was nothing to compare.
        fault: why the part must not use the card; empty if it may.
        slower: the warnings of fused kernels that plain torch stands in for.
        skipped: why it could not be tried; then it is trusted, and tried again at its next use.
        taken: whether that is because the GPU is full or busy.
    """

    subject: str = ""
    apart: float | None = None
    fault: str = ""
    slower: Sequence[str] = ()
    skipped: str = ""
    taken: bool = False

    @property
    def warning(self) -> str:
        """The fault and its consequence; empty if there is none."""
        return f"{self._failure}; it runs on the CPU. `cocon gpu` reruns the check" if self.fault else ""

    def require(self) -> None:
        """Raise a ConfigError if the part has failed."""
        if self.fault:
            raise ConfigError(
                self._failure,
                f"`cocon gpu` reruns the check, and COCON_GPU_CHECK=0 skips it; or {USE_CPU}",
            )

    @property
    def _failure(self) -> str:
        return f"{self.subject} fails its check: {self.fault}"


def is_on() -> bool:
    """Return whether GPUs are checked before they are used."""
    return os.environ.get("COCON_GPU_CHECK") != "0"


@functools.cache
def verdict_of(part: str, index: int, card: str, *, again: bool = False) -> Verdict:
    """Return the verdict on a part, from the cache or from a trial that takes a few seconds.

    Args:
        part: a key of :data:`PARTS`.
        index: torch's number of the GPU.
        card: its description.
        again: try it, whatever the cache and ``COCON_GPU_CHECK`` say.
    """
    if not again and not is_on():
        return Verdict(skipped="COCON_GPU_CHECK is 0")
    compiler = os.environ.get("CC") or shutil.which("gcc") or shutil.which("clang")  # Triton needs one
    versions = [sys.prefix, __version__, version_of("torch"), version_of("triton"), bool(compiler)]
    path = cache_folder() / "gpu" / f"{part}-{fingerprint([card, driver_version(), *versions])[:16]}.json"
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError, CoConError):  # a cache that cannot be written costs only time
            stack.enter_context(file_lock(path.with_suffix(".lock")))
        if not again:
            with contextlib.suppress(OSError, ValueError, TypeError):
                return Verdict(**read_json(path))
        verdict = replace(_try(part, index), subject=f"{PARTS[part].title} on the GPU {card}")
        if not verdict.skipped:
            with contextlib.suppress(OSError, CoConError):
                write_json(path, asdict(verdict))
    return verdict


def _try(part: str, index: int) -> Verdict:
    try:
        return Verdict(**answer_of(PARTS[part].program, [part, f"cuda:{index}"], _PATIENCE))
    except (subprocess.SubprocessError, ValueError) as error:
        # A segmentation fault or an abort is the driver's doing; a signal from outside or an import is not.
        crashed = (
            isinstance(error, subprocess.CalledProcessError) and -error.returncode in system.CRASH_SIGNALS
        )
        return Verdict(fault=last_words(error)) if crashed else Verdict(skipped=last_words(error))


def answer_of(module: str, arguments: Sequence[str], seconds: float, **environment: str) -> Any:
    """Run a module in a new process, and return the JSON in the last line of its output.

    Args:
        module: the dotted name of the module. It uses its GPUs without checking them.
        arguments: its command line.
        seconds: the time limit.
        **environment: further environment variables.

    Raises:
        subprocess.SubprocessError: it failed, or took longer.
        ValueError: it printed something else.
    """
    done = subprocess.run(
        [sys.executable, "-P", "-m", module, *arguments],
        env=os.environ | environment | {"COCON_GPU_CHECK": "0"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        timeout=seconds,
        check=True,
    )
    return json.loads(done.stdout.strip().rpartition("\n")[2])


def last_words(error: Exception) -> str:
    """Return one line that says why :func:`answer_of` has failed."""
    if isinstance(error, subprocess.TimeoutExpired):
        return f"no answer within {error.timeout:.0f} s"
    if isinstance(error, subprocess.CalledProcessError):
        if error.returncode < 0:
            return signal.strsignal(-error.returncode) or f"signal {-error.returncode}"
        return str(error.stderr).strip().rpartition("\n")[2]
    return first_line(error)


def version_of(package: str) -> str:
    """Return the installed version of a package without importing it, or "" if it is missing."""
    try:
        return importlib.metadata.version(package)
    except importlib.metadata.PackageNotFoundError:
        return ""


def compare(trial: Trial, device: str) -> Verdict:
    """Run a trial on the CPU and on a device, in this process."""
    import torch

    try:
        expected = trial(torch.device("cpu"))
    except Exception as error:  # a missing package or missing weights: not the GPU's fault
        return Verdict(skipped=first_line(error))
    try:
        actual = trial(torch.device(device))
    except Exception as error:
        reason = first_line(error)
        return Verdict(skipped=reason, taken=True) if is_taken(error) else Verdict(fault=reason)
    errors = []
    for on_device, on_cpu in zip(actual, expected, strict=True):
        reference = torch.as_tensor(on_cpu).double()
        difference = torch.as_tensor(on_device).double() - reference
        errors.append(difference.norm() / reference.norm())
    relative_error = torch.stack(errors).max()
    if not relative_error.isfinite():
        return Verdict(fault="its result is not finite")
    fault = f"its result differs from the CPU's by {relative_error:.0%}" if relative_error > TOLERANCE else ""
    return Verdict(apart=float(relative_error), fault=fault)


def serve(trials: Mapping[str, Trial]) -> None:
    """Print the verdict on the part and the device that the command line names."""
    import torch

    part, device = sys.argv[1:]
    if device != "cpu":
        torch.cuda.set_device(device)
    warned = BufferingHandler(capacity=100)
    set_up(logging.WARNING, warned)
    verdict = compare(trials[part], device)
    verdict = replace(verdict, slower=[record.getMessage() for record in warned.buffer])
    say(f"\n{json.dumps(asdict(verdict))}")
