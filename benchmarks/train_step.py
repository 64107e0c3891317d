"""One training step with four views: the trainer, its switches, and a plain implementation of the same step.

    python -m benchmarks.train_step [--quick]

Networks, 8 x 5 frames, learning rate and loss have the authors' sizes; the batch is smaller, and with
``--quick`` so are the frames. Each variant runs in a process of its own, on one thread and on the same
random bytes; the time is CPU time, the smallest of the steps after the first, and the memory the peak of
the process. The last line is one JSON object; ``ratio`` is the time of the plain step over that of the
trainer.

``torch.compile`` is only measured without ``--quick``: it compiles for minutes.
"""

import argparse
import json
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch.profiler import ProfilerActivity, profile
from torch.utils.data import Dataset

from benchmarks import plain_step
from cocon.config.schema import Augmentation, Clip, Network, Pretraining, Stage
from cocon.data.augmentation import Augmenter, to_network_input
from cocon.data.clips import Clips
from cocon.losses.cocon import CoConLoss
from cocon.registry.views import VIEWS
from cocon.training.devices import World, keep_freed_memory
from cocon.training.initialise import initial_network
from cocon.training.log import Reporter
from cocon.training.loggers import Loggers
from cocon.training.loop import RunContext
from cocon.training.state import RunState
from cocon.training.trainer import Trainer

NETWORK = Network(dropout=0.0)
SWITCHES: dict[str, dict[str, Any]] = {
    "trainer": {},
    "channels_last_3d": {"channels_last_3d": True},
    "bf16": {"amp": "bf16"},
    "compile": {"compile": True},
}
PRODUCTS = ("convolution", "mm", "addmm", "bmm", "baddbmm", "linear")
QUICK_BATCH = 2
BATCH = 4
SEED = 0
SMOKE: dict[str, Any] = {
    "blocks": 2,
    "frames_per_block": 2,
    "predicted_blocks": 1,
    "crop": dict.fromkeys(VIEWS, 33),
}


class Noise(Dataset[Clips]):
    """Random bytes in the shape of clips."""

    per_video = 1

    def __init__(self, clip: Clip, count: int) -> None:
        self.clip = clip
        self.count = count

    def __len__(self) -> int:
        return self.count

    def __getitem__(self, key: tuple[int, int]) -> Clips:
        _, number = key
        generator = torch.Generator().manual_seed(number)
        views = {}
        for view, size in self.clip.crop.items():
            shape = (self.clip.frames, size, size, VIEWS[view].channels)
            frames_THWC = torch.randint(256, shape, dtype=torch.uint8, generator=generator)
            views[view] = frames_THWC.permute(0, 3, 1, 2)
        return Clips(str(number), views, present={}, measures={})


class Plain(Augmenter):
    """An augmenter that only converts bytes to network input."""

    def batch(
        self, views: Mapping[str, Tensor], device: torch.device, generator: torch.Generator
    ) -> dict[str, Tensor]:
        return {view: to_network_input(x, view, self.clip) for view, x in views.items()}


def clip_of(quick: bool) -> Clip:
    """Return the paper's clip settings, with crops of 64 px if ``quick``."""
    return Clip(crop=dict.fromkeys(VIEWS, 64)) if quick else Clip()


def make_trainer(
    clip: Clip,
    batch: int,
    switches: dict[str, Any],
    folder: Path,
    device: torch.device | None = None,
    clips: Dataset[Clips] | None = None,
    network: Network = NETWORK,
    preset: str = "cocon",
) -> Trainer:
    """Return a trainer of all views, by default on the CPU and with random bytes as its clips."""
    here = World(device or torch.device("cpu"))
    settings = Pretraining(**switches)
    context = RunContext(here, SEED, RunState(folder, {}), Reporter("benchmark", silent=True), Loggers(None))
    return Trainer(
        context,
        {view: initial_network(view, network, SEED) for view in VIEWS},
        clips or Noise(clip, batch),  # type: ignore[arg-type]
        None,
        stage=Stage(epochs=1000, batch_size=batch),
        epochs=1000,
        settings=settings,
        loss=CoConLoss(settings.loss, preset),
    )


def plain_steps(trainer: Trainer, clip: Clip, shape: Network) -> Any:
    """Return a function that takes a plain step, starting from the trainer's weights and settings."""
    models = torch.nn.ModuleDict(
        {
            view: plain_step.View(VIEWS[view].channels, shape.layers, shape.width, shape.features)
            for view in VIEWS
        }
    )
    for view, network in trainer.networks.items():
        plain_step.copy_weights(network, models[view])
    loss = trainer.settings.loss
    optimiser = torch.optim.Adam(models.parameters(), trainer.schedule.learning_rate, weight_decay=1e-5)

    def step(batch: Clips) -> float:
        inputs = {view: to_network_input(x, view, clip).contiguous() for view, x in batch.views.items()}
        outputs = {view: models[view](x, clip.predicted_blocks) for view, x in inputs.items()}
        total = plain_step.loss_of(outputs, loss.temperature, loss.cooperation)
        optimiser.zero_grad()
        total.backward()
        optimiser.step()
        return total.item()

    return step


def measure(variant: str, clip: Clip, batch: int, steps: int, network: Network = NETWORK) -> dict[str, Any]:
    """Return a variant's first loss, CPU seconds of its fastest step, peak MiB and profile.

    The peak is that of the whole process, so each variant needs a process of its own.
    """
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    if variant != "plain":
        keep_freed_memory()
    with tempfile.TemporaryDirectory() as folder:
        trainer = make_trainer(clip, batch, SWITCHES.get(variant, {}), Path(folder), network=network)
        data = next(iter(trainer.loader))
        trainer.model.train()
        if variant == "plain":
            step = plain_steps(trainer, clip, network)
            del trainer
        else:
            augment = trainer.augmenter
            trainer.augmenter = Plain(Augmentation(), clip)

            def step(data: Clips) -> float:
                return trainer.training_step([data]).read()["loss"]

        losses = []
        seconds = []
        for _ in range(1 + steps):
            start = time.process_time()
            losses.append(step(data))
            seconds.append(time.process_time() - start)
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
        profiled = {}
        if variant == "trainer":
            trainer.augmenter = augment
            profiled = shares(trainer, data)
    return {
        "shares": profiled,
        "loss": losses[0],
        "seconds": min(seconds[1:]),
        "first": seconds[0],
        "peak": peak,
    }


def shares(trainer: Trainer, data: Clips) -> dict[str, float]:
    """Return the share of each kind of operation in the CPU time of a step, including augmentation."""
    with profile(activities=[ProfilerActivity.CPU]) as profiler:
        trainer.training_step([data])
    events = [(event.key, event.self_cpu_time_total) for event in profiler.key_averages()]
    total = sum(time for _, time in events)
    by_name = {name.removeprefix("aten::"): time / total for name, time in events}
    products = {name: s for name, s in by_name.items() if any(part in name.split("_") for part in PRODUCTS)}
    others = sorted(((s, name) for name, s in by_name.items() if name not in products), reverse=True)
    return {"products": sum(products.values())} | {name: share for share, name in others[:12]}


def in_a_process(*arguments: str) -> dict[str, Any]:
    """Run this benchmark in a new process and return the JSON object that it prints last."""
    command = [sys.executable, "-m", "benchmarks.train_step", *arguments]
    output = subprocess.run(
        command, check=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    ).stdout
    answer: dict[str, Any] = json.loads(output.splitlines()[-1])
    return answer


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="smaller frames and batch, under 50 s")
    parser.add_argument("--smoke", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--variant", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.smoke:
        narrow = Network(width=8, features=16, dropout=0.0)
        both = {name: measure(name, Clip(**SMOKE), QUICK_BATCH, 1, narrow) for name in ("plain", "trainer")}
        print(json.dumps({"ratio": round(both["plain"]["seconds"] / both["trainer"]["seconds"], 3), **both}))
        return
    clips = QUICK_BATCH if options.quick else BATCH
    quick = ["--quick"] if options.quick else []
    if options.variant:
        print(json.dumps(measure(options.variant, clip_of(options.quick), clips, 1 if options.quick else 2)))
        return
    variants = ["plain", *SWITCHES]
    if options.quick:
        variants.remove("compile")
    figures = {}
    share = 0.0
    for variant in variants:
        result = in_a_process("--variant", variant, *quick)
        figures[variant] = {
            "cpu_seconds": round(result["seconds"], 3),
            "clips_per_second": round(clips / result["seconds"], 3),
            "peak_mb": round(result["peak"]),
            "first_loss": round(result["loss"], 3),
            "first_step_seconds": round(result["first"], 1),
        }
        print(
            f"{variant:<17} {result['seconds']:7.2f} CPU s a step {clips / result['seconds']:6.2f} clips/s "
            f"{result['peak']:6.0f} MiB  first loss {result['loss']:.3f}",
            flush=True,
        )
        if result["shares"]:
            share = result["shares"].pop("products")
            print(f"  of it, augmentation included, convolutions and matrix products {share:.1%}; then")
            print("  " + ", ".join(f"{name} {part:.1%}" for name, part in result["shares"].items()))
    ratio = figures["plain"]["cpu_seconds"] / figures["trainer"]["cpu_seconds"]
    print(json.dumps({"ratio": round(ratio, 3), "clips": clips, "products": round(share, 3), **figures}))


if __name__ == "__main__":
    main()
