"""Estimate the time of an extraction and the size of its output, from a few frames on this machine.

Examples:
    view-extractors estimate --dataset kinetics400 --cores 64
    view-extractors estimate flow --manifest manifest.csv
"""

import argparse
import contextlib
import copy
import itertools
import json
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np

from cocon.datasets import registry
from cocon.datasets.published import Extent
from cocon.errors import CoConError
from cocon.machine.gpu.choice import describe_machine
from cocon.machine.host import available_cores
from cocon.registry.backends import BACKENDS
from cocon.text.repeated_options import AppendByKey
from cocon.text.terminal import aligned, duration, say
from cocon.video import Instant, Span, VideoError, VideoReader, open_video
from cocon.video.decoder import share_kept
from view_extractors.base import (
    Extractor,
    Pending,
    Resources,
    SharedNetwork,
    finished,
    instants_for,
    network_key,
    work_of,
)
from view_extractors.pipeline.run import from_manifest
from view_extractors.pipeline.stages import GPU_BATCH
from view_extractors.registry import extractor_of, on_gpu

HELP = "estimate hours and bytes of an extraction, from a short measurement on this machine"

_SAMPLE_FRAMES = 120
#: This many videos of a manifest are opened to learn their length.
_OPENED = 20
#: This many of them are measured.
_MEASURED = 3
#: seconds that the measurement of one view may take, without its first batch
_PATIENCE = 3.0
#: The batch on a CPU is small, so that the slowest methods do not overrun that time by much.
_CPU_BATCH = 4
#: At most this many frames of a sample are used.
_FRAMES = 240
#: a file to measure with, or a range of one
Sample = Path | tuple[Path, Span | None]


@dataclass(frozen=True)
class Cost:
    """The time and storage that one frame of a view takes.

    Attributes:
        view: name of the view.
        backend: its method.
        on_gpu: whether inference runs on a GPU.
        shares: the view whose pass decodes and infers for this one as well; empty: it has its own pass.
        decode: seconds on one core.
        inference: seconds on one core, or on one GPU.
        write: seconds on one core: scaling and encoding.
        bytes: the size of the stored frame.
    """

    view: str
    backend: str
    on_gpu: bool
    shares: str
    decode: float
    inference: float
    write: float
    bytes: float

    def seconds(self, cores: int, gpus: int) -> float:
        """Return the wall time per frame, with a single-threaded job on every core, or one job per GPU."""
        if self.on_gpu:
            return max((self.decode + self.write) / cores, self.inference / gpus)
        return (self.decode + self.inference + self.write) / cores


def published() -> dict[str, Extent]:
    """Return the known size of each public data set, by its kind."""
    extents = {kind: registry.source(kind).official.extent for kind in registry.PUBLIC}
    return {kind: extent for kind, extent in extents.items() if extent}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``view-extractors estimate``."""
    parser.set_defaults(run=run)
    add = parser.add_argument
    add("views", nargs="*", metavar="VIEW", help=f"the views to write: {', '.join(BACKENDS)} (default: all)")
    add(
        "--settings",
        nargs=2,
        action=AppendByKey,
        default=[],
        metavar=("VIEW", "JSON"),
        help="settings of a view",
    )
    add("--json", action="store_true", help="print JSON instead of a table")
    what = parser.add_argument_group("videos").add_argument
    what("--dataset", choices=sorted(published()), help="a published dataset")
    what("--manifest", type=Path, help="CSV table with the columns id and path; its videos are measured")
    what("--videos", type=int, metavar="N", help="number of videos, together with --frames")
    what("--frames", type=int, metavar="F", help="number of frames that are stored, of all videos")
    what("--size", metavar="WxH", help="size of the frames (default: the dataset's, or 340x256)")
    what(
        "--sample",
        type=Path,
        nargs="+",
        metavar="VIDEO",
        help="videos to measure with; default: the manifest's, or a rendered one without people",
    )
    add = parser.add_argument_group("machine").add_argument
    add(
        "--cores",
        type=int,
        default=available_cores(),
        metavar="N",
        help="number of cores; default: this machine's",
    )
    add(
        "--gpus",
        type=int,
        default=1,
        metavar="N",
        help="number of GPUs, if networks run on GPUs (default %(default)s)",
    )


def run(options: argparse.Namespace) -> None:
    """Measure the backends, and print the estimate."""
    settings = dict(options.settings)
    views = list(dict.fromkeys(options.views)) or list(BACKENDS)
    if unused := set(settings) - set(views):
        raise CoConError(f"--settings {unused.pop()}: that view is not estimated")
    extractors = [extractor_of(view, settings.get(view, "{}")) for view in views]
    if min(options.cores, options.gpus) < 1:
        raise CoConError("--cores and --gpus must be at least 1")
    amount, samples = _amount(options)
    with tempfile.TemporaryDirectory() as folder:
        if not samples:
            samples = [write_sample(Path(folder, "sample.mkv"), _SAMPLE_FRAMES, amount.size, amount.codec)]
        resources = Resources(device=options.device)
        costs = measure(extractors, samples, resources, options.batch_size, options.fps)
    document = _document(options, amount, costs)
    say(json.dumps(document, indent=2) if options.json else _table(document))


def _amount(options: argparse.Namespace) -> tuple[Extent, list[Sample]]:
    """Return the amount of video to be extracted, and the videos to measure with, if there are any."""
    counted = options.videos is not None and options.frames is not None
    if [bool(options.dataset), bool(options.manifest), counted].count(True) != 1:
        raise CoConError(
            "nothing to estimate", "give one of --dataset, --manifest, or --videos with --frames"
        )
    if options.manifest:
        amount, samples = _manifest_amount(options.manifest, options.fps)
        return amount, options.sample or samples
    if options.dataset:
        amount = published()[options.dataset]
        amount = replace(amount, frames=round(amount.frames * share_kept(amount.fps, options.fps)))
    else:
        amount = Extent(options.videos, options.frames, (256, 340), "libx264", "the command line")
    if options.size:
        width, _, height = options.size.partition("x")
        if not (width.isdecimal() and height.isdecimal()):
            raise CoConError(f"--size {options.size} is not of the form 340x256")
        amount = replace(amount, size=(int(height), int(width)))
    return amount, options.sample or []


def _manifest_amount(table: Path, fps: float) -> tuple[Extent, list[Sample]]:
    """Estimate the frames of a manifest from a few of its videos, and choose some to measure with."""
    paths: list[Sample] = [(row.path, row.span) for row in from_manifest(table).values()]
    frames: dict[Sample, float] = {}
    size = (0, 0)
    for path in _spread(paths, _OPENED):
        with contextlib.suppress(VideoError), _opened(path) as video:
            next(iter(video))
            frames[path] = video.expected_frames * share_kept(video.rate, fps)
            size = (video.height, video.width)
    if not any(frames.values()):
        raise CoConError(f"no video of {table} that was tried can be opened or declares its length")
    source = f"the manifest; the frames from what {len(frames)} of its videos declare"
    total = round(len(paths) * float(np.mean(list(frames.values()))))
    return Extent(len(paths), total, size, "", source), _spread(list(frames), _MEASURED)


def _opened(sample: Sample) -> contextlib.AbstractContextManager[VideoReader]:
    return open_video(*sample) if isinstance(sample, tuple) else open_video(sample)


def _spread(paths: Sequence[Sample], count: int) -> list[Sample]:
    """Return up to ``count`` evenly spaced paths."""
    return [paths[i] for i in np.linspace(0, len(paths) - 1, min(count, len(paths))).astype(int)]


def measure(
    extractors: Sequence[Extractor],
    samples: Sequence[Sample],
    resources: Resources,
    batch_size: int | None,
    fps: float = 0.0,
) -> list[Cost]:
    """Decode, infer and encode frames of the samples, each extractor for a few seconds.

    The costs are per stored frame.

    Args:
        extractors: the extractors to measure.
        samples: the videos to measure with.
        resources: the threads and the device.
        batch_size: the frames per batch; None takes the default.
        fps: the frames per second that are stored; 0 stores all.

    Raises:
        VideoError: a sample cannot be decoded.
        CoConError: a backend is not installed.
    """
    began = time.perf_counter()
    videos = []
    for path in samples:
        with _opened(path) as video:
            instants = list(itertools.islice(instants_for(extractors, video, fps), _FRAMES))
            videos.append((video.path, instants))
    decode = (time.perf_counter() - began) / sum(len(instants) for _, instants in videos)
    networks: dict[Any, tuple[str, SharedNetwork]] = {}
    costs = []
    for extractor in extractors:
        extractor.prepare(resources)
        gpu = on_gpu(extractor, resources)
        key = network_key(extractor)
        shares, network = networks.get(key, ("", None))
        if key and network is None:
            network_class, network_options = key
            network = network_class(network_options, resources)
            networks[key] = (extractor.view, network)
        frames = (batch_size or GPU_BATCH) if gpu else min(batch_size or _CPU_BATCH, _CPU_BATCH)
        # Warm up, because the first batch may compile something.
        first_path, first_instants = videos[0]
        _time_steps(extractor, network, [(first_path, first_instants[:frames])], frames)
        spent = _time_steps(extractor, network, videos, frames)
        own_decode, infer = (0, 0) if shares else (decode, spent["infer"])
        stages = own_decode, infer + spent["process"], spent["write"]
        costs.append(Cost(extractor.view, extractor.backend, gpu, shares, *stages, spent["bytes"]))
    return costs


def speeds_on(
    videos: Sequence[Path],
    extractors: Sequence[Extractor],
    resources: Resources,
    batch_size: int | None,
    fps: float,
) -> dict[str, Any]:
    """Return the machine, and the costs by view that :func:`measure` finds on a few readable ``videos``."""
    samples = list(itertools.islice(filter(_is_readable, videos), _MEASURED))
    if not samples:
        raise CoConError("no video can be read, so no speed was measured")
    costs = measure(extractors, samples, resources, batch_size, fps)
    part = ""
    for cost in costs:
        if cost.on_gpu:
            part = BACKENDS[cost.view][cost.backend].gpu_part if cost.view in BACKENDS else "published"
    return {"machine": describe_machine(part), "per_frame": {cost.view: asdict(cost) for cost in costs}}


def _is_readable(path: Path) -> bool:
    with contextlib.suppress(VideoError), open_video(path) as video:
        return sum(1 for _ in itertools.islice(video, _FRAMES)) > 1
    return False


def _time_steps(
    extractor: Extractor,
    network: SharedNetwork | None,
    videos: Sequence[tuple[Path, list[Instant]]],
    batch_size: int,
) -> dict[str, float]:
    """Run an extractor for a few seconds; return each step's seconds and the stored bytes, per frame."""
    total = dict.fromkeys(("frames", "infer", "process", "write", "bytes"), 0.0)

    def timed(step: str, work: Callable[..., list[Any]], *arguments: Any) -> list[Any]:
        began = time.perf_counter()
        results = work(*arguments)
        total[step] += time.perf_counter() - began
        return results

    def store(results: list[Any]) -> None:
        stored = timed("write", list, map(extractor.store, results))
        # Keypoints are stored as half-precision floats.
        total["bytes"] += sum(len(data) if isinstance(data, bytes) else 2 * np.size(data) for data in stored)

    end = time.perf_counter() + _PATIENCE
    for path, instants in videos:
        pending: list[Pending] = []
        extractor = copy.copy(extractor)
        extractor.start(*instants[0].frame.shape[:2])
        extractor.survey(path, as_displayed=False)
        if network:
            network.start()
        for first in range(0, len(instants), batch_size):
            batch = instants[first : first + batch_size]
            frames = [instant.frame for instant in batch]
            inputs = timed("infer", network.infer, frames) if network else frames
            results = timed("process", *work_of(extractor, batch, inputs))
            pending += [result for result in results if isinstance(result, Pending)]
            store([result for result in results if not isinstance(result, Pending)])
            total["frames"] += len(batch)
            if time.perf_counter() > end:
                break
        # Some backends do much of their work here, on buffered frames; a GPU has done it by then.
        store(timed("process", finished, pending + timed("process", extractor.finish)))
        if time.perf_counter() > end:
            break
    return {name: value / total["frames"] for name, value in total.items()}


def _document(options: argparse.Namespace, amount: Extent, costs: Sequence[Cost]) -> dict[str, Any]:
    views = {
        cost.view: {
            **asdict(cost),
            "hours": amount.frames * cost.seconds(options.cores, options.gpus) / 3600,
            "gigabytes": amount.frames * cost.bytes / 1e9,
        }
        for cost in costs
    }
    return {
        "videos": amount.videos,
        "frames": amount.frames,
        "cores": options.cores,
        "gpus": options.gpus if any(cost.on_gpu for cost in costs) else 0,
        "hours": sum(view["hours"] for view in views.values()),
        "gigabytes": sum(view["gigabytes"] for view in views.values()),
        "views": views,
        "assumed": list(_assumed(options, amount, costs)),
    }


def _assumed(options: argparse.Namespace, amount: Extent, costs: Sequence[Cost]) -> Iterator[str]:
    """Yield a line for each assumption of the estimate."""
    height, width = amount.size
    yield f"{amount.videos:,} videos, {amount.frames:,} frames of {width}x{height} px: {amount.source}"
    if options.fps:
        yield f"only stored frames are counted, at most {options.fps:g} a second"
    if options.manifest or options.sample:
        yield "the measured videos are like the others"
    else:
        yield "measured on a rendered video without people; --sample uses your own"
    yield f"all {options.cores} cores are busy with jobs of one thread, each as fast as one job was here"
    yield "the disks keep up"
    for cost in costs:
        if cost.shares:
            yield f"{cost.view} is written in the pass of {cost.shares} (--also), whose network it shares"
        if cost.on_gpu:
            yield f"{cost.view}: {options.gpus} GPUs like this machine's, one job on each"


def _table(document: dict[str, Any]) -> str:
    rows = [("view", "backend", "decode", "inference", "write", "time", "size")]
    for name, view in document["views"].items():
        stages = [f"{1000 * view[stage]:.2f} ms" for stage in ("decode", "inference", "write")]
        rows.append((name, view["backend"], *stages, *_totals(view)))
    rows.append(("all", "", "", "", "", *_totals(document)))
    return "\n".join([aligned(rows, left=2), "assumed:", *(f"  {line}" for line in document["assumed"])])


def _totals(figures: dict[str, Any]) -> tuple[str, str]:
    return duration(3600 * figures["hours"]), f"{figures['gigabytes']:,.1f} GB"


def write_sample(path: Path, frames: int, size: tuple[int, int], codec: str) -> Path:
    """Encode a camera that pans over a coloured texture with as much detail as natural pictures.

    Args:
        path: the video file to write.
        frames: the number of frames.
        size: (height, width), px; made even, as video codecs need it.
        codec: FFmpeg's name of an encoder.
    """
    height, width = (side + side % 2 for side in size)
    wall = _texture(height, width + 2 * frames)
    with av.open(str(path), "w") as container:
        stream: Any = container.add_stream(codec, rate=Fraction(25))
        stream.height = height
        stream.width = width
        stream.pix_fmt = "yuv420p"
        stream.bit_rate = 1_000_000
        for i in range(frames):
            picture = np.ascontiguousarray(wall[:, 2 * i : 2 * i + width])
            container.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format="rgb24")))
        container.mux(stream.encode(None))
    return path


def _texture(height: int, width: int) -> np.ndarray:
    """Return ``uint8`` noise (height, width, 3) of all scales, in which coarser scales are stronger.

    Stored at 150 px, a frame takes 10 kB, as the mean of real clips does.
    """
    rng = np.random.default_rng(0)
    texture = np.zeros((height, width, 3), np.float32)
    for octave in range(8):
        cells = max(1, height >> octave), max(1, width >> octave)
        noise = rng.normal(size=(*cells, 3)).astype(np.float32)
        noise += 2 * noise.mean(axis=2, keepdims=True)  # most of it is brightness
        texture += 1.5**octave * cv2.resize(noise, (width, height), interpolation=cv2.INTER_CUBIC)
    return np.asarray(np.clip(128 + 60 * (texture - texture.mean()) / texture.std(), 0, 255), np.uint8)
