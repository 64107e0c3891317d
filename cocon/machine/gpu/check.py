"""Compares what a GPU computes with what the CPU computes, before a part of the program first uses it.

Each part is tried in a process of its own, since an error of CUDA can spoil a process for good. That happens
before the job opens the card, which may admit only one process. A pass is kept in the cache for that card,
driver and versions; a fault is tried again at each use. ``COCON_GPU_CHECK=0`` trusts the GPU unchecked.
"""

import contextlib
import functools
import importlib.metadata
import json
import logging
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from logging.handlers import BufferingHandler
from typing import Any, Literal

from cocon import system
from cocon.errors import CoConError, ConfigError
from cocon.files import file_lock, fingerprint, read_json, write_json
from cocon.files.assets import cache_folder
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.errors import first_line, is_taken
from cocon.text.messages import set_up
from cocon.text.terminal import say
from cocon.versions import __version__

USE_CPU = "set device to cpu (in a run, `--config device=cpu`), which is far slower"
_CURE = "If that stays, update the driver and run `cocon gpu`, or leave the card out of CUDA_VISIBLE_DEVICES"
_PATIENCE = 600  # seconds; Triton compiles its kernels meanwhile

Trial = Callable[[Any], Sequence[Any]]
"""Computes a small example on a device of torch; its results are arrays or tensors of the host."""

#: the parts of the program that use a GPU, with their names in messages
PARTS = {
    "flow": "TV-L1 flow",
    "persons": "MoveNet with selfie segmentation",
    "convolutions": "inference in half precision",
    "published": "a pretrained model",
    "training": "a training step",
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
        half_fault: why it may only compute in float32 there; empty if half precision works.
        slower: the warnings of fused kernels that plain torch stands in for.
        skipped: why it could not be tried; then it is trusted, and tried again at its next use.
    """

    subject: str = ""
    apart: float | None = None
    fault: str = ""
    half_fault: str = ""
    slower: Sequence[str] = ()
    skipped: str = ""

    @property
    def warning(self) -> str:
        """A fault, its consequence and its cure; empty if there is none."""
        if self.fault:
            return f"{self.subject} fails its check: {self.fault}; it runs on another GPU or the CPU. {_CURE}"
        consequence = f"it computes in float32. {_CURE}"
        return self.half_fault and f"{self.subject} fails in half precision: {self.half_fault}; {consequence}"

    def require(self) -> None:
        """Raise a ConfigError if the part has failed."""
        if self.fault:
            hint = f"the next run tries again, and COCON_GPU_CHECK=0 skips the check. {_CURE}; or {USE_CPU}"
            raise ConfigError(f"{self.subject} fails its check: {self.fault}", hint)


class Precision:
    """Whether this process may compute in ``half`` precision on its GPU; a failure there turns that off."""

    half = True


def is_on() -> bool:
    """Return whether GPUs are checked before they are used."""
    return os.environ.get("COCON_GPU_CHECK") != "0"


@functools.cache
def verdict_of(
    part: str, card: Card, again: Literal["never", "if slower", "always"] = "if slower"
) -> Verdict:
    """Return the verdict on a key of :data:`PARTS`, from the cache or from a trial that takes a few seconds.

    ``again`` says when a kept pass is tried again; "always" also ignores ``COCON_GPU_CHECK``.
    """
    if again != "always" and not is_on():
        return Verdict(skipped="COCON_GPU_CHECK is 0")
    versions = [card.driver, sys.prefix, __version__, version_of("torch"), version_of("triton")]
    path = cache_folder() / "gpu" / f"{part}-{fingerprint([card.identity, str(card), *versions])[:16]}.json"
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError, CoConError):  # a cache that cannot be written costs only time
            stack.enter_context(file_lock(path.with_suffix(".lock")))
        with contextlib.suppress(OSError, ValueError, TypeError):
            kept = Verdict(**read_json(path))
            if again == "never" or (again == "if slower" and not kept.slower):
                return kept
        verdict = replace(try_part(part, f"cuda:{card.index}"), subject=f"{PARTS[part]} on the GPU {card}")
        with contextlib.suppress(OSError, CoConError):
            if verdict.fault:
                path.unlink(missing_ok=True)
            elif not verdict.skipped:
                write_json(path, asdict(verdict))
    return verdict


def try_part(part: str, device: str) -> Verdict:
    """Return the verdict that :func:`serve` gives in a new process."""
    program = "cocon.training.trial" if part == "training" else "view_extractors.gpu_trials"
    try:
        return Verdict(**answer_of(program, [part, device], _PATIENCE))
    except (subprocess.SubprocessError, ValueError) as error:
        # A segmentation fault or an abort is the driver's doing; a signal from outside or an import is not.
        crashed = -getattr(error, "returncode", 0) in system.CRASH_SIGNALS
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
        if device != "cpu":
            torch.cuda.set_device(device)
        actual = trial(torch.device(device))
    except Exception as error:
        reason = first_line(error)
        return Verdict(skipped=reason) if is_taken(error) else Verdict(fault=reason)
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
    part, device = sys.argv[1:]
    warned = BufferingHandler(capacity=100)
    set_up(logging.WARNING, warned)
    verdict = compare(trials[part], device)
    if verdict.fault:
        Precision.half = False
        in_float32 = compare(trials[part], device)
        if in_float32.apart is not None and not in_float32.fault:
            verdict = replace(in_float32, half_fault=verdict.fault)
    verdict = replace(verdict, slower=[record.getMessage() for record in warned.buffer])
    say(f"\n{json.dumps(asdict(verdict))}")
