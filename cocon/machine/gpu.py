"""Decides where networks run, by asking torch to compute on each GPU.

A process that computes calls :func:`choose_device`. One that only starts jobs calls :func:`find_gpus`, which
asks in another process and does not import torch.
"""

import contextlib
import functools
import json
import logging
import os
import platform
import subprocess
import sys
import warnings
from collections import Counter
from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import Any

from cocon import system
from cocon.errors import CoConError, ConfigError
from cocon.files import fingerprint, read_json, write_json
from cocon.files.assets import cache_folder
from cocon.machine import gpu_check, gpu_driver
from cocon.machine.gpu_errors import first_line, gibibytes, is_taken
from cocon.machine.gpu_lease import device_order, visible_devices
from cocon.machine.host import processor
from cocon.text.terminal import say
from cocon.versions import __version__

log = logging.getLogger(__name__)

#: these variables decide which torch and which driver a process loads
_SEARCH_PATHS = ("PYTHONPATH", "LD_LIBRARY_PATH")
_PACKAGES = ("torch", "triton", "torchvision", "detectron2", "mmpose", "av", "snakemake")
_PATIENCE = 300  # seconds; torch may come from a slow network disk


@dataclass(frozen=True)
class Card:
    """A GPU that torch computes on.

    Attributes:
        index: its device index in torch.
        name: its model.
        memory: in bytes.
        capability: the compute capability, for instance 8.6.
    """

    index: int
    name: str
    memory: int
    capability: str

    def __str__(self) -> str:
        return f"{self.name} ({gibibytes(self.memory)}, compute capability {self.capability})"

    @property
    def has_bf16(self) -> bool:
        """Whether it has instructions for bfloat16."""
        return float(self.capability) >= 8


@dataclass(frozen=True)
class Survey:
    """The GPUs of this process.

    Attributes:
        cards: the GPUs that work.
        problem: a sentence that says why an installed GPU cannot be used; empty if there is no such GPU.
        cure: what to do about it.
    """

    cards: tuple[Card, ...] = ()
    problem: str = ""
    cure: str = ""

    def __str__(self) -> str:
        if not self.cards:
            return "CPU" if self.problem else "CPU; there is no GPU"
        counted = Counter(str(card) for card in self.cards)
        return "GPU " + ", ".join(kind if n == 1 else f"{n} x {kind}" for kind, n in counted.items())

    @property
    def warning(self) -> str:
        """The problem and its cure in one line; empty if there is none."""
        instead = "the other GPUs are used" if self.cards else "the CPU is used"
        return f"{self.problem}; {instead} instead. To use it: {self.cure}" if self.problem else ""

    def require(self) -> None:
        """Raise a ConfigError, with the reason, unless a GPU works."""
        if not self.cards and self.problem:
            raise ConfigError(self.problem, f"{self.cure}; or {gpu_check.USE_CPU}")
        if not self.cards:
            apple = ", and Apple's (mps) is not used, since it lacks float64" if system.HAS_APPLE_GPU else ""
            raise ConfigError(f"there is no CUDA device{apple}", gpu_check.USE_CPU)

    def hide_unusable(self) -> None:
        """Keep the jobs that this process starts from the GPUs that do not work."""
        if self.cards or self.problem:
            os.environ.update(self.environment())

    def environment(self) -> dict[str, str]:
        """Return the variables that show a new process only the working cards, numbered from 0."""
        names = dict(enumerate(visible_devices()))
        working = (names.get(card.index, str(card.index)) for card in self.cards)
        return {"CUDA_VISIBLE_DEVICES": ",".join(working), **device_order()}


def choose_device(name: str, part: str, rank: int = 0) -> str:
    """Return the device on which this process computes a part of the program: ``cpu`` or ``cuda:N``.

    With ``auto``, a GPU that cannot be used or fails its check gives the CPU and a warning; where it is
    known that there is none, torch is not imported.

    Args:
        name: ``auto``, ``cpu`` or ``cuda``.
        part: a key of :data:`cocon.machine.gpu_check.PARTS`; it is checked at its first use on a GPU.
        rank: the number of the process on its machine; processes take the GPUs in turn.

    Raises:
        ConfigError: ``cuda`` is requested, and no GPU works or the part fails on it.
    """
    if name == "cpu":
        return "cpu"
    survey = ask_torch() if name == "cuda" or "torch" in sys.modules else _unless_known(ask_torch)
    if name == "cuda":
        survey.require()
    warn_once(survey.warning)
    if not survey.cards:
        return "cpu"
    card = survey.cards[rank % len(survey.cards)]
    verdict = gpu_check.verdict_of(part, card.index, str(card))
    if name == "cuda":
        verdict.require()
    warn_once(verdict.warning)
    if verdict.fault:
        return "cpu"
    sys.modules["torch"].cuda.set_device(card.index)  # where Triton and NCCL work
    return f"cuda:{card.index}"


def describe_machine(part: str = "") -> dict[str, Any]:
    """Return the hardware and the versions that this process computes with, for the file of a trial.

    Args:
        part: the key of :data:`cocon.machine.gpu_check.PARTS` that it computes on a GPU; "" if it uses none.

    Raises:
        ConfigError: the GPU could not be checked for this part.
    """
    versions = {name: gpu_check.version_of(name) for name in _PACKAGES}
    machine: dict[str, Any] = {
        "system": platform.platform(),
        "processor": processor(),
        "cocon": __version__,
        "python": platform.python_version(),
        **{name: version for name, version in versions.items() if version},
    }
    if not part:
        return machine
    torch = sys.modules["torch"]
    card = next(card for card in ask_torch().cards if card.index == torch.cuda.current_device())
    verdict = gpu_check.verdict_of(part, card.index, str(card))
    if verdict.skipped and gpu_check.is_on():
        raise ConfigError(
            f"{verdict.subject} could not be checked: {verdict.skipped}",
            "`nvidia-smi` lists other programs that use the GPU, and COCON_GPU_CHECK=0 skips the check",
        )
    return machine | {"gpu": str(card), "driver": gpu_driver.driver_version(), "cuda": torch.version.cuda}


@functools.cache
def warn_once(text: str) -> None:
    """Log a warning, if there is one; a process says each once, also if its workers find the same."""
    if text:
        log.warning("%s", text)


@functools.cache
def ask_torch() -> Survey:
    """Try each GPU in this process."""
    import torch

    with warnings.catch_warnings(record=True) as caught:  # the survey says it, in a sentence
        warnings.simplefilter("always")
        if not torch.cuda.is_available():
            if gpu_driver.hidden() or not (gpu_driver.within_reach() or gpu_driver.plugged_in()):
                return Survey()
            error = first_line(caught[0].message) if caught else "torch finds no GPU"
            return Survey((), *_explained(gpu_driver.hardware(), error))
        cards = []
        problem = ("", "")
        for index in range(torch.cuda.device_count()):
            card = None
            try:
                properties = torch.cuda.get_device_properties(index)
                card = Card(
                    index, properties.name, properties.total_memory, f"{properties.major}.{properties.minor}"
                )
                _run_a_kernel(index)
            except RuntimeError as error:
                if card is None or not is_taken(error):
                    problem = _explained(_hardware_of(card), first_line(error))
                    continue
            cards.append(card)
    return Survey(tuple(cards), *problem)


def _run_a_kernel(index: int) -> None:
    """Compute something on a GPU, since torch calls it available even if it has no kernels for it."""
    sys.modules["torch"].ones(2).to(f"cuda:{index}").mul(2).cpu()


def _hardware_of(card: Card | None) -> gpu_driver.Hardware:
    if card is None:
        return gpu_driver.hardware()
    capability = tuple(map(int, card.capability.split(".")))
    return gpu_driver.Hardware(card.name, gpu_driver.driver_version(), capability)


def _explained(card: gpu_driver.Hardware, error: str) -> tuple[str, str]:
    """Return the problem and the cure for a card on which torch has raised this error."""
    import torch

    reason, cure = gpu_driver.diagnose(card, torch.__version__, torch.version.cuda, error)
    return f"the GPU {card.name}".rstrip() + f" cannot be used: {reason}", cure


def find_gpus(*, again: bool = False) -> Survey:
    """Return the result of :func:`ask_torch` in a new process; with ``again``, ignore the cache."""
    return _unless_known(lambda: _ask_new_process(_setting()), again)


@functools.cache
def _ask_new_process(setting: str) -> Survey:
    """Run :func:`ask_torch` in a new process. The argument only serves as the key of the cache."""
    try:
        return _survey_of(gpu_check.answer_of("cocon.machine.gpu", [], _PATIENCE, **device_order()))
    except (subprocess.SubprocessError, ValueError) as error:
        if not gpu_driver.within_reach():
            return Survey()
        reason = f"the GPU cannot be used: torch failed when it tried it ({gpu_check.last_words(error)})"
        return Survey((), reason, "look at `nvidia-smi`, and reinstall torch")


def _unless_known(ask: Callable[[], Survey], again: bool = False) -> Survey:
    """Call ``ask``, unless the machine is known to have no GPU: importing torch takes seconds."""
    if gpu_driver.hidden():
        return Survey()
    if gpu_driver.within_reach():
        return ask()
    cache_file = cache_folder() / "gpu" / f"none-{_setting()}.json"
    if not again:
        with contextlib.suppress(OSError, ValueError, TypeError, KeyError):
            return _survey_of(read_json(cache_file))
    survey = ask()
    with contextlib.suppress(OSError, CoConError):  # a cache that cannot be written costs only time
        if survey.cards:
            cache_file.unlink(missing_ok=True)
        else:
            write_json(cache_file, asdict(survey))
    return survey


def _setting() -> str:
    """Return a hash of what torch's answer depends on, as far as it is known without torch."""
    variables = [os.environ.get(name) for name in ("CUDA_VISIBLE_DEVICES", *_SEARCH_PATHS)]
    machine = [platform.node(), gpu_driver.plugged_in(), sys.executable, gpu_check.version_of("torch")]
    return fingerprint([*machine, *variables])[:16]


def _survey_of(document: Any) -> Survey:
    return Survey(tuple(Card(**card) for card in document["cards"]), document["problem"], document["cure"])


if __name__ == "__main__":
    say(f"\n{json.dumps(asdict(ask_torch()))}")
