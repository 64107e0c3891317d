"""Shares the GPUs of one machine among concurrent jobs, so that each job has its own.

A device is a file that its holder locks. The lock belongs to the process that runs the job and ends with it,
in whatever way it ends, so that there is nothing to clean up after a crash.
"""

import json
import logging
import os
import re
import shlex
import tempfile
import time
from collections.abc import Mapping, Sequence
from itertools import takewhile
from pathlib import Path
from typing import NoReturn

from cocon.errors import CoConError
from cocon.files.locks import Lock, hold, shared

log = logging.getLogger(__name__)

#: seconds between two attempts while all devices are taken
_PATIENCE = 0.5
_DEVICE_FILES = Path("/dev")
_DEVICE_NAME = re.compile(r"\d|GPU-|MIG-")
#: tells the processes of a job step, by node, the positions of their devices among the visible ones
_OF_STEP = "COCON_STEP_GPUS"


def visible_devices(environment: Mapping[str, str] = os.environ) -> list[str]:
    """Return the devices of ``CUDA_VISIBLE_DEVICES`` or, without it, all devices of the machine.

    In a SLURM job it is the scheduler that sets the variable or, for AMD's cards, ``ROCR_VISIBLE_DEVICES``;
    without either, no device belongs to the job. CUDA is not loaded for this.
    """
    named = environment.get("CUDA_VISIBLE_DEVICES")
    if named is None and "SLURM_JOB_ID" in environment:
        # ROCm hides the other cards from torch, so CUDA_VISIBLE_DEVICES counts these from 0.
        count = len(_devices_in(environment.get("ROCR_VISIBLE_DEVICES", "")))
        return [str(number) for number in range(count)]
    if named is None:
        # CUDA counts from 0; in a container the files may have the numbers of the whole machine.
        files = [path for path in _DEVICE_FILES.glob("nvidia*") if re.fullmatch(r"nvidia\d+", path.name)]
        return [str(number) for number in range(len(files))]
    return _devices_in(named)


def _devices_in(variable: str) -> list[str]:
    names = [name.strip() for name in variable.split(",")]
    # CUDA ignores everything from the first invalid name on, such as -1, none or SLURM's NoDevFiles.
    return list(takewhile(_DEVICE_NAME.match, filter(None, names)))


def device_order() -> dict[str, str]:
    """Return the variable that makes CUDA number devices as the driver does, or the user's value of it."""
    return {"CUDA_DEVICE_ORDER": os.environ.get("CUDA_DEVICE_ORDER", "PCI_BUS_ID")}


def acquire(count: int, devices: Sequence[str], folder: Path) -> dict[str, Lock]:
    """Wait until ``count`` of the devices are free, and take them, all at once.

    Args:
        count: the number of devices; 0 takes none.
        devices: names of the devices to choose from.
        folder: holds the lock files; it is made, for all users, if need be.

    Returns:
        The lock of each device that was taken, by its name.

    Raises:
        CoConError: there are fewer devices than requested, or no folder of this machine has locks.
    """
    return _acquire_on([""], 1, count, devices, folder)[""]


def _acquire_on(
    nodes: Sequence[str], wanted: int, count: int, devices: Sequence[str], folder: Path
) -> dict[str, dict[str, Lock]]:
    """Take devices on ``wanted`` of the nodes at once, and return the locks by node; "" is this node."""
    if count > len(devices):
        raise CoConError(
            f"{count} GPUs are requested, {len(devices)} are visible",
            "lower gpus under jobs in your settings, set `device: cpu`, or check CUDA_VISIBLE_DEVICES",
        )
    log.debug("taking %d of the GPUs %s, by locks in %s", count, ", ".join(devices), folder)
    shared(folder)
    waited = False
    while True:
        # Only one process searches at a time: otherwise two jobs of two devices each could take one each.
        choosing = _lock(folder / "choosing", wait=True)
        assert choosing is not None
        try:
            taken: dict[str, dict[str, Lock]] = {}
            for node in nodes:
                if len(free := _all_or_none(node, count, devices, folder)) == count:
                    taken[node] = free
                if len(taken) == wanted:
                    return taken
            for lock in (lock for free in taken.values() for lock in free.values()):
                lock.release()
        finally:
            choosing.release()
        if not waited:
            log.info("waiting for %d of %d GPUs", count, len(devices))
            waited = True
        time.sleep(_PATIENCE)


def _all_or_none(node: str, count: int, devices: Sequence[str], folder: Path) -> dict[str, Lock]:
    """Lock ``count`` devices of a node, or none if fewer are free."""
    free: dict[str, Lock] = {}
    for device in devices:
        name = re.sub(r"\W", "_", device) + (f"@{node}" if node else "")
        if len(free) < count and (lock := _lock(folder / name, wait=False)):
            free[device] = lock
    if len(free) == count:
        return free
    for lock in free.values():
        lock.release()
    return {}


def _lock(path: Path, *, wait: bool) -> Lock | None:
    lock = hold(path, wait=wait)
    if lock is not None and not lock.works:
        raise CoConError(
            f"no folder of this machine supports locks, neither {path.parent} nor /tmp: jobs would share "
            f"a GPU",
            "set TMPDIR to a folder on a local disk",
        )
    return lock


def take(count: int) -> None:
    """Lease ``count`` GPUs for as long as this process or one that it starts has the locks open.

    They are this process's ``CUDA_VISIBLE_DEVICES``. On a machine without a GPU nothing happens.

    Raises:
        CoConError: there are too few GPUs.
    """
    devices = respect_scheduler(count)
    if count and devices:
        lease = acquire(count, devices, _folder_of_locks())
        for lock in lease.values():
            os.set_inheritable(lock.descriptor, True)
        _use(list(lease))


def take_for_step(count: int, nodes: Sequence[str], wanted: int) -> list[str]:
    """Lease GPUs for a step of this SLURM job, for as long as this process lives; see :func:`enter_step`.

    SLURM shows every step all GPUs of the job. All steps start on this machine, so its locks also stand for
    the devices of the other nodes.

    Args:
        count: GPUs on each node of the step.
        nodes: the names of the job's nodes; empty if it has only this one.
        wanted: the number of nodes of the step.

    Returns:
        The nodes that the step has to run on; empty if any will do.
    """
    devices = visible_devices()
    if not 0 < count <= len(devices):  # the step itself says what is missing
        return []
    here = os.environ.get("SLURMD_NODENAME")
    names = {"" if node == here else node: node for node in nodes or [""]}
    taken = _acquire_on(list(names), wanted, count, devices, _folder_of_locks())
    positions = {names[node]: list(map(devices.index, lease)) for node, lease in taken.items()}
    os.environ[_OF_STEP] = json.dumps(positions)
    return list(filter(None, positions))


def enter_step(count: int) -> None:
    """Keep a process of a job step to the GPUs that were leased on its node.

    Raises:
        CoConError: the node has too few.
    """
    leased = json.loads(os.environ.get(_OF_STEP, "{}"))
    positions = leased.get(os.environ.get("SLURMD_NODENAME")) or leased.get("")
    devices = respect_scheduler(max(positions) + 1 if positions else count)
    if positions:
        _use([devices[position] for position in positions])


def _folder_of_locks() -> Path:
    """Return the folder that all users share. A SLURM job has its own, as its devices may count from 0."""
    job = os.environ.get("SLURM_JOB_ID")
    return Path(tempfile.gettempdir(), f"cocon-gpus-{job}" if job else "cocon-gpus")


def _use(devices: Sequence[str]) -> None:
    os.environ.update(device_order(), CUDA_VISIBLE_DEVICES=",".join(devices))
    log.info("GPU %s", ", ".join(devices))


def respect_scheduler(count: int) -> list[str]:
    """Return the devices that this process may use; in a SLURM job without any, hide all devices.

    Raises:
        CoConError: a SLURM job has fewer than ``count``.
    """
    devices = visible_devices()
    if "SLURM_JOB_ID" in os.environ and len(devices) < count:
        raise CoConError(
            f"{count} GPUs are requested, SLURM has assigned {len(devices)} to this job",
            "request them with sbatch --gpus-per-node; or set device: cpu in your settings",
        )
    if "SLURM_JOB_ID" in os.environ and not devices:
        os.environ["CUDA_VISIBLE_DEVICES"] = ""
    return devices


def become(command: Sequence[str]) -> NoReturn:
    """Replace this process by a command.

    Raises:
        CoConError: there is no such command.
    """
    log.debug("running %s", shlex.join(command))
    try:
        os.execvp(command[0], list(command))
    except OSError as error:
        raise CoConError(f"'{command[0]}' cannot be run: {error.strerror}") from error
