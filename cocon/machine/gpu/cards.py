"""What the system and NVIDIA's driver say of the cards. Nothing here opens one, or imports torch.

The driver is asked by ``nvidia-smi``, which comes with it, and so needs no package in a backend's Python.
"""

import contextlib
import os
import re
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import takewhile
from pathlib import Path

from cocon.machine.gpu.errors import gibibytes

_DEVICE_FILES = Path("/dev")
_DEVICE_NAME = re.compile(r"\d|GPU-|MIG-")
_PCI = Path("/sys/bus/pci/devices")
_ROCM = Path("/dev/kfd")  # torch's builds for AMD call their GPUs cuda, too
_NVIDIA = "0x10de"  # PCI vendor
_DISPLAY = "0x03"  # PCI class
#: WSL has no /dev/nvidia0; Windows puts its driver's library here
_WSL = Path("/usr/lib/wsl/lib/libcuda.so.1")
_FIELDS = ("index", "uuid", "name", "driver_version", "memory.total", "memory.free", "compute_mode")


@dataclass(frozen=True)
class Card:
    """A GPU, as torch or the driver describes it. What is not known, as of a MIG slice, is empty.

    Attributes:
        index: its number in that description.
        name: its model.
        memory: in bytes.
        capability: the compute capability, for instance 8.6.
        identity: its UUID, which is the same in every environment.
        driver: the version of the driver, for instance 580.65.06.
        is_exclusive: whether only one process at a time may open it.
        used: the bytes that programs held when the driver was asked.
    """

    index: int = 0
    name: str = ""
    memory: int = 0
    capability: str = ""
    identity: str = ""
    driver: str = ""
    is_exclusive: bool = False
    used: int = field(default=0, compare=False)

    def __str__(self) -> str:
        return f"{self.name} ({gibibytes(self.memory)}, compute capability {self.capability})"

    @property
    def free(self) -> int:
        """The bytes that no program held."""
        return self.memory - self.used

    @property
    def has_bf16(self) -> bool:
        """Whether it has instructions for bfloat16."""
        return float(self.capability or 0) >= 8

    def holders(self) -> list[str]:
        """Name the programs that hold its memory, as far as this user may see them."""
        rows = _ask_driver("compute-apps", "gpu_uuid", "pid", "used_memory", "process_name")
        return [
            f"{Path(name).name} (process {pid}, {mebibytes} MiB)"
            for uuid, pid, mebibytes, name in rows
            if uuid == self.identity and pid.isdigit()
        ]


def listed_cards() -> list[Card]:
    """Return the cards that the driver lists now, in the order of the PCI bus."""
    rows = _ask_driver("gpu", *_FIELDS, "compute_cap") or _ask_driver("gpu", *_FIELDS)  # an old one lacks it
    cards = []
    for number, uuid, name, driver, total, free, mode, *capability in rows:
        card = Card(int(number), name, 0, "".join(capability), uuid, driver, mode.startswith("Exclusive"))
        if total.isdigit() and free.isdigit():
            card = replace(card, memory=int(total) << 20, used=(int(total) - int(free)) << 20)
        cards.append(card)
    return cards


def card_called(device: str, listed: Sequence[Card]) -> Card:
    """Return the card that CUDA means by a number or by the beginning of a UUID."""
    if not device.isdigit():
        return next((card for card in listed if card.identity.startswith(device)), Card())
    if device_order() != device_order({}) and len({card.name for card in listed}) > 1:
        return Card()  # CUDA has sorted them by speed
    return next((card for card in listed if card.index == int(device)), Card())


def _ask_driver(subject: str, *fields: str) -> list[list[str]]:
    command = ["nvidia-smi", f"--query-{subject}={','.join(fields)}", "--format=csv,noheader,nounits"]
    try:
        output = subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=30).stdout
    except (OSError, subprocess.TimeoutExpired):
        return []
    rows = (line.split(", ", len(fields) - 1) for line in output.splitlines())
    return [row for row in rows if len(row) == len(fields)]


def visible_devices(environment: Mapping[str, str] = os.environ) -> list[str]:
    """Return the devices of ``CUDA_VISIBLE_DEVICES`` or, without it, all devices of the machine.

    In a SLURM job it is the scheduler that sets the variable or, for AMD's cards, ``ROCR_VISIBLE_DEVICES``;
    without either, no device belongs to the job.
    """
    if "CUDA_VISIBLE_DEVICES" in environment:
        return _devices_in(environment["CUDA_VISIBLE_DEVICES"])
    if "SLURM_JOB_ID" in environment:
        devices = _devices_in(environment.get("ROCR_VISIBLE_DEVICES", ""))
    else:
        devices = [path.name for path in _DEVICE_FILES.glob("nvidia[0-9]*")]
    return [str(number) for number in range(len(devices))]  # torch counts those that it sees from 0


def _devices_in(variable: str) -> list[str]:
    names = [name.strip() for name in variable.split(",")]
    # CUDA ignores everything from the first invalid name on, such as -1, none or SLURM's NoDevFiles.
    return list(takewhile(_DEVICE_NAME.match, filter(None, names)))


def device_order(environment: Mapping[str, str] = os.environ) -> dict[str, str]:
    """Return the variable that makes CUDA number devices as the driver does, or the user's value of it."""
    return {"CUDA_DEVICE_ORDER": environment.get("CUDA_DEVICE_ORDER", "PCI_BUS_ID")}


def hidden() -> bool:
    """Return whether the user or a scheduler has hidden all GPUs from this process."""
    decided = "CUDA_VISIBLE_DEVICES" in os.environ or "SLURM_JOB_ID" in os.environ
    return decided and not visible_devices()


def within_reach() -> bool:
    """Return whether a variable, a device file or a driver suggests that this process has a GPU."""
    return not hidden() and bool(visible_devices() or _WSL.exists() or _ROCM.exists() or listed_cards())


def plugged_in() -> bool:
    """Return whether an NVIDIA card is on the PCI bus and not hidden; this works without a driver."""
    for device in _PCI.glob("*"):
        with contextlib.suppress(OSError):
            vendor, kind = ((device / name).read_text().strip() for name in ("vendor", "class"))
            if vendor == _NVIDIA and kind.startswith(_DISPLAY):
                return not hidden()
    return False
