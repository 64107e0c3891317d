"""Shares the GPUs of one machine among the jobs of all its users and runs.

A card has four quarters, and each is a file that its holder locks. The lock belongs to the process that runs
the job and ends with it, in whatever way it ends, so that there is nothing to clean up after a crash.
"""

import json
import logging
import os
import re
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.errors import CoConError
from cocon.files.locks import Lock, hold, shared
from cocon.machine.gpu.cards import Card, card_called, device_order, listed_cards, visible_devices
from cocon.machine.gpu.errors import JOBS_PER_GPU, gibibytes

log = logging.getLogger(__name__)

#: the numbers of equal jobs that can share a card
SHARES = (1, 2, 4)
_QUARTERS = 4
#: seconds between two attempts while all cards are taken
_PATIENCE = 0.5
#: No job counts on more than this share of a card's memory, since a desktop never frees the rest.
_MOST_AWAITED = 0.75
#: tells the processes of a job step, by node, the positions of their devices among the visible ones
_OF_STEP = "COCON_STEP_GPUS"


class _Offer(NamedTuple):
    """The ``free`` quarters of a card, which this process has locked, and how many of them a job needs.

    A job that keeps the ``reservation`` while it waits gets the card's other quarters first.
    """

    node: str
    device: str
    free: list[Lock]
    needed: int
    reservation: list[Lock]


def take(count: int, jobs_per_gpu: int = 1, memory: int = 0) -> list[Lock]:
    """Wait for GPUs, and make them this process's ``CUDA_VISIBLE_DEVICES``. Without any, nothing happens.

    Args:
        count: the number of GPUs.
        jobs_per_gpu: one of :data:`SHARES`; how many such jobs may use a card at once.
        memory: the bytes that must be free on each.

    Returns:
        The locks. The lease lasts as long as this process, or one that it starts, has them open.

    Raises:
        CoConError: there are too few GPUs, or no folder of this machine has locks.
    """
    devices = respect_scheduler(count)
    if not count or not devices:
        return []
    if count > len(devices):
        raise CoConError(
            f"{count} GPUs are requested, {len(devices)} are visible",
            "lower gpus under jobs in your settings, set `device: cpu`, or check CUDA_VISIBLE_DEVICES",
        )
    chosen = _acquire([""], 1, count, jobs_per_gpu, memory)
    locks = [lock for offer in chosen for lock in offer.free[: offer.needed]]
    for lock in locks:
        os.set_inheritable(lock.descriptor, True)
    os.environ[JOBS_PER_GPU] = str(_QUARTERS // chosen[0].needed)
    _use([offer.device for offer in chosen])
    return locks


def _acquire(nodes: Sequence[str], wanted: int, count: int, jobs_per_gpu: int, memory: int) -> list[_Offer]:
    """Take ``count`` cards on each of ``wanted`` of the nodes, all at once; "" is this node."""
    # A SLURM job has its cards to itself, and numbers them in its own way.
    job = os.environ.get("SLURM_JOB_ID")
    name = f"cocon-gpus-{job}" if job else "cocon-gpus"
    folder = shared(Path(os.environ.get("COCON_GPU_LOCKS", "/tmp"), name))
    kept: list[Lock] = []
    said = None
    while True:
        listed = [] if job else listed_cards()
        cards = {device: card_called(device, listed) for device in visible_devices()}
        # A card that is too small is left out, unless the job has no larger ones.
        least = min(memory / _MOST_AWAITED, sorted(card.memory for card in cards.values())[-count])
        cards = {device: card for device, card in cards.items() if not 0 < card.memory < least}
        full = [device for device, card in cards.items() if not _has_room(card, memory)]
        with_room = {device: card for device, card in cards.items() if device not in full}
        # Only one process chooses at a time: otherwise two jobs of two cards each could take one each.
        choosing = _lock(folder / "choosing", wait=True)
        _release(kept)
        offers = [offer for node in nodes for offer in _offers(node, with_room, jobs_per_gpu, folder)]
        chosen = _choose(offers, nodes, wanted, count)
        kept = [lock for offer in chosen for lock in offer.free[: offer.needed]]
        # Smaller jobs would overtake this one for ever. Two that save up could block each other.
        if not chosen and count == 1 and offers and (turn := _lock(folder / "saving")):
            kept = turn + offers[0].reservation + offers[0].free
        taken = [lock for offer in offers for lock in (*offer.free, *offer.reservation)]
        _release([lock for lock in taken if lock not in kept] + choosing)
        if chosen:
            return chosen
        if full != said:
            said = full
            reasons = [_shortage(device, cards[device], memory) for device in full]
            log.info("%s", "; ".join([f"waiting for {count} of {len(cards)} GPUs", *reasons]))
        time.sleep(_PATIENCE)


def _has_room(card: Card, memory: int) -> bool:
    is_taken = card.is_exclusive and card.holders()
    return not is_taken and card.free >= min(memory, _MOST_AWAITED * card.memory)


def _shortage(device: str, card: Card, memory: int) -> str:
    lack = f"has {gibibytes(card.free)} free, of {gibibytes(memory)} needed"
    need = "takes one process at a time" if card.is_exclusive else lack
    return f"GPU {device} {need}, and is held by {', '.join(card.holders()) or 'other programs'}"


def _offers(node: str, cards: Mapping[str, Card], jobs_per_gpu: int, folder: Path) -> list[_Offer]:
    """Lock all free quarters of these cards. Those with the most quarters, and then memory, come first."""
    offers = []
    for device, card in sorted(cards.items(), key=lambda entry: -entry[1].free):
        name = re.sub(r"\W", "_", card.identity or device) + (f"@{node}" if node else "")
        if reservation := _lock(folder / f"{name}.reserved"):  # or else a waiting job has it
            free = [lock for quarter in range(_QUARTERS) for lock in _lock(folder / f"{name}.{quarter}")]
            needed = _QUARTERS // (1 if card.is_exclusive else jobs_per_gpu)
            offers.append(_Offer(node, device, free, needed, reservation))
    return sorted(offers, key=lambda offer: -len(offer.free))


def _choose(offers: Sequence[_Offer], nodes: Sequence[str], wanted: int, count: int) -> list[_Offer]:
    """Return ``count`` sufficient offers for each of ``wanted`` nodes, or none at all."""
    chosen: list[_Offer] = []
    for node in nodes:
        sufficient = [offer for offer in offers if offer.node == node and len(offer.free) >= offer.needed]
        if len(sufficient) >= count:
            chosen += sufficient[:count]
    return chosen[: wanted * count] if len(chosen) >= wanted * count else []


def _lock(path: Path, *, wait: bool = False) -> list[Lock]:
    """Return the lock of a file as a list, which is empty if another process holds it."""
    lock = hold(path, wait=wait)
    if lock and not lock.works:
        raise CoConError(
            f"{path.parent} has no locks, so jobs would share a GPU", "set COCON_GPU_LOCKS to a local folder"
        )
    return [lock] if lock else []


def _release(locks: Sequence[Lock]) -> None:
    for lock in locks:
        lock.release()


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
    positions = defaultdict(list)
    for offer in _acquire(list(names), wanted, count, jobs_per_gpu=1, memory=0):
        positions[names[offer.node]].append(devices.index(offer.device))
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
