"""For the tests of networks: devices, what a view stores, real frames, and LiteRT to compare with."""

import itertools
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

from cocon import video
from cocon.shards.codecs import decode
from view_extractors.base import Resources

CPU = Resources(threads=1, device="cpu")


def needs_gpu(test):
    return pytest.mark.gpu(pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU")(test))


def stored(kind, results, frame_size, **settings) -> list[np.ndarray]:
    """What an extractor stores of its network's results: keypoints, or masks as int (h, w)."""
    extractor = kind(kind.section(**settings))
    extractor.start(*frame_size)
    frames = [extractor.store(result) for result in extractor.process(results)]
    return frames if kind.view == "pose" else [decode(frame, 1)[..., 0].astype(int) for frame in frames]


def with_litert(path: Path, x_BHWC: np.ndarray) -> list[np.ndarray]:
    """The outputs of the file for each input of a batch, one after the other."""
    from ai_edge_litert.interpreter import Interpreter

    interpreter = Interpreter(str(path), num_threads=1)
    index = interpreter.get_input_details()[0]["index"]
    interpreter.resize_tensor_input(index, [1, *x_BHWC.shape[1:]])
    interpreter.allocate_tensors()
    rows = []
    for x_HWC in x_BHWC:
        interpreter.set_tensor(index, x_HWC[None])
        interpreter.invoke()
        rows.append([interpreter.get_tensor(o["index"]) for o in interpreter.get_output_details()])
    return [np.concatenate(column) for column in zip(*rows, strict=True)]


def real_frames(shared_data: Path, count: int, height: int, width: int) -> np.ndarray:
    """``uint8`` (count, height, width, 3) from the beginning of a clip with two persons."""
    clip = min((shared_data / "sets" / "ut_interaction").rglob("*.avi"))
    frames = itertools.islice(video.decode(clip), count)
    return np.stack([cv2.resize(f, (width, height), interpolation=cv2.INTER_AREA) for f in frames])
