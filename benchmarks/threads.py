"""Steps of the recipe small with one thread and with all, quiet and busy; and the fixed cost of a run.

    python -m benchmarks.threads [--quick]

The steps are those of stage 2 with four views, on random bytes, by the clock. *Views* is CoCon's way, a view
per thread; *operations* is torch's, which divides every operation. Busy means beside a program that keeps one
core busy. The fixed cost is that of :mod:`benchmarks.startup`. The last line is one JSON object: ``ratio`` is
the speed of views over that of one thread, quiet, and ``busy_ratio`` the same beside the neighbour.
"""

import argparse
import contextlib
import json
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from itertools import islice, pairwise
from pathlib import Path
from statistics import median

from cocon.config import PROGRAM  # before torch, which reads how its threads wait

# isort: split
import torch

from benchmarks.startup import fixed_cost
from benchmarks.train_step import Noise, make_trainer
from cocon.config.load import load_config
from cocon.machine.host import available_cores
from cocon.machine.threads import prefetched
from cocon.training.devices import world
from cocon.training.trainer import Trainer


@contextlib.contextmanager
def neighbour() -> Iterator[None]:
    """Keep one core busy."""
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as process:
        try:
            yield
        finally:
            process.kill()


def seconds_of_steps(trainer: Trainer, threads: int, by_views: bool, steps: int) -> list[float]:
    """Return the wall-clock seconds of each step, including the loading of its batch."""
    torch.set_num_threads(threads)
    with trainer.threads() if by_views else contextlib.nullcontext():
        times = []
        for batch in prefetched(islice(trainer.loader, steps + 1)):
            times.append(time.perf_counter())
            if len(times) <= steps:
                trainer.training_step([batch]).read()
    return [end - start for start, end in pairwise(times)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="fewer steps, about a minute")
    parser.add_argument("--smoke", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.smoke:
        rounds = 1
        steps = 1
    elif options.quick:
        rounds = 2
        steps = 4
    else:
        rounds = 5
        steps = 8
    small = load_config(PROGRAM / "config.yaml").recipes["small"]
    cores = available_cores()
    batch = 2 if options.smoke else small.pretraining.stage2.batch_size
    ways = {"one thread": (1, False), "views": (cores, True), "operations": (cores, False)}
    step_times: dict[tuple[str, str], list[float]] = defaultdict(list)
    with tempfile.TemporaryDirectory() as folder, world("cpu", 1):
        clips = Noise(small.clip, batch * (steps + 1))
        settings = small.pretraining.model_dump()
        trainer = make_trainer(
            small.clip, batch, settings, Path(folder), clips=clips, network=small.network, preset="cmc_sync"
        )
        seconds_of_steps(trainer, 1, False, 1)
        for load, background in rounds * [("quiet", contextlib.nullcontext), ("busy", neighbour)]:
            with background():
                for name, way in ways.items():
                    step_times[name, load] += seconds_of_steps(trainer, *way, steps)
    seconds = {
        name: {load: round(median(step_times[name, load]), 3) for load in ("quiet", "busy")} for name in ways
    }
    for name, row in seconds.items():
        print(f"{name:<11} {row['quiet']:6.3f} s a step quiet, {row['busy']:6.3f} busy", flush=True)
    quiet, busy = (
        round(one_thread / seconds["views"][load], 2) for load, one_thread in seconds["one thread"].items()
    )
    cost = {} if options.smoke else fixed_cost()
    print(json.dumps({"ratio": quiet, "busy_ratio": busy, "cores": cores, "seconds": seconds, **cost}))


if __name__ == "__main__":
    main()
