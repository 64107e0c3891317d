"""A model's time for frames in memory, its size and its memory.

    python -m benchmarks.real_time MODEL VIDEO [--beside MODEL]

``seconds`` is the CPU time of a loaded model for 40 frames of the video at 320 x 240 px, on one thread, and
``ratio`` is that over the time of the model ``--beside``. ``megabytes`` is the memory of all processes of a
program that has labelled the frames, and then a file. The last line is one JSON object.

Last run, with the models of JHMDB on an Intel Xeon at 2.0 GHz: RGB alone took 0.14 s, with a bundle of 15 MB
and 310 MB of memory. The default model took 1.9 s, with 324 MB and 1,420 MB.
"""

import argparse
import json
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from itertools import cycle, islice
from pathlib import Path

import cv2
import numpy as np

import cocon
from benchmarks.prediction import processes
from cocon.inference.saved_model.bundle import write_bundle
from cocon.inference.saved_model.load import model_folder
from cocon.video import decode

_FPS = 30
_FRAMES = 40
_ROUNDS = 9
_MEMORY = """
import sys, cocon, numpy, psutil
def megabytes():
    processes = [psutil.Process(), *psutil.Process().children(recursive=True)]
    return round(sum(process.memory_full_info().pss for process in processes) / 1e6)
with cocon.load(sys.argv[1]).set_params(verbose=False) as model:
    model.predict(numpy.load(sys.argv[2]), rate=30)
    print(megabytes())
    model.predict(sys.argv[3])
    print(megabytes())
"""


def seconds_of(folders: Sequence[Path], frames_THWC: np.ndarray) -> list[float]:
    """Return each model's median CPU time for some frames, in all its processes. The models take turns."""

    def cpu_seconds() -> float:
        return float(sum(sum(process.cpu_times()[:2]) for process in processes()))

    models = [cocon.load(folder).set_params(n_jobs=1, device="cpu", verbose=False) for folder in folders]
    times: list[list[float]] = [[] for _ in models]
    for _ in range(1 + _ROUNDS):
        for model, model_times in zip(models, times, strict=True):
            before = cpu_seconds()
            model.predict(frames_THWC, rate=_FPS)
            model_times.append(cpu_seconds() - before)
    for model in models:
        model.close()
    return [statistics.median(model_times[1:]) for model_times in times]  # the first call loads the networks


def _output(*arguments: str) -> str:
    return subprocess.run([sys.executable, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="results/<name>/model")
    parser.add_argument("video", type=Path, help="any clip")
    parser.add_argument("--beside", type=Path, metavar="MODEL", help="another model, such as the default one")
    args = parser.parse_args(arguments)
    model = model_folder(args.model)
    frames = [cv2.resize(frame, (320, 240)) for frame in islice(decode(args.video), _FRAMES)]
    frames_THWC = np.array(list(islice(cycle(frames), _FRAMES)))

    seconds, *beside = seconds_of([model, *([args.beside] if args.beside else [])], frames_THWC)
    figures: dict[str, object] = {"seconds": round(seconds, 3)}
    if beside:
        figures |= {"seconds_beside": round(beside[0], 3), "ratio": round(seconds / beside[0], 3)}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        bundle = folder / "bundle"
        write_bundle(model, bundle)
        figures["bundle_megabytes"] = round(sum(path.stat().st_size for path in bundle.rglob("*")) / 1e6, 1)
        np.save(folder / "frames.npy", frames_THWC)
        memory = _output("-c", _MEMORY, str(bundle), str(folder / "frames.npy"), str(args.video))
        figures["megabytes"] = dict(zip(("frames", "file"), map(int, memory.split()), strict=True))
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
