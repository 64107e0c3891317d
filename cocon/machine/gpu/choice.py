"""Decides where networks run. No card is opened but the one that is chosen.

A process that computes calls :func:`choose_device`. One that only starts jobs calls :func:`find_gpus`, which
asks in another process and does not import torch.
"""

import functools
import json
import logging
import os
import platform
import re
import subprocess
import sys
import warnings
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from cocon import system
from cocon.errors import ConfigError
from cocon.machine.gpu import builds, cards, check
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.errors import first_line, sharing_jobs
from cocon.machine.host import processor
from cocon.text.terminal import say
from cocon.versions import __version__

log = logging.getLogger(__name__)

_PACKAGES = ("torch", "triton", "torchvision", "detectron2", "mmpose", "av", "snakemake")
_PATIENCE = 300  # seconds; torch may come from a slow network disk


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

    def require(self, hint_without_gpu: str = check.USE_CPU) -> None:
        """Raise a ConfigError, with the reason, unless a GPU works."""
        if not self.cards and self.problem:
            raise ConfigError(self.problem, f"{self.cure}; or {check.USE_CPU}")
        if not self.cards:
            apple = ", and Apple's (mps) is not used, since it lacks float64" if system.HAS_APPLE_GPU else ""
            raise ConfigError(f"there is no CUDA device{apple}", hint_without_gpu)

    def hide_unusable(self) -> None:
        """Show the processes that this one starts only the working cards, which they number from 0."""
        if self.cards or self.problem:
            working = ",".join(_device_of(card.index) for card in self.cards)
            os.environ.update(cards.device_order(), CUDA_VISIBLE_DEVICES=working)


def choose_device(name: str, part: str, rank: int | None = None) -> str:
    """Return the device on which this process computes a part of the program: ``cpu`` or ``cuda:N``.

    With ``auto``, a GPU that cannot be used or fails its check gives the CPU and a warning. On a machine
    without a sign of a GPU, torch is not imported.

    Args:
        name: ``auto``, ``cpu`` or ``cuda``.
        part: a key of :data:`cocon.machine.gpu.check.PARTS`; it is checked at its first use on a card.
        rank: the number of the process among several of a machine, which take the GPUs in turn. A single
            process takes the sound card with the most free memory.

    Raises:
        ConfigError: ``cuda`` is requested, and no GPU works or the part fails on it.
    """
    if name == "cpu":
        return "cpu"
    is_worth_asking = name == "cuda" or "torch" in sys.modules or cards.within_reach()
    survey = ask_torch() if is_worth_asking else _without_driver()
    if name == "cuda":
        survey.require()
    warn_once(survey.warning)
    if not survey.cards:
        return "cpu"
    emptiest_first = sorted(survey.cards, key=lambda card: -card.free)
    candidates = emptiest_first if rank is None else [survey.cards[rank % len(survey.cards)]]
    for card in candidates:
        verdict = check.verdict_of(part, card, "never")
        if name == "cuda" and card is candidates[-1]:
            verdict.require()
        warn_once(verdict.warning)
        if not verdict.fault:
            check.Precision.half &= not verdict.half_fault
            sys.modules["torch"].cuda.set_device(card.index)  # where Triton and NCCL work
            return f"cuda:{card.index}"
    return "cpu"


def free_memory(device: object) -> int:
    """Return the bytes that this process may still allocate on its GPU, within its share of the card."""
    cuda = sys.modules["torch"].cuda
    free, total = cuda.mem_get_info(device)
    within_reach = min(free + cuda.memory_reserved(device), total // sharing_jobs())
    return int(within_reach - cuda.memory_allocated(device))


def describe_machine(part: str = "") -> dict[str, Any]:
    """Return the hardware and the versions that this process computes with, for the file of a trial.

    Args:
        part: the key of :data:`cocon.machine.gpu.check.PARTS` that it computes on a GPU; "" if it uses none.

    Raises:
        ConfigError: the GPU could not be checked for this part.
    """
    versions = {name: check.version_of(name) for name in _PACKAGES}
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
    verdict = check.verdict_of(part, card, "never")
    if verdict.skipped and check.is_on():
        raise ConfigError(
            f"{verdict.subject} could not be checked: {verdict.skipped}",
            "`nvidia-smi` lists other programs that use the GPU, and COCON_GPU_CHECK=0 skips the check",
        )
    return machine | {"gpu": str(card), "driver": card.driver, "cuda": torch.version.cuda}


@functools.cache
def warn_once(text: str) -> None:
    """Log a warning, if there is one; a process says each once, also if its workers find the same."""
    if text:
        log.warning("%s", text)


@functools.cache  # or a process would avoid the card that it has begun to fill
def ask_torch() -> Survey:
    """Return the GPUs that torch sees in this process and has kernels for."""
    import torch

    def explained(card: Card, error: str) -> tuple[str, str]:
        reason, cure = builds.diagnose(card, torch.__version__, torch.version.cuda, error)
        return f"the GPU {card.name}".rstrip() + f" cannot be used: {reason}", cure

    with warnings.catch_warnings(record=True) as caught:  # the survey says it, in a sentence
        warnings.simplefilter("always")
        try:
            count = torch.cuda.device_count() if torch.cuda.is_available() else 0
            listed = cards.listed_cards() if count else []
            seen = [_card(index, torch.cuda.get_device_properties(index), listed) for index in range(count)]
            error = first_line(caught[0].message) if caught else "torch finds no GPU"
        except RuntimeError as failure:
            seen = []
            error = first_line(failure)
    if not seen and (cards.within_reach() or cards.plugged_in()):
        return Survey((), *explained(cards.card_called(_device_of(0), cards.listed_cards()), error))
    working = tuple(card for card in seen if _has_kernels(card, torch.cuda.get_arch_list()))
    for card in set(seen).difference(working):
        return Survey(working, *explained(card, "no kernel image"))
    return Survey(working)


def _card(index: int, properties: Any, listed: Sequence[Card]) -> Card:
    """Complete what torch knows of a card with what the driver lists."""
    name = f"GPU-{properties.uuid}" if hasattr(properties, "uuid") else _device_of(index)
    card = cards.card_called(name, listed)
    if not card.identity:  # as a MIG slice
        card = Card(identity=f"{name}@{platform.node()}", driver=listed[0].driver if listed else "")
    capability = f"{properties.major}.{properties.minor}"
    return replace(
        card, index=index, name=properties.name, memory=properties.total_memory, capability=capability
    )


def _device_of(index: int) -> str:
    """Return what ``CUDA_VISIBLE_DEVICES`` calls the card with this index in torch."""
    return dict(enumerate(cards.visible_devices())).get(index, str(index))


def _has_kernels(card: Card, architectures: Sequence[str]) -> bool:
    """Return whether one of torch's targets, such as ``sm_80`` or ``compute_90``, runs on a card.

    Machine code runs on later cards of its generation, and the driver compiles PTX for all later ones.
    """
    own = round(10 * float(card.capability))
    targets = re.findall(r"(sm|compute)_(\d+)", " ".join(architectures))  # AMD's have other names
    older = [(kind, int(number)) for kind, number in targets if int(number) <= own]
    return not targets or any(kind == "compute" or number // 10 == own // 10 for kind, number in older)


@functools.cache
def find_gpus() -> Survey:
    """Return the result of :func:`ask_torch` in a new process, unless there is no sign of a GPU."""
    if not cards.within_reach():
        return _without_driver()
    try:
        found = check.answer_of("cocon.machine.gpu.choice", [], _PATIENCE, **cards.device_order())
    except (subprocess.SubprocessError, ValueError) as error:
        reason = f"the GPU cannot be used: torch failed when it tried it ({check.last_words(error)})"
        return Survey((), reason, "look at `nvidia-smi`, and reinstall torch")
    return Survey(tuple(Card(**card) for card in found["cards"]), found["problem"], found["cure"])


def _without_driver() -> Survey:
    if not cards.plugged_in():
        return Survey()
    return Survey((), "the GPU cannot be used: NVIDIA's driver does not answer", builds.install_driver())


if __name__ == "__main__":
    say(f"\n{json.dumps(asdict(ask_torch()))}")
