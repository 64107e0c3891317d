"""Time and memory of a step that contrasts four batches in the least memory, against a step of one batch.

    python -m benchmarks.global_batch [--quick] [--device cuda]

No pass keeps its activations, so each is repeated (gradient caching).
Networks, clips and batches are the paper's. With ``--quick``, the networks are a quarter as wide, and a batch
has 4 clips of 64 px. A step includes the augmentation and the optimiser. The memory is the peak of the
tensors that it allocates, without weights and optimiser state. On a CPU, the time is that of one thread.

The last line is one JSON object. ``ratio`` is the time per clip of stage 2 without caching over that with it.
"""

import argparse
import json
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from itertools import accumulate
from pathlib import Path
from statistics import median

import torch
from torch.profiler import ProfilerActivity, profile

from benchmarks.train_step import SMOKE, Noise, clip_of
from cocon.config.schema import Clip, Network, Pretraining, Stage
from cocon.losses.cocon import CoConLoss
from cocon.registry.views import VIEWS
from cocon.training.devices import World, world
from cocon.training.initialise import initial_network
from cocon.training.log import Reporter
from cocon.training.loggers import Loggers
from cocon.training.loop import RunContext
from cocon.training.state import RunState
from cocon.training.trainer import Trainer

BATCHES = 4
#: the views and the loss of each stage
STAGES = {"stage1": (["rgb"], "cpc"), "stage2": (list(VIEWS), "cocon")}


def make_step(here: World, name: str, stage: Stage, clip: Clip, network: Network) -> Callable[[], object]:
    """Return a function that takes one training step on random bytes."""
    views, preset = STAGES[name]
    settings = Pretraining(workers=0)
    with tempfile.TemporaryDirectory() as folder:  # nothing is saved, since no epoch ends
        trainer = Trainer(
            RunContext(here, 0, RunState(Path(folder), {}), Reporter(name, silent=True), Loggers(None)),
            {view: initial_network(view, network, 0) for view in views},
            Noise(clip, stage.contrasted_clips(1)),  # type: ignore[arg-type]
            None,
            stage=stage,
            epochs=1,
            settings=settings,
            loss=CoConLoss(settings.loss, preset),
        )
    if trainer.cache:
        trainer.cache.kept = []
    batches = [batch._replace(views={view: batch.views[view] for view in views}) for batch in trainer.loader]

    def step() -> None:
        trainer.training_step(batches).read()
        trainer.optimiser.zero_grad()  # so that the gradients count as memory of the next step

    return step


def seconds_of(step: Callable[[], object], device: torch.device) -> float:
    """Return the time of a step: wall-clock time on a GPU, and CPU time otherwise."""
    if device.type != "cuda":
        start = time.process_time()
        step()
        return time.process_time() - start
    torch.cuda.synchronize()
    start = time.perf_counter()
    step()
    torch.cuda.synchronize()
    return time.perf_counter() - start


def peak_bytes(step: Callable[[], object], device: torch.device) -> int:
    """Return the peak of the memory that a step allocates for tensors."""
    if device.type == "cuda":
        torch.cuda.reset_peak_memory_stats()
        held = torch.cuda.memory_allocated()
        step()
        return torch.cuda.max_memory_allocated() - held
    with profile(activities=[ProfilerActivity.CPU], profile_memory=True) as profiler:
        step()
    assert profiler.profiler is not None
    events = sorted(profiler.profiler.kineto_results.events(), key=lambda event: event.start_ns())
    return int(max(accumulate(event.nbytes() for event in events if event.name() == "[memory]")))


def compare(
    here: World, name: str, batch_size: int, clip: Clip, network: Network, rounds: int
) -> dict[str, float]:
    """Print the figures of a stage, and return those with caching as multiples of those without."""
    plain = batch_size
    cached = BATCHES * batch_size
    steps = {}
    for clips in (plain, cached):
        stage = Stage(epochs=1, batch_size=batch_size, global_batch_size=clips)
        steps[clips] = make_step(here, name, stage, clip, network)
    times = defaultdict(list)
    # The two take turns on equally many clips, so that both meet the same load of the machine.
    for _ in range(rounds):
        for clips, step in steps.items():
            times[clips].append(sum(seconds_of(step, here.device) for _ in range(cached // clips)) / cached)
    seconds = {clips: median(times[clips]) for clips in steps}
    peaks = {clips: peak_bytes(step, here.device) for clips, step in steps.items()}
    for clips in steps:
        print(f"{name}, {clips:2} clips: {seconds[clips]:.3f} s per clip, {peaks[clips] / 2**20:.0f} MiB")
    return {
        "time": round(seconds[cached] / seconds[plain], 3),
        "memory": round(peaks[cached] / peaks[plain], 3),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="smaller networks, frames and batches")
    parser.add_argument("--device", choices=("cpu", "cuda"), default="cpu")
    parser.add_argument("--smoke", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    batch_size = 4 if options.quick or options.smoke else 16
    clip = clip_of(options.quick)
    network = Network(width=16, features=64) if options.quick else Network()
    rounds = 3
    if options.smoke:
        rounds = 1
        clip = Clip(**SMOKE)
        network = Network(layers=(1, 1, 1, 1), width=8, features=16)
    with world(options.device, threads=1) as here:
        figures = {name: compare(here, name, batch_size, clip, network, rounds) for name in STAGES}
    print(json.dumps({"ratio": round(1 / figures["stage2"]["time"], 3), **figures}))


if __name__ == "__main__":
    main()
