"""The exchange of a gradient between cards, as a training on several of them has it after every step."""

import json
import tempfile
import time
from collections.abc import Iterator
from datetime import timedelta
from functools import partial
from pathlib import Path

import torch
from torch import distributed

from benchmarks.on_gpu.rows import Measurement, Row, Skipped, Task, synchronise
from cocon.training.devices import World

#: about the weights of the paper's four networks
_WEIGHTS = 60_000_000
_REPETITIONS = 5
#: The paper trains on so many cards.
_MOST_CARDS = 4
#: An exchange that hangs fails after this time, and leaves the minutes to the other parts.
_PATIENCE = timedelta(seconds=30)


def measurements(task: Task) -> Iterator[Measurement]:
    yield Measurement("exchange between cards", 20, partial(exchange, task))


def exchange(task: Task) -> Row:
    """Measure it with a process for each card, or with two on a CPU. If one fails, the others are ended."""
    size = min(torch.cuda.device_count(), _MOST_CARDS) if task.place.type == "cuda" else 2
    if size < 2:
        raise Skipped("there is one card")
    with tempfile.TemporaryDirectory() as name:
        torch.multiprocessing.spawn(_take_part, (size, task, Path(name)), size)
        row: Row = json.loads(Path(name, "row.json").read_text())
    return row


def _take_part(rank: int, size: int, task: Task, folder: Path) -> None:
    """Average a gradient whose values are the rank. The first process writes the row into the folder."""
    device = torch.device("cuda", rank) if task.place.type == "cuda" else task.place
    if device.type == "cuda":
        torch.cuda.set_device(device)
    backend = "nccl" if device.type == "cuda" else "gloo"
    meeting = (folder / "meeting").as_uri()
    distributed.init_process_group(backend, meeting, _PATIENCE, world_size=size, rank=rank)
    world = World(device, rank, size)
    weight = torch.zeros(1000 if task.quick else _WEIGHTS, device=device)
    weight.grad = torch.full_like(weight, rank)
    world.average_gradients([weight])  # the first exchange also connects the cards
    is_right = bool((weight.grad == (size - 1) / 2).all())

    began = time.perf_counter()
    for _ in range(_REPETITIONS):
        world.average_gradients([weight])
    synchronise(device)
    milliseconds = 1000 * (time.perf_counter() - began) / _REPETITIONS

    row = {"rate": round(milliseconds, 2), "unit": "ms", "agrees": all(world.gather(is_right)), "cards": size}
    if world.leads:
        (folder / "row.json").write_text(json.dumps(row))
    distributed.destroy_process_group()
