"""Features of whole videos, as ``cocon features`` computes them: windows/s."""

import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch.utils.flop_counter import FlopCounterMode

from benchmarks.on_gpu import shards
from benchmarks.on_gpu.rows import Measurement, Row, Task, calls_per_second, forget_peak, peak_mb
from benchmarks.on_gpu.steps import SMALL, SMALL_CLIP
from benchmarks.train_step import NETWORK, SEED, clip_of
from cocon.data.cropping import crop_size
from cocon.features.clips.encode import encode_videos
from cocon.models.network import ViewNetwork
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from cocon.training.devices import autocast
from cocon.training.initialise import initial_network

BATCH = 16


def measurements(task: Task) -> Iterator[Measurement]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        videos = 2 if task.quick else 96
        sets = shards.write(folder, videos, 24 if task.quick else 180)
        yield Measurement("features check", 15, partial(check, task, sets["rgb"]))
        yield Measurement("features rgb, network alone", 6, partial(alone, task))
        for view in ("rgb", "pose"):
            yield Measurement(f"features {view}", 15, partial(of_videos, task, sets[view], videos))


def network_of(task: Task, view: str) -> ViewNetwork:
    return initial_network(view, SMALL if task.quick else NETWORK, SEED)


def encoded(task: Task, shards_: ShardSet, videos: int, device: torch.device, workers: int) -> Any:
    """Return the features of the first ``videos`` videos from an untrained network."""
    clip = SMALL_CLIP if task.quick else clip_of(False)
    ids = [str(number) for number in range(videos)]
    return encode_videos(
        network_of(task, shards_.view),
        shards_,
        ids,
        clip,
        pretraining="random",
        device=device,
        batch_size=BATCH,
        workers=workers,
        half=True,
    )


def check(task: Task, shards_: ShardSet) -> Row:
    """Compare a video's features with those of the CPU, which does not use half precision."""
    on_cpu = encoded(task, shards_, 1, torch.device("cpu"), 0)
    on_device = encoded(task, shards_, 1, task.place, 0)
    errors = {}
    for name in ("encoder", "encoder_max", "context"):
        expected = getattr(on_cpu, name)
        errors[name] = float(np.abs(getattr(on_device, name) - expected).mean() / np.abs(expected).mean())
    return {"agrees": max(errors.values()) < 0.01, **{k: float(f"{v:.2g}") for k, v in errors.items()}}


def alone(task: Task) -> Row:
    """Measure the network alone, on windows that are already on the device."""
    clip = SMALL_CLIP if task.quick else clip_of(False)
    network = network_of(task, "rgb").to(task.place).eval()
    side = crop_size(clip, "rgb")
    shape = (BATCH, clip.blocks, VIEWS["rgb"].channels, clip.frames_per_block, side, side)
    x_BNCKHW = torch.randn(shape, device=task.place)

    half = "fp16" if task.place.type == "cuda" else "off"

    @torch.inference_mode()
    def call() -> None:
        with autocast(task.place, half):
            network.context(network.encode(x_BNCKHW))

    with FlopCounterMode(display=False) as counter:
        call()
    forget_peak(task.place)
    rate = calls_per_second(call, task.place, task.seconds(2))
    return {
        "rate": round(rate * BATCH, 1),
        "unit": "windows/s",
        "share": task.share(rate * counter.get_total_flops(), "bf16"),
        "memory_mb": peak_mb(task.place),
        "gflop_per_window": round(counter.get_total_flops() / BATCH / 1e9, 2),
    }


def of_videos(task: Task, shards_: ShardSet, videos: int) -> Row:
    """Measure encoding from shards with a worker per spare core, including the workers' start."""
    workers = 0 if task.quick else task.cores - 1
    forget_peak(task.place)
    began = time.perf_counter()
    windows = int(encoded(task, shards_, videos, task.place, workers).windows.sum())
    took = time.perf_counter() - began
    return {
        "rate": round(windows / took, 1),
        "unit": "windows/s",
        "memory_mb": peak_mb(task.place),
        "windows": windows,
        "workers": workers,
    }
