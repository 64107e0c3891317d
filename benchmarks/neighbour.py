"""A training step on all cores, alone and beside a program that keeps one core busy.

    python -m benchmarks.neighbour [--quick]

The step is the demo's: four small views, two networks' worth of short operations, after each of which the
threads wait for one another. Two processes take steps in turn, one with CoCon's way of waiting and one whose
threads spin as OpenMP's do by themselves. The neighbour takes a share of the cores; *fair* is the time that a
step would need on what it leaves. The last line is one JSON object; ``ratio`` is the time of a step beside
the neighbour over the fair one, 1 if nothing is lost.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from cocon.machine.host import available_cores

#: what OpenMP does unless it is told otherwise, GNU's and LLVM's
SPINNING = {"GOMP_SPINCOUNT": "300000", "KMP_BLOCKTIME": "200"}
VARIANTS: dict[str, dict[str, str]] = {"cocon": {}, "spinning": SPINNING}
BATCH, SIDE = 8, {"rgb": 44, "flow": 44, "mask": 32, "pose": 32}


def serve() -> None:
    """Take one step for each line on standard input, and print its seconds."""
    from benchmarks.train_step import make_trainer
    from cocon.config.schema import Clip, Network
    from cocon.training.devices import world

    clip = Clip(blocks=8, frames_per_block=3, predicted_blocks=3, crop=SIDE)
    network = Network(layers=[1, 1, 1, 1], width=16, features=128, dropout=0.0)
    with tempfile.TemporaryDirectory() as folder, world("cpu"):
        trainer = make_trainer(clip, BATCH, {}, Path(folder), network=network)
        data = next(iter(trainer.loader))
        trainer.model.train()
        for _ in sys.stdin:
            start = time.perf_counter()
            trainer.train_step([data]).read()
            print(time.perf_counter() - start, flush=True)


class Stepper:
    """A process that takes steps when it is asked to."""

    def __init__(self, environment: dict[str, str]) -> None:
        ours = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("OMP_", "GOMP_", "KMP_"))
        }
        self.process = subprocess.Popen(
            [sys.executable, "-m", "benchmarks.neighbour", "--serve"],
            env=ours | environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
        )  # fmt: skip

    def steps(self, count: int) -> float:
        """Median seconds of a step."""
        assert self.process.stdin
        assert self.process.stdout
        seconds = []
        for _ in range(count):
            self.process.stdin.write("step\n")
            seconds.append(float(self.process.stdout.readline()))
        return median(seconds)

    def end(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()
        self.process.wait()


def beside_a_neighbour(stepper: Stepper, count: int) -> tuple[float, float]:
    """Median seconds of a step, and how many cores the neighbour had meanwhile."""
    start, before = time.perf_counter(), os.times()
    neighbour = subprocess.Popen([sys.executable, "-c", "while True: pass"])
    try:
        seconds = stepper.steps(count)
    finally:
        neighbour.kill()
        neighbour.wait()
    after = os.times()
    used = after.children_user + after.children_system - before.children_user - before.children_system
    return seconds, used / (time.perf_counter() - start)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="fewer steps, about a minute")
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        return serve()
    rounds, count = (2, 3) if options.quick else (4, 5)
    cores = available_cores()
    steppers = {name: Stepper(environment) for name, environment in VARIANTS.items()}
    found: dict[str, list[tuple[float, float, float]]] = {name: [] for name in VARIANTS}
    for stepper in steppers.values():
        stepper.steps(2)
    for _ in range(rounds):
        for name, stepper in steppers.items():
            alone = stepper.steps(count)
            busy, taken = beside_a_neighbour(stepper, count)
            found[name].append((alone, busy, alone * cores / (cores - taken)))
    for stepper in steppers.values():
        stepper.end()
    figures = {}
    for name, rows in found.items():
        alone, busy, fair = (round(median(column), 3) for column in zip(*rows, strict=True))
        ratio = round(median(busy / fair for _, busy, fair in rows), 2)
        figures[name] = {"alone": alone, "busy": busy, "fair": fair, "ratio": ratio}
        print(f"{name:<9} {alone:6} s a step alone, {busy:6} beside a neighbour, fair {fair:6}: {ratio}")
    print(json.dumps({"ratio": figures["cocon"]["ratio"], "cores": cores, **figures}))


if __name__ == "__main__":
    main()
