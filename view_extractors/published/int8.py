"""Pretrained models with int8 matrix products, run by ONNX Runtime on the CPU.

A model is converted once into the cache; afterwards it loads without torch and transformers.
"""

import io
import logging
import re
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from xxhash import xxh64_digest

from cocon.errors import AssetError
from cocon.files import atomic_path
from cocon.files.assets import cache_folder, cache_lock
from cocon.files.hub import ModelFiles
from cocon.machine.onnx_session import cpu_session
from view_extractors.published.inputs import Inputs

log = logging.getLogger(__name__)

#: part of the cached file's name: raise it when the conversion changes
_CONVERSION = 3
#: the same, for a network whose first layers are rounded too
_CONVERSION_OF_ALL_LAYERS = 2
EXACT_LAYERS = 4
"""The number of first layers that stay in float32.

Rounding them distorts the features of plain pictures, in which the errors of equal tokens add up.
"""
#: the architectures that are known to need fewer
_FEWER_EXACT_LAYERS = {"dinov2": 1}
#: the number of a layer in the name of an exported operation
_LAYER = re.compile(r"/(?:layers?|blocks)\.(\d+)/")
#: AVX2 adds two products of uint8 and int8 in 16 bits: 2 * 255 * 64 is the most that does not saturate
LARGEST_WEIGHT = 64
_CHECKSUM_BYTES = 8


def int8_encoder(
    files: ModelFiles, inputs: Inputs, threads: int, *, exact_first_layers: bool = True
) -> Callable[[np.ndarray], np.ndarray]:
    """Return a function that maps one normalised image or clip (T, 3, H, W) to vectors (T, D).

    Args:
        files: the model's downloaded files.
        inputs: the model's input format.
        threads: the number of CPU threads.
        exact_first_layers: whether the first layers stay in float32; see :data:`EXACT_LAYERS`.
    """
    session = cpu_session(converted(files, inputs, exact_first_layers=exact_first_layers), threads)
    return lambda frames_TCHW: session.run(None, {"frames": frames_TCHW})[0]


def converted_path(files: ModelFiles, inputs: Inputs, *, exact_first_layers: bool = True) -> Path:
    """Return the file of the int8 network in the cache. The arguments are those of :func:`int8_encoder`."""
    # The checksum leaves out processor_config.json, which can state the size.
    size = "-{}x{}".format(*inputs.size) if "processor_config.json" in files.files else ""
    conversion = _CONVERSION if exact_first_layers else _CONVERSION_OF_ALL_LAYERS
    return cache_folder() / "published" / f"{files.checksum}{size}.int8-{conversion}"


def converted(files: ModelFiles, inputs: Inputs, *, exact_first_layers: bool = True) -> bytes:
    """Return the int8 network in ONNX format, from beside the model's files or from the cache.

    A missing or damaged one is converted first.
    """
    path = converted_path(files, inputs, exact_first_layers=exact_first_layers)
    if network := _read(Path(files.folder, path.name)) or _read(path):
        return network
    with cache_lock(path.name):
        if network := _read(path):
            return network
        log.info("converting %s to int8; this happens once", files.source)
        model = _exported(files, inputs)
        architecture = files.document("config.json").get("model_type", "")
        exact_layers = _FEWER_EXACT_LAYERS.get(architecture, EXACT_LAYERS) if exact_first_layers else 0
        quantise(model, exact_layers=exact_layers)
        network = bytes(model.SerializeToString())
        with atomic_path(path) as temporary:
            temporary.write_bytes(xxh64_digest(network) + network)
        return network


def _read(path: Path) -> bytes:
    """Return a cached network, or no bytes if it is missing or fails its checksum."""
    if not path.exists():
        return b""
    with path.open("rb", buffering=0) as file:
        checksum = file.read(_CHECKSUM_BYTES)
        network = file.readall()
    return network if xxh64_digest(network) == checksum else b""


def _exported(files: ModelFiles, inputs: Inputs) -> Any:
    """Export the model's frame encoder to ONNX, in float32."""
    import onnx
    import torch

    from view_extractors.published.networks import FrameEncoder

    encoder = FrameEncoder(files).eval()
    file = io.BytesIO()
    example = (torch.zeros(inputs.frames, 3, *inputs.size),)
    options: dict[str, Any] = {"input_names": ["frames"]}
    if inputs.frames > 1:
        options["dynamic_axes"] = {"frames": {0: "T"}}
    try:
        with warnings.catch_warnings(action="ignore"):  # of the tracer; the size of the images is fixed
            torch.onnx.export(encoder, example, file, opset_version=20, dynamo=False, **options)  # type: ignore[arg-type]
    except (RuntimeError, ValueError, TypeError, ImportError) as error:  # also of a torch without the tracer
        reason = str(error).partition("\n")[0]
        raise AssetError(
            f"the model {files.source} cannot be converted to int8: {reason}", "set precision to float32"
        ) from error
    return onnx.load_from_string(file.getvalue())


def quantise(model: Any, exact_layers: int) -> None:
    """Replace the products with constant matrices in an ONNX model by int8 ones, in place.

    Those of the first ``exact_layers`` layers stay as they are.

    Weights get a scale per output channel. ONNX Runtime has one scale for all activations, which the few
    tokens with outliers in a vision transformer would set for all others. So each token is divided by its
    largest magnitude before the product, and multiplied by it afterwards.
    """
    from onnx import helper, numpy_helper

    graph = model.graph
    node = helper.make_node
    constants = {tensor.name: tensor for tensor in graph.initializer}
    added = {"int8/axis": np.array([-1]), "int8/tiny": np.array(1e-12, np.float32)}
    nodes = []
    scaled = set()
    for old_node in graph.node:
        weights = constants.get(old_node.input[1]) if old_node.op_type == "MatMul" else None
        layer = _LAYER.search(old_node.name)
        if weights is None or len(weights.dims) != 2 or (layer and int(layer[1]) < exact_layers):
            nodes.append(old_node)
            continue
        x, w = old_node.input
        y = old_node.output[0]
        weight_IO = numpy_helper.to_array(weights)
        scale_O = np.maximum(np.abs(weight_IO).max(0), 1e-12) / LARGEST_WEIGHT
        added |= {f"{w}/int8": np.rint(weight_IO / scale_O).astype(np.int8), f"{w}/scale": scale_O}
        if x not in scaled:  # query, key and value share their input
            scaled.add(x)
            nodes += [
                node("ReduceMax", [x, "int8/axis"], [f"{x}/max"]),
                node("ReduceMin", [x, "int8/axis"], [f"{x}/min"]),
                node("Neg", [f"{x}/min"], [f"{x}/-min"]),
                node("Max", [f"{x}/max", f"{x}/-min", "int8/tiny"], [f"{x}/magnitude"]),
                node("Div", [x, f"{x}/magnitude"], [f"{x}/unit"]),
            ]
        factors = [f"{x}/unit", f"{w}/int8", f"{w}/scale"]
        nodes += [
            node("DynamicQuantizeMatMul", factors, [f"{y}/unit_product"], domain="com.microsoft"),
            node("Mul", [f"{y}/unit_product", f"{x}/magnitude"], [y]),
        ]
    tensors = [*graph.initializer, *(numpy_helper.from_array(array, name) for name, array in added.items())]
    used = {name for new_node in nodes for name in new_node.input}
    kept = [tensor for tensor in tensors if tensor.name in used]
    graph.CopyFrom(helper.make_graph(nodes, graph.name, graph.input, graph.output, kept))
    model.opset_import.append(helper.make_opsetid("com.microsoft", 1))
