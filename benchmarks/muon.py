"""Muon's share of a training step of our recipe, with the paper's networks, clips and 64 clips a step.

    python -m benchmarks.muon

It runs on a GPU if there is one. A step of few clips is timed, and the time beside Muon is scaled to 64
clips. `operations` is the same share in floating-point operations, with Muon as it runs on a GPU. The last
line is one JSON object.
"""

import argparse
import json
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import torch
from torch.utils.flop_counter import FlopCounterMode

from benchmarks.train_step import SMOKE, make_trainer
from cocon.config.schema import Clip, Network, Stage
from cocon.training.muon import orthogonal_by_products

_TIMED_STEPS = 2


def seconds_of(work: Callable[[], object], device: torch.device) -> float:
    """Return the time of a call: on a GPU until it has finished, and otherwise the CPU's."""
    if device.type == "cpu":
        start = time.process_time()
        work()
        return time.process_time() - start
    torch.cuda.synchronize(device)
    start = time.perf_counter()
    work()
    torch.cuda.synchronize(device)
    return time.perf_counter() - start


def operations_of(work: Callable[[], object]) -> int:
    """Return the floating-point operations in the products and convolutions of a call."""
    with FlopCounterMode(display=False) as counter:
        work()
    return counter.get_total_flops()


def measure(clip: Clip, network: Network, clips: int, device: torch.device) -> dict[str, float]:
    """Return Muon's seconds, and its shares of the time and of the operations of a whole step."""
    with tempfile.TemporaryDirectory() as folder:
        settings = {"optimiser": "muon"}
        trainer = make_trainer(
            clip, clips, settings, Path(folder), device, network=network, preset="cmc_sync"
        )
        batch = next(iter(trainer.loader))
    trainer.model.train()

    def compute_gradients() -> None:
        trainer.forward_backward(*trainer.parts_of([batch]))

    gradient_operations = operations_of(compute_gradients)
    gradients = [weight.grad for weight in trainer.module.parameters() if weight.grad is not None]
    matrices = [gradient.flatten(1).to("meta") for gradient in gradients if gradient.dim() > 1]
    muon_operations = operations_of(lambda: orthogonal_by_products(matrices))
    trainer.optimiser.step()  # the first step creates its state

    gradient_seconds = []
    muon_seconds = []
    for _ in range(_TIMED_STEPS):
        gradient_seconds.append(seconds_of(compute_gradients, device))
        muon_seconds.append(seconds_of(trainer.optimiser.step, device))
    batches = Stage(epochs=1).contrasted_clips(processes=1) / clips
    muon = min(muon_seconds)
    return {
        "ratio": round(muon / (muon + batches * min(gradient_seconds)), 4),
        "operations": round(muon_operations / (muon_operations + batches * gradient_operations), 4),
        "muon_seconds": round(muon, 3),
    }


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--smoke", action="store_true", help=argparse.SUPPRESS)
    torch.set_num_threads(1)
    if parser.parse_args().smoke:
        figures = measure(Clip(**SMOKE), Network(width=8, features=16), 2, torch.device("cpu"))
    elif torch.cuda.is_available():
        figures = measure(Clip(), Network(), 16, torch.device("cuda"))
    else:
        figures = measure(Clip(), Network(), 2, torch.device("cpu"))
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
