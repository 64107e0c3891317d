"""The pretraining step with four views, at 16 and 64 clips: with each switch, from memory and from shards,
compiled, and as a CUDA graph.
"""

import itertools
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

import torch
from torch.utils.data import Dataset
from torch.utils.flop_counter import FlopCounterMode

from benchmarks.on_gpu import shards
from benchmarks.on_gpu.rows import (
    Measurement,
    Row,
    Skipped,
    Task,
    calls_per_second,
    forget_peak,
    peak_mb,
    synchronise,
)
from benchmarks.train_step import NETWORK, clip_of, make_trainer
from cocon.config.schema import Augmentation, Clip, Network
from cocon.data.augmentation import Augment, by_operations, way_on
from cocon.data.clips import ClipDataset, Clips
from cocon.machine.host import available_cores
from cocon.registry.views import VIEWS
from cocon.training.devices import World, keep_freed_memory
from cocon.training.trainer import Trainer

BATCHES = (64, 16)
SMALL = Network(layers=(1, 1, 1, 1), width=8, features=16, dropout=0.0)
SMALL_CLIP = Clip(blocks=4, frames_per_block=2, predicted_blocks=1, crop=dict.fromkeys(VIEWS, 32))
#: Each variant turns one default switch off; tf32 matters only where amp is off too.
VARIANTS: dict[str, dict[str, Any]] = {
    "amp off": {"amp": "off"},
    "amp, tf32 off": {"amp": "off", "tf32": False},
    "channels_last_3d off": {"channels_last_3d": False},
    "fused_optimiser off": {"fused_optimiser": False},
    "pin_memory off": {"pin_memory": False},
}
SECONDS = 3.0


def batches(task: Task) -> tuple[int, ...]:
    return (4, 2) if task.quick else BATCHES


def measurements(task: Task) -> Iterator[Measurement]:
    """Yield the check against the CPU and the measurements from memory, without compilation."""
    yield Measurement("step check", 15, partial(check, task))
    for clips in batches(task):
        yield Measurement(f"step {clips}", 10, partial(from_memory, task, clips, {}))
    yield Measurement("step augmentation", 10, partial(augmentation, task, batches(task)[0]))
    for clips, (name, switches) in itertools.product(batches(task), VARIANTS.items()):
        yield Measurement(f"step {clips} {name}", 8, partial(from_memory, task, clips, switches))


def with_shards(task: Task) -> Iterator[Measurement]:
    """Yield the measurements that load their batches from shards."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        videos = max(batches(task))
        sets = shards.write(folder, videos, 24 if task.quick else 125)
        for clips in batches(task):
            yield Measurement(
                f"step {clips} from shards", 20, partial(from_shards, task, clips, sets, videos)
            )


def compiled(task: Task) -> Iterator[Measurement]:
    """Yield the measurements with ``torch.compile``."""
    for clips in batches(task):
        yield Measurement(f"step {clips} compile", 60, partial(from_memory, task, clips, {"compile": True}))


def graphs(task: Task) -> Iterator[Measurement]:
    """Yield the measurements of what a CUDA graph of the step would gain."""
    for clips in batches(task):
        yield Measurement(f"step {clips} graph", 15, partial(as_a_graph, task, clips))


def trainer_of(task: Task, clips: int, folder: str, settings: dict[str, Any], data: Any = None) -> Trainer:
    """Return a trainer on the device."""
    clip, network = (SMALL_CLIP, SMALL) if task.quick else (clip_of(False), NETWORK)
    return make_trainer(clip, clips, settings, Path(folder), task.place, data, network)


def from_memory(task: Task, clips: int, switches: dict[str, Any]) -> Row:
    """Measure steps on one batch in host memory, which is sent to the GPU and augmented each time."""
    if task.place.type == "cpu" and switches.get("compile"):
        raise Skipped("on a GPU only")
    with tempfile.TemporaryDirectory() as folder:
        trainer = trainer_of(task, clips, folder, switches)
        data = next(iter(trainer.loader))
        return rate_of(task, trainer, clips, itertools.repeat(data))


def from_shards(task: Task, clips: int, sets: Any, videos: int) -> Row:
    """Measure steps on batches that a worker per spare core loads from shards, without a frame cache."""
    clip = SMALL_CLIP if task.quick else clip_of(False)
    workers = 1 if task.quick else max(1, min(available_cores() - 1, 16))
    ids = [str(number) for number in range(videos)]
    data: Dataset[Clips] = ClipDataset(sets, ids, clip, Augmentation())
    with tempfile.TemporaryDirectory() as folder:
        trainer = trainer_of(task, clips, folder, {"workers": workers}, data)
        row = rate_of(task, trainer, clips, epochs(trainer))
    return {**row, "workers": workers}


def augmentation(task: Task, clips: int) -> Row:
    """Measure the augmentation of a batch on the device, by fused kernels and by torch operations.

    The share counts what has to be moved: every byte read once, and every value written once as float32.
    """
    with tempfile.TemporaryDirectory() as folder:
        trainer = trainer_of(task, clips, folder, {})
        views = {view: x.to(task.place) for view, x in next(iter(trainer.loader)).views.items()}
        augmenter = trainer.augmenter
        clip = trainer.clip
    draws = {}
    for view, x in views.items():
        drawn = augmenter._draw(len(x), x.shape[1], view, torch.Generator().manual_seed(0))
        draws[view] = {name: values.to(task.place) for name, values in drawn.items()}

    def augment_with(way: Augment) -> dict[str, torch.Tensor]:
        return {view: way(x, view, draws[view], clip) for view, x in views.items()}

    way = way_on(task.place)
    actual = augment_with(way)
    expected = augment_with(by_operations)
    difference = max(float((actual[view] - expected[view]).abs().max()) for view in views)
    del actual, expected
    forget_peak(task.place)
    rate = calls_per_second(lambda: augment_with(way), task.place, task.seconds(1))
    memory = peak_mb(task.place)
    unfused_rate = calls_per_second(lambda: augment_with(by_operations), task.place, task.seconds(1))
    return {
        "rate": round(rate * clips, 1),
        "unit": "clips/s",
        "share": task.share(rate * 5 * sum(x.numel() for x in views.values()), "copy"),
        "memory_mb": memory,
        "agrees": difference < 1e-3,
        "by_operations": round(unfused_rate * clips, 1),
        "fused": way is not by_operations,
    }


def epochs(trainer: Trainer) -> Iterator[Clips]:
    """Yield the batches of one epoch after another, without end."""
    for epoch in itertools.count():
        trainer.order.epoch = epoch
        yield from trainer.loader


def rate_of(task: Task, trainer: Trainer, clips: int, data: Iterator[Clips]) -> Row:
    """Measure consecutive steps; as in training, a step's values are read after the next is launched."""
    device = task.place
    compiled = trainer.switches.compiled
    if device.type == "cpu":
        keep_freed_memory()
    trainer.model.train()
    forget_peak(device)
    began = time.perf_counter()
    flop = None
    if compiled:
        trainer.training_step([next(data)]).read()
    else:
        with FlopCounterMode(display=False) as counter:
            trainer.training_step([next(data)]).read()
        flop = counter.get_total_flops() / clips
    first = time.perf_counter() - began
    for _ in range(0 if task.quick else 3):
        trainer.training_step([next(data)]).read()
    synchronise(device)
    waited = 0.0
    steps = 0
    unread = None
    began = time.perf_counter()
    seconds = task.seconds(SECONDS)
    while steps < (1 if task.quick else 3) or time.perf_counter() - began < seconds:
        before = time.perf_counter()
        batch = next(data)
        waited += time.perf_counter() - before
        values = trainer.training_step([batch])
        if unread is not None:
            unread.read()
        unread = values
        steps += 1
    loss = unread.read()["loss"] if unread is not None else 0.0
    synchronise(device)
    took = time.perf_counter() - began
    rate = clips * steps / took
    switches = trainer.switches
    if switches.amp != "off":
        peak = "bf16"
    elif switches.tf32:
        peak = "tf32"
    else:
        peak = "fp32"
    return {
        "rate": round(rate, 2),
        "unit": "clips/s",
        "share": task.share(rate * flop, peak) if flop else None,
        "memory_mb": peak_mb(device),
        "ms_per_step": round(1000 * took / steps, 1),
        "waiting": round(waited / took, 3),
        "gflop_per_clip": round(flop / 1e9, 2) if flop else None,
        "first_step_s": round(first, 1),
        "loss": round(loss, 3),
        "switches": str(switches),
    }


def as_a_graph(task: Task, clips: int) -> Row:
    """Measure the step as one CUDA graph on inputs that stay on the device; ``gain`` is its speed-up.

    Augmentation, the schedule and the values for the log are left out. On a CPU there is no graph.
    """
    device = task.place
    with tempfile.TemporaryDirectory() as folder:
        trainer = trainer_of(task, clips, folder, {})
        trainer.model.train()
        batch = next(iter(trainer.loader))
        inputs = trainer.augmenter.batch(batch.views, device, torch.Generator().manual_seed(0))
    gpu = device.type == "cuda"
    rate = torch.tensor(trainer.schedule.learning_rate, device=device)
    optimiser = torch.optim.Adam(
        trainer.parameters,
        rate,
        weight_decay=trainer.settings.weight_decay,
        fused=gpu or None,
        capturable=gpu,
    )

    def step() -> torch.Tensor:
        optimiser.zero_grad(set_to_none=True)  # a graph has its own memory for gradients
        loss = trainer.compute_loss(batch, trainer.encode(inputs), 0)["loss"]
        loss.backward()
        optimiser.step()
        return loss.detach()

    plain = steps_per_second(step, task)
    forget_peak(device)
    replay, loss = captured(step, device)
    graph = steps_per_second(replay, task)
    return {
        "rate": round(clips * graph, 2),
        "unit": "clips/s",
        "memory_mb": peak_mb(device),
        "ms_per_step": round(1000 / graph, 1),
        "without_graph": round(clips * plain, 2),
        "gain": round(graph / plain, 3),
        "loss": round(float(loss), 3),
    }


def steps_per_second(step: Callable[[], object], task: Task) -> float:
    """Return the rate of steps that are launched without waiting, as in training, after two to warm up."""
    step()
    synchronise(task.place)
    began = time.perf_counter()
    step()
    synchronise(task.place)
    count = max(2, round(task.seconds(SECONDS) / (time.perf_counter() - began)))
    began = time.perf_counter()
    for _ in range(count):
        step()
    synchronise(task.place)
    return count / (time.perf_counter() - began)


def captured(
    step: Callable[[], torch.Tensor], device: torch.device
) -> tuple[Callable[[], object], torch.Tensor]:
    """Return a function that replays the step as a CUDA graph, and the tensor that receives its loss.

    On a CPU, the function is the step itself.
    """
    if device.type != "cuda":
        return step, step()
    side = torch.cuda.Stream(device)  # a capture must follow runs on another stream than the default one
    side.wait_stream(torch.cuda.current_stream(device))
    with torch.cuda.stream(side):
        for _ in range(3):
            step()
    torch.cuda.current_stream(device).wait_stream(side)
    graph = torch.cuda.CUDAGraph()
    with torch.cuda.graph(graph):
        loss = step()
    return graph.replay, loss


def check(task: Task) -> Row:
    """Compare the first step with the CPU's.

    In float32, the loss must agree within 0.1 % and the gradient norm within 1 %. With the default
    switches, the loss must agree within 5 %.
    """
    clip, network = (SMALL_CLIP, SMALL) if task.quick else (clip_of(True), NETWORK)
    exact = {"amp": "off", "tf32": False}

    def values(place: torch.device, settings: dict[str, Any]) -> dict[str, float]:
        with tempfile.TemporaryDirectory() as folder:
            trainer = make_trainer(clip, 2, settings, Path(folder), place, None, network)
            trainer.model.train()
            assert trainer.world == World(place)
            return trainer.training_step([next(iter(trainer.loader))]).read()

    on_cpu = values(torch.device("cpu"), exact)
    on_device = values(task.place, exact)
    default = values(task.place, {})

    def relative_error(result: dict[str, float], name: str) -> float:
        return abs(result[name] - on_cpu[name]) / abs(on_cpu[name])

    loss_error = relative_error(on_device, "loss")
    gradient_error = relative_error(on_device, "gradient_norm")
    default_error = relative_error(default, "loss")
    return {
        "agrees": bool(loss_error < 1e-3 and gradient_error < 1e-2 and default_error < 0.05),
        "loss_apart": float(f"{loss_error:.2g}"),
        "gradient_apart": float(f"{gradient_error:.2g}"),
        "default_apart": float(f"{default_error:.2g}"),
    }
