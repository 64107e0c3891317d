"""What a prediction by a model of clips costs: for the first clip, for each further one, and in memory.

    python -m benchmarks.prediction MODEL VIDEO... [--predictions 1000] [--profile] [--beside MODEL]

All times are CPU seconds of all processes, on the CPU with one thread. The last line is one JSON object.
``ratio`` is the time of ``cocon predict`` for one clip over that of ``import torch``. ``further_ratio`` is
the time of one more clip in a call, over that of its decoding, flow and networks alone in a plain loop that
stores nothing; ``own_call_ratio`` is the same for a clip in a call of its own. ``megabytes`` is the memory
of all processes after each fifth of ``--predictions``. With ``--beside``, ``ratio`` is the other model's time
for a clip over this one's.
"""

import argparse
import cProfile
import json
import pstats
import statistics
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import cycle, islice
from pathlib import Path

import cv2
import numpy as np
import psutil

import cocon
from benchmarks.growing import cpu_seconds_of_children
from cocon.data.reader import read_windows
from cocon.export.parameters import settings_of
from cocon.features.clips.selection import stored_views
from cocon.inference.saved_model.load import Model
from cocon.inference.saved_model.onnx_files import Encodes, verified_onnx
from cocon.inference.views.extraction import Machine
from cocon.inference.views.onnx_encoder import OnnxEncoder
from cocon.own.tables.inputs import videos_from
from cocon.video import open_video
from view_extractors.base import EARLY_SIDE, Resources, instants_for, network_key, work_of
from view_extractors.registry import trained_extractor

_REPEATS = 3


class BareWork:
    """The decoding, the flow and the networks of a model's prediction, without anything between them."""

    def __init__(self, model: Model, videos: Sequence[Path]) -> None:
        config = model.config
        views = model.labeller.views
        parameters = {view: config.extraction[view] for view in stored_views(views, config.clip)}
        self._decoding = next(iter(parameters.values()))
        self._extractors = [
            trained_extractor(view, settings_of(view, keys)) for view, keys in parameters.items()
        ]
        resources = Resources(1, "cpu")
        for extractor in self._extractors:
            extractor.prepare(resources)
        keys = filter(None, map(network_key, self._extractors))
        self._networks = {key: key[0](key[1], resources) for key in dict.fromkeys(keys)}
        files = verified_onnx(model.folder, config, Encodes.WINDOWS)
        self._encoders = {
            view: OnnxEncoder(files[view].read_bytes(), part=1) for view in views if view in files
        }
        self._windows: dict[tuple[Path, str], np.ndarray] = {}
        for batch, shards in model.features._extractor.batches(videos_from(videos), parameters, 1):
            for view in self._encoders:
                self._windows[batch[0].path, view] = read_windows(
                    shards[view], batch[0].id, config.clip, view
                )
        self.seconds: Counter[str] = Counter()

    def run(self, path: Path) -> None:
        """Do the work for one video, and add the CPU time of each part to :attr:`seconds`."""
        fps = self._decoding.get("fps", 0)
        side = EARLY_SIDE if self._decoding.get("scale_early") else 0
        with (
            self._timed("decoding"),
            open_video(path, as_displayed=self._decoding.get("as_displayed")) as video,
        ):
            instants = list(instants_for(self._extractors, video, fps, short_side=side))
        frames = [instant.frame for instant in instants]
        outputs = {}
        for key, network in self._networks.items():
            with self._timed(type(network).__name__):
                network.start()
                outputs[key] = network.infer(frames)
        for extractor in self._extractors:
            with self._timed(extractor.view):
                extractor.fps = fps or video.rate
                extractor.start(*frames[0].shape[:2])
                work, batch = work_of(extractor, instants, outputs.get(network_key(extractor), frames))
                work(batch)
                extractor.finish()
        with self._timed("encoders"):
            for view, encoder in self._encoders.items():
                encoder(self._windows[path, view])

    @contextmanager
    def _timed(self, part: str) -> Iterator[None]:
        began = time.process_time()
        yield
        self.seconds[part] += time.process_time() - began


def python_seconds(arguments: Sequence[str]) -> float:
    """Run Python with these arguments, and return the CPU time of all its processes."""
    before = cpu_seconds_of_children()
    subprocess.run([sys.executable, *arguments], check=True, stdout=subprocess.DEVNULL)
    return round(cpu_seconds_of_children() - before, 2)


def first_clip(model: Path, video: Path) -> dict[str, float]:
    """Return the least time of the command for one clip, and that of importing torch, measured in turn."""
    predict = "-m", "cocon", "predict", str(video), "--model", str(model), "--device", "cpu", "--threads", "1"
    commands = {"first_clip": predict, "import_torch": ("-c", "import torch")}
    rounds = [{name: python_seconds(words) for name, words in commands.items()} for _ in range(_REPEATS)]
    return {name: min(times[name] for times in rounds) for name in commands}


def processes() -> list[psutil.Process]:
    return [psutil.Process(), *psutil.Process().children(recursive=True)]


def cpu_seconds(model: cocon.VideoClassifier, videos: Sequence[Path]) -> float:
    """Return the CPU time of one call, in this process and its workers."""
    before = sum(sum(process.cpu_times()[:2]) for process in processes())
    model.predict(videos)
    return sum(sum(process.cpu_times()[:2]) for process in processes()) - before


def further_clips(model: cocon.VideoClassifier, bare: BareWork, videos: Sequence[Path]) -> dict[str, object]:
    """Return the mean time of a clip in a call with others, in a call of its own, and of its bare work."""
    model.predict(videos[0])
    bare.run(videos[0])
    bare.seconds.clear()
    own_calls = []
    for video in videos:
        own_calls.append(cpu_seconds(model, [video]))
        bare.run(video)
    alone = bare.seconds.total() / len(videos)
    own_call = statistics.mean(own_calls)
    further = (cpu_seconds(model, videos) - own_call) / (len(videos) - 1)
    return {
        "further_ratio": round(further / alone, 2),
        "own_call_ratio": round(own_call / alone, 2),
        "further_clip": round(further, 3),
        "own_call": round(own_call, 3),
        "alone": {part: round(total / len(videos), 3) for part, total in bare.seconds.items()},
    }


def side_by_side(folders: Sequence[Path], videos: Sequence[Path]) -> dict[str, object]:
    """Return for two models the time of the command for one clip, and that of a clip once they are loaded."""
    per_clip = []
    for folder in folders:
        with cocon.load(folder, "cpu").set_params(n_jobs=1, verbose=False) as model:
            model.predict(videos[0])
            per_clip.append(round(cpu_seconds(model, videos) / len(videos), 3))
    first = [first_clip(folder, videos[0])["first_clip"] for folder in folders]
    return {"ratio": round(per_clip[1] / per_clip[0], 1), "per_clip": per_clip, "first_clip": first}


def memory(model: cocon.VideoClassifier, videos: Sequence[Path], predictions: int) -> list[float]:
    """Return the resident MB after each fifth of the predictions. The clips are given as in a service."""
    uploads = cycle([video.read_bytes() for video in videos])
    megabytes = []
    for _ in range(5):
        for upload in islice(uploads, predictions // 5):
            model.predict(upload)
        megabytes.append(round(sum(process.memory_info().rss for process in processes()) / 1e6, 1))
    return megabytes


def main() -> None:
    """Print one JSON object."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path)
    parser.add_argument("videos", type=Path, nargs="+", metavar="video")
    parser.add_argument("--predictions", type=int, default=0, help="measure only the memory, over so many")
    parser.add_argument("--profile", action="store_true", help="show what the calling process does per clip")
    parser.add_argument("--beside", type=Path, metavar="MODEL", help="only compare the times of two models")
    args = parser.parse_args()
    if len(args.videos) < 2:
        parser.error("give at least two videos")
    cv2.setNumThreads(1)
    if args.beside:
        print(json.dumps(side_by_side([args.model, args.beside], args.videos)))
        return
    with cocon.load(args.model, "cpu").set_params(n_jobs=1, verbose=False) as model:
        if args.predictions:
            print(json.dumps({"megabytes": memory(model, args.videos, args.predictions)}))
            return
        with Model(args.model, Machine("cpu", 1)) as opened:
            bare = BareWork(opened, args.videos)
        further = further_clips(model, bare, args.videos)
        if args.profile:
            with cProfile.Profile(time.process_time) as profile:
                for video in args.videos:
                    model.predict(video)
            pstats.Stats(profile, stream=sys.stderr).sort_stats("cumulative").print_stats(40)
    first = first_clip(args.model, args.videos[0])
    print(json.dumps({"ratio": round(first["first_clip"] / first["import_torch"], 2), **first, **further}))


if __name__ == "__main__":
    main()
