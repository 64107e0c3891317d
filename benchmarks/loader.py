"""The CPU time that a clip of the paper's four views costs a worker, against the bare decoding of its frames.

    python -m benchmarks.loader [results/ucf101/shards]

Without a folder of shards, the videos are rendered. The bare decoding is JPEG and LZ4 of the same frames,
which are already in memory. A worker also reads and checks them, chooses the crops and writes them into the
batch. Where a CPU trains, it also stacks the clips and draws the heatmaps, which a GPU would do itself. The
three take turns, and the fastest turn of each counts. The last line is one JSON object; ``ratio`` is the time
of the bare decoding over that of the worker.
"""

import argparse
import json
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from unittest import mock

import cv2
import lz4.block
import numpy as np
import torch

from benchmarks.on_gpu import shards as rendered
from cocon.config.schema import Augmentation, Clip
from cocon.data.clips import ClipDataset
from cocon.data.loader import Loader
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from cocon.shards.codecs import codec_of, decode_into
from cocon.system import keep_freed_memory

BATCH = 16
_HEADER_BYTES = 8


def decode(frames: list[tuple[bytes, int]]) -> None:
    """Decode frames, each given with its number of values, by the libraries alone."""
    for data, size in frames:
        if codec_of(data) == "jpeg":
            cv2.imdecode(np.frombuffer(data, np.uint8), cv2.IMREAD_COLOR_RGB)
        else:
            lz4.block.decompress(data[_HEADER_BYTES:], size)


def measure(folder: Path, turns: int) -> dict[str, float]:
    """Return the CPU ms per clip."""
    sets = {view: ShardSet.of_folder(folder / view) for view in VIEWS}
    videos = [video for video in sets["rgb"].videos if all(frames.has(video) for frames in sets.values())]
    clips = ClipDataset(sets, videos, Clip(), Augmentation())
    keys = [(number, number * 37 % len(videos)) for number in range(BATCH)]
    loader = Loader(clips, [keys], BATCH * clips.item_bytes)
    with mock.patch("cocon.shards.reader.decode_into", wraps=decode_into) as decoded:
        list(loader)
    frames = [(data, call.args[1][0].size) for call in decoded.call_args_list for data in call.args[0]]
    decoded.reset_mock()
    works: dict[str, Callable[[], object]] = {
        "decoding": lambda: decode(frames),
        "worker": lambda: list(loader._loader),
        "on a CPU": lambda: list(loader),
    }
    seconds = dict.fromkeys(works, float("inf"))
    for _ in range(turns):
        for name, work in works.items():
            began = time.process_time()
            work()
            seconds[name] = min(seconds[name], time.process_time() - began)
    return {name: round(1000 * total / BATCH, 2) for name, total in seconds.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("shards", nargs="?", type=Path, help="has a folder for each of the four views")
    parser.add_argument("--smoke", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)
    keep_freed_memory()
    with tempfile.TemporaryDirectory() as folder:
        if not options.shards:
            rendered.write(Path(folder), BATCH, 6 if options.smoke else 180)
        times = measure(options.shards or Path(folder), 1 if options.smoke else 15)
    for name, milliseconds in times.items():
        factor = milliseconds / times["decoding"]
        print(f"{name:10} {milliseconds:6.1f} ms per clip, {factor:.2f} times the decoding")
    print(json.dumps({"ratio": round(times["decoding"] / times["worker"], 3), **times}))


if __name__ == "__main__":
    main()
