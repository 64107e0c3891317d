"""The default networks for persons in LiteRT, which runs them here, and in other runtimes for a CPU.

    pip install openvino; python -m benchmarks.runtimes [--quick]

The same files and pictures, one thread, taking turns; CPU milliseconds per picture. The last line is one JSON
object; ``ratio`` is the time of the fastest other runtimes for both networks over LiteRT's.
"""

import argparse
import json
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median

import cv2
import numpy as np

from cocon.files import assets
from view_extractors.networks.litert import LiteRt

Call = Callable[[], object]


def litert(file: Path, picture_HWC: np.ndarray) -> Call:
    network = LiteRt(file)
    return lambda: network(picture_HWC)


def openvino(file: Path, picture_HWC: np.ndarray) -> Call:
    from openvino import Core

    model = Core().read_model(file)
    model.reshape([1, *picture_HWC.shape])
    network = Core().compile_model(model, "CPU", {"INFERENCE_NUM_THREADS": 1})
    return lambda: network(picture_HWC[None])


def opencv(file: Path, picture_HWC: np.ndarray) -> Call:
    network, blob = cv2.dnn.readNetFromTFLite(str(file)), cv2.dnn.blobFromImage(picture_HWC)
    return lambda: (network.setInput(blob), network.forward())


#: OpenCV lacks operators of MoveNet, OpenVINO one of the segmentation
PEERS = {"movenet": openvino, "selfie": opencv}


def milliseconds(call: Call) -> float:
    began = time.process_time()
    call()
    return 1000 * (time.process_time() - began)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="40 pictures in place of 200")
    rounds = 40 if parser.parse_args().quick else 200
    cv2.setNumThreads(1)
    rng = np.random.default_rng(0)
    pictures = {
        "movenet": rng.integers(256, size=(192, 256, 3), dtype="u1"),
        "selfie": rng.random((256, 256, 3), "f4"),
    }
    found = {}
    for name, peer in PEERS.items():
        calls = [runtime(assets.fetch(name), pictures[name]) for runtime in (litert, peer)]
        times = [[milliseconds(call) for call in calls] for _ in range(rounds)]
        ours, theirs = found[name] = [round(median(column), 2) for column in zip(*times, strict=True)]
        print(f"{name:8} litert {ours:6} ms  {peer.__name__} {theirs:6} ms")
    ours, theirs = np.sum(list(found.values()), axis=0)
    print(json.dumps({"ratio": round(theirs / ours, 2), **found}))


if __name__ == "__main__":
    main()
