"""The state of the simulated card."""

import os
from dataclasses import dataclass, field

import torch

CPU = torch.device("cpu")
GPU = torch.device("cuda", 0)


@dataclass
class Card:
    """The first four attributes are those of ``torch.cuda.get_device_properties``.

    Attributes:
        owner: the process that first asked for the card. Its forks cannot use it.
        in_backward: whether autograd's engine is running.
        forbids_waiting: whether an operation that makes the host wait is an error.
        copies: tensors of the host, each with the values that it gets at the next synchronisation.
    """

    name: str = "simulated"
    major: int = 8
    minor: int = 6
    total_memory: int = 8 << 30
    owner: int | None = None
    in_backward: bool = False
    forbids_waiting: bool = False
    copies: list[tuple[torch.Tensor, torch.Tensor]] = field(default_factory=list)

    def is_available(self) -> bool:
        if self.owner is None:
            self.owner = os.getpid()
        return os.environ.get("CUDA_VISIBLE_DEVICES", "") not in ("", "-1")

    def initialise(self) -> None:
        if not self.is_available():
            raise RuntimeError("No CUDA GPUs are available")
        if self.owner != os.getpid():
            raise RuntimeError("Cannot re-initialize CUDA in forked subprocess")

    def properties(self, device: object = None) -> "Card":
        self.initialise()
        return self

    def set_sync_debug_mode(self, mode: str) -> None:
        self.forbids_waiting = mode == "error"

    def delay(self, copy: torch.Tensor) -> None:
        """Spoil the result of an asynchronous copy to the host until the next synchronisation."""
        self.copies.append((copy, copy.clone()))
        copy.fill_(torch.nan if copy.is_floating_point() else 99)

    def synchronize(self, device: object = None) -> None:
        while self.copies:
            copy, values = self.copies.pop(0)
            with torch.inference_mode(copy.is_inference()):
                copy.copy_(values)


CARD = Card()


class Stream:
    """Stands for streams and events. All work is done in order, so only the host has to wait."""

    def __init__(self, *arguments: object, **options: object) -> None:
        CARD.initialise()

    def synchronize(self) -> None:
        CARD.synchronize()

    def is_capturing(self) -> bool:
        return False

    def wait(self, other: object = None) -> None:
        pass

    def record_event(self) -> "Stream":
        return self

    record = wait_event = wait_stream = wait


class Runtime:
    """Stands for ``torch.cuda.cudart()``, whose functions return 0 for success."""

    def __init__(self) -> None:
        CARD.initialise()

    def cudaHostRegister(self, *arguments: int) -> int:  # noqa: N802
        return 0

    cudaHostUnregister = cudaHostRegister
