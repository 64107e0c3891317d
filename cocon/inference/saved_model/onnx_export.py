"""Writes the encoders of a model as ONNX."""

import contextlib
import io
import warnings
from pathlib import Path
from typing import Any

import numpy as np
import torch

from cocon.data.cropping import crop_size
from cocon.errors import CheckpointError
from cocon.evaluation.classifier import load_classifier
from cocon.export.onnx_operations import ExportableOperations
from cocon.files import atomic_path, sha256_of, write_json
from cocon.inference.saved_model.config import ModelConfig
from cocon.inference.saved_model.onnx_files import Encodes, source_checksum, verified_onnx
from cocon.inference.views.onnx_encoder import INPUT, OUTPUT, OnnxEncoder
from cocon.inference.views.window_network import WindowClassifier, WindowModule, WindowNetwork
from cocon.machine.gpu.errors import first_line
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.views import view_named
from cocon.timelines.features.network import StepNetwork
from cocon.training.network_file import load_network

_OPSET = 17
#: by which the features of both engines may differ, as a share of the largest
_TOLERANCE = 1e-3


def write_onnx(model: Path, config: ModelConfig, output: Path, kind: Encodes) -> list[Path]:
    """Convert the encoders of a model unless that is done, and return the ONNX files and their index.

    Args:
        model: the folder with the encoders.
        config: the settings of the model.
        output: the folder for the ONNX files.
        kind: what they encode.

    Raises:
        CheckpointError: an encoder cannot be converted.
    """
    with contextlib.suppress(CheckpointError):  # damaged files are written again
        if paths := verified_onnx(output, config, kind):
            return [*paths.values(), output / kind.index]
    paths = kind.files(output, config)
    if not paths:
        return []
    for view, path in paths.items():
        with atomic_path(path) as temporary:
            temporary.write_bytes(converted(_module(model / kind.source(view), view, config, kind)))
    files = {path.name: sha256_of(path) for path in paths.values()}
    write_json(output / kind.index, {"source": source_checksum(config, kind), "files": files})
    return [*paths.values(), output / kind.index]


def _module(path: Path, view: str, config: ModelConfig, kind: Encodes) -> StepNetwork | WindowModule:
    """Load the network in a file, with all that is computed before and after it."""
    if kind is Encodes.CLASSES:
        classifier, _ = load_classifier(path, view)
        return WindowClassifier(classifier, view, config.clip)
    network, _ = load_network(path, view=view)
    wrapper = StepNetwork if kind is Encodes.STEPS else WindowNetwork
    return wrapper(network, view, config.clip, config.mirror)


def converted(network: StepNetwork | WindowModule) -> bytes:
    """Return a network in ONNX format: for batches of any number of steps, or for one window at a time.

    The fixed size spares the unrolled aggregator thousands of operations on shapes, which are slow to load.

    Raises:
        CheckpointError: ONNX lacks one of its operations, or ONNX Runtime computes other features with it.
    """
    file = io.BytesIO()
    # Tracing can take a size or a value for a constant, so the result is tried on another batch.
    is_of_steps = isinstance(network, StepNetwork)
    traced, tried = (
        np.split(_random_input(network, 5), [2]) if is_of_steps else _random_input(network, 2)[:, None]
    )
    expected_BD = network.encode(tried)
    options: dict[str, Any] = {"input_names": [INPUT], "output_names": [OUTPUT], "opset_version": _OPSET}
    if is_of_steps:
        options["dynamic_axes"] = {INPUT: {0: "steps"}, OUTPUT: {0: "steps"}}
    failure = f"the encoder of {network.view} cannot be converted to ONNX"
    try:
        with warnings.catch_warnings(action="ignore"), torch.no_grad(), ExportableOperations():
            torch.onnx.export(network, (torch.from_numpy(traced),), file, dynamo=False, **options)  # type: ignore[arg-type]
        actual_BD = OnnxEncoder(file.getvalue())(tried)
    except Exception as error:  # those of ONNX Runtime have no other base in common
        raise CheckpointError(f"{failure}: {first_line(error)}") from error
    limit = _TOLERANCE * np.abs(expected_BD).max()
    if actual_BD.shape != expected_BD.shape or not np.allclose(actual_BD, expected_BD, rtol=0, atol=limit):
        raise CheckpointError(f"{failure}: its output differs from torch's")
    return file.getvalue()


def _random_input(network: StepNetwork | WindowModule, batch: int) -> np.ndarray:
    """Return a batch of blocks, or of windows of frames or of a signal."""
    generator = np.random.default_rng(0)
    view = view_named(network.view)
    if isinstance(network, StepNetwork):
        side = crop_size(network.block, network.view)
        shape = batch, network.block.frames_per_block, side, side, view.channels
    elif view.is_observed:
        return generator.normal(size=(batch, network.clip.blocks, TCN_STEPS, view.channels)).astype(
            np.float16
        )
    else:
        side = crop_size(network.clip, network.view)
        shape = batch, network.clip.frames, view.channels, side, side
    return generator.integers(256, size=shape, dtype=np.uint8)
