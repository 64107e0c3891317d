"""Writes the encoders of a model of recordings as ONNX."""

import contextlib
import io
import warnings
from pathlib import Path
from typing import Any

import numpy as np
import torch

from cocon.data.cropping import crop_size
from cocon.errors import CheckpointError
from cocon.export.onnx_operations import ExportableOperations
from cocon.files import atomic_path, sha256_of, write_json
from cocon.inference.saved_model.config import ModelConfig, encoder_file
from cocon.inference.saved_model.onnx_files import INDEX, onnx_file, source_checksum, verified_onnx
from cocon.inference.views.onnx_encoder import INPUT, OUTPUT, OnnxEncoder
from cocon.machine.gpu_errors import first_line
from cocon.registry.views import view_named
from cocon.timelines.features.network import StepNetwork
from cocon.training.network_file import load_network

_OPSET = 17
#: by which the features of both engines may differ, as a share of the largest
_TOLERANCE = 1e-3


def write_onnx(model: Path, config: ModelConfig, output: Path) -> list[Path]:
    """Convert the encoders of a model unless that is done, and return the ONNX files and their index.

    Args:
        model: the folder with the encoders.
        config: the settings of the model.
        output: the folder for the ONNX files.

    Raises:
        CheckpointError: an encoder cannot be converted.
    """
    with contextlib.suppress(CheckpointError):  # damaged files are written again
        if paths := verified_onnx(output, config):
            return [*paths.values(), output / INDEX]
    paths = {view: output / onnx_file(view) for view in config.views if view_named(view).is_encoded}
    for view, path in paths.items():
        network, _ = load_network(model / encoder_file(view), view=view)
        with atomic_path(path) as temporary:
            temporary.write_bytes(converted(StepNetwork(network, view, config.clip, config.mirror)))
    files = {path.name: sha256_of(path) for path in paths.values()}
    write_json(output / INDEX, {"source": source_checksum(config), "files": files})
    return [*paths.values(), output / INDEX]


def converted(network: StepNetwork) -> bytes:
    """Return a network in ONNX format, for batches of any size.

    Raises:
        CheckpointError: ONNX lacks one of its operations, or ONNX Runtime computes other features with it.
    """
    side = crop_size(network.block, network.view)
    file = io.BytesIO()
    shape = 5, network.block.frames_per_block, side, side, view_named(network.view).channels
    x_BKHWC = np.random.default_rng(0).integers(256, size=shape, dtype=np.uint8)
    # Tracing can take a size or a value for a constant, so the result is tried on another batch.
    traced_BKHWC = torch.from_numpy(x_BKHWC[:2])
    tried_BKHWC = x_BKHWC[2:]
    expected_BD = network.encode(tried_BKHWC)
    options: dict[str, Any] = {"input_names": [INPUT], "output_names": [OUTPUT], "opset_version": _OPSET}
    options["dynamic_axes"] = {INPUT: {0: "steps"}, OUTPUT: {0: "steps"}}
    failure = f"the encoder of {network.view} cannot be converted to ONNX"
    try:
        with warnings.catch_warnings(action="ignore"), torch.no_grad(), ExportableOperations():
            torch.onnx.export(network, (traced_BKHWC,), file, dynamo=False, **options)  # type: ignore[arg-type]
        actual_BD = OnnxEncoder(file.getvalue())(tried_BKHWC)
    except Exception as error:  # those of ONNX Runtime have no other base in common
        raise CheckpointError(f"{failure}: {first_line(error)}") from error
    limit = _TOLERANCE * np.abs(expected_BD).max()
    if actual_BD.shape != expected_BD.shape or not np.allclose(actual_BD, expected_BD, rtol=0, atol=limit):
        raise CheckpointError(f"{failure}: it would give other features")
    return file.getvalue()
