"""Stage 2 with the switches that are off until a card has shown what they give.

The clips come from memory, so these rates compare with ``from_memory`` in the row "stage 2". The part needs a
process of its own, since torch keeps the algorithm that it has once chosen for a convolution.
"""

import itertools
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import torch

from benchmarks.on_gpu import shards, steps
from benchmarks.on_gpu.rows import Measurement, Row, Task
from cocon.registry.views import VIEWS


def measurements(task: Task) -> Iterator[Measurement]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        shards.write(folder, videos=2, frames=24)
        yield Measurement("stage 2 fp16", 15, partial(stage2, task, folder, "fp16", tries_algorithms=False))
        yield Measurement(
            "stage 2 cudnn.benchmark", 30, partial(stage2, task, folder, "auto", tries_algorithms=True)
        )


def stage2(task: Task, folder: Path, amp: str, *, tries_algorithms: bool) -> Row:
    """Measure steps in a precision. With ``tries_algorithms``, cuDNN times its convolutions in the first."""
    torch.backends.cudnn.benchmark = tries_algorithms
    trainer = steps.pretrainer(task, folder, list(VIEWS), amp)
    batches = next(steps.steps_of(trainer))
    return steps.rate_of(task, trainer, itertools.repeat(batches), steps.SECONDS / 2)
