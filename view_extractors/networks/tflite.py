"""Networks from TensorFlow Lite files in torch: whole batches at once, on any device.

LiteRT runs the same files on a CPU, one picture at a time. The operators here are those of MoveNet MultiPose
and of MediaPipe's selfie segmentation, with float32 or float16 weights; others raise an error that names
them. The format is https://github.com/google-ai-edge/LiteRT/blob/main/tflite/schema/schema.fbs.

>>> network = TfliteNetwork(path, torch.device("cuda"))
>>> (mask_BHW1,) = network(pictures_BHW3)
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.errors import AssetError
from cocon.files.checked import reading
from view_extractors.base import Resources, require_finite
from view_extractors.networks.devices import in_parts, stacked_on, torch_device
from view_extractors.networks.litert import Runner, import_litert

# The format's codes for the padding SAME, for element types and for activations.
_SAME = 0
_FLOAT32, _FLOAT16, _INT32 = range(3)
_TYPES = {_FLOAT32: np.float32, _FLOAT16: np.float16, _INT32: np.int32}
_ACTIVATIONS: dict[int, Callable[[Any], Any]] = {0: lambda x: x, 1: F.relu, 3: F.relu6}
_SLICE_MASKS = ("beginMask", "endMask", "ellipsisMask", "newAxisMask", "shrinkAxisMask")


@dataclass(frozen=True)
class _Operator:
    """An operator as the file describes it.

    Attributes:
        name: the operator's name, such as ``CONV_2D``.
        options: the operator's options; bytes for a custom operator.
        activation: the code of the activation that follows it.
        inputs: the indices of its input tensors; -1 marks one that is left out.
        output: the tensor that it makes.
    """

    name: str
    options: Any
    activation: int
    inputs: list[int]
    output: int


class TfliteNetwork:
    """Runs the network of a TensorFlow Lite file with torch.

    Tensors are (B, H, W, C), as in the file, where B is 1 but stands for any number. Height and width are
    free where the file leaves them open.

    Args:
        path: the file.
        device: where it runs.
        outputs: names of the requested tensors, up to the first semicolon. Operators that only other tensors
            need are left out, unsupported ones included. Empty: the file's own outputs.

    Raises:
        AssetError: the file has another format, lacks a requested tensor, or needs an unsupported operator;
            or ai-edge-litert, which reads the format, is not installed.
    """

    def __init__(self, path: Path, device: torch.device, outputs: Sequence[str] = ()) -> None:
        graph, operators, arrays = _read(path)
        self._input = int(graph.inputs[0])
        self._outputs = _indices(path, graph, operators, outputs) if outputs else graph.outputs.tolist()
        self._operators = _needed(operators, self._outputs)
        for operator in self._operators:
            variant = _unsupported_variant(operator, graph.tensors)
            if variant or operator.name not in OPERATORS:
                raise AssetError(
                    f"{path} needs the operator {operator.name}{variant}, which is not supported",
                    "run it with LiteRT, on a CPU",
                )
        self._last_use = {i: operator for operator in self._operators for i in operator.inputs}
        # Weights go to the device; sizes stay on the CPU.
        self._constants = {
            i: array if array.dtype == np.int32 else torch.tensor(array, dtype=torch.float32, device=device)
            for i, array in arrays.items()
            if i in self._last_use
        }

    @torch.inference_mode()
    def __call__(self, x_BHWC: Tensor) -> list[Tensor]:
        """Run the network on a batch of the type and range that the file expects."""
        values: dict[int, Any] = {**self._constants, self._input: x_BHWC, -1: None}
        with torch.backends.cudnn.flags(enabled=torch.backends.cudnn.enabled, allow_tf32=False):
            for operator in self._operators:
                result = OPERATORS[operator.name](operator.options, *(values[i] for i in operator.inputs))
                values[operator.output] = _ACTIVATIONS[operator.activation](result)
                for i in operator.inputs:
                    if self._last_use[i] is operator and i not in self._outputs:
                        values[i] = None  # frees its memory
        return [values[i] for i in self._outputs]


def on_gpu(
    path: Path,
    resources: Resources,
    work: Callable[[TfliteNetwork, Tensor], Tensor],
    bytes_per_pixel: int,
    outputs: Sequence[str] = (),
) -> Runner:
    """Return a function that runs a file's network on as many pictures at once as fit the GPU's memory.

    Args:
        path: the file.
        resources: names the device.
        work: computes a tensor of B results from the network and ``uint8`` pictures (B, H, W, 3).
        bytes_per_pixel: the memory that the network needs per input pixel.
        outputs: see :class:`TfliteNetwork`.

    Raises:
        CoConError: there is no GPU.
    """
    device = torch_device(resources, "persons")
    network = TfliteNetwork(path, device, outputs)

    def run(pictures: Sequence[np.ndarray]) -> list[np.ndarray]:
        pixels = pictures[0].shape[0] * pictures[0].shape[1] if pictures else 1
        parts = in_parts(pictures, device, bytes_per_pixel * pixels)
        batches = [work(network, stacked_on(part, device)).cpu().numpy() for part in parts]
        require_finite(batches)
        return [result for batch in batches for result in batch]

    return run


# ----------------------------------------------------------------------------------------------- the file


def _read(path: Path) -> tuple[Any, list[_Operator], dict[int, np.ndarray]]:
    """Return the graph, its operators in an order in which they can run, and its constants by number."""
    schema = import_litert("schema_py_generated", f"reading {path.name}")
    again = "delete it, and run it again"
    with reading(path, "TensorFlow Lite file", AssetError, missing=again, damaged=again):
        content = path.read_bytes()
        if content[4:8] != b"TFL3":
            raise AssetError(f"{path} is not a TensorFlow Lite file", again)
        model = schema.ModelT.InitFromPackedBuf(content, 0)
        graph = model.subgraphs[0]
        arrays = {}
        for i, tensor in enumerate(graph.tensors):
            data = model.buffers[tensor.buffer].data
            if data is not None and len(data) and tensor.type in _TYPES and tensor.sparsity is None:
                shape = () if tensor.shape is None else tensor.shape
                arrays[i] = np.frombuffer(bytes(data), _TYPES[tensor.type]).reshape(shape)
        return graph, [_operator(schema, model, operator) for operator in graph.operators], arrays


def _operator(schema: Any, model: Any, operator: Any) -> _Operator:
    names = {number: name for name, number in vars(schema.BuiltinOperator).items() if isinstance(number, int)}
    code = model.operatorCodes[operator.opcodeIndex]
    # Old files have the number in the one field, new ones in the other or in both.
    name = names[max(code.builtinCode, code.deprecatedBuiltinCode)]
    options = operator.builtinOptions
    if name == "CUSTOM":
        name = code.customCode.decode()
        options = operator.customOptions
    activation = getattr(options, "fusedActivationFunction", 0)
    return _Operator(name, options, activation, operator.inputs.tolist(), int(operator.outputs[0]))


def _indices(path: Path, graph: Any, operators: Sequence[_Operator], names: Sequence[str]) -> list[int]:
    """Return the indices of computed tensors by name; constants, which may share a name, are ignored."""
    made = [operator.output for operator in operators if operator.name != "DEQUANTIZE"]
    known = {graph.tensors[i].name.decode().partition(";")[0]: i for i in made}
    if missing := [name for name in names if name not in known]:
        raise AssetError(f"{path} has no tensor {missing[0]}", "it is a different network")
    return [known[name] for name in names]


def _needed(operators: Sequence[_Operator], outputs: Sequence[int]) -> list[_Operator]:
    """Return the operators that the outputs depend on."""
    wanted = set(outputs)
    needed = []
    for operator in reversed(operators):
        if operator.output in wanted:
            wanted.update(operator.inputs)
            needed.append(operator)
    return needed[::-1]


def _unsupported_variant(operator: _Operator, tensors: Sequence[Any]) -> str:
    """Describe a variant that :data:`OPERATORS` would compute wrongly; return "" for a supported one."""
    options = operator.options
    match operator.name:
        case "AVERAGE_POOL_2D" if options.padding == _SAME:
            return " with padding"
        case "CAST" if tensors[operator.output].type != _FLOAT32:
            return f" with the type {tensors[operator.output].type}"
        case "Convolution2DTransposeBias" if np.frombuffer(options, np.int32, 1)[0] != 1:
            return " with padding VALID"
        case "DEQUANTIZE" if tensors[operator.inputs[0]].type != _FLOAT16:
            return " with quantised weights"
        case "RESIZE_BILINEAR" if options.alignCorners == options.halfPixelCenters:
            return " with pixels that are aligned to their upper left corner"
        case "STRIDED_SLICE" if any(getattr(options, mask) for mask in _SLICE_MASKS):
            return " with masks"
    return "" if operator.activation in _ACTIVATIONS else f" with the activation {operator.activation}"


# ------------------------------------------------------------------------------------------ the operators


def _on_planes(function: Callable[..., Tensor]) -> Callable[..., Tensor]:
    """Wrap an operator on (B, C, H, W) so that it takes and returns (B, H, W, C), without a copy."""

    def run(options: Any, x_BHWC: Tensor, *others: Any) -> Tensor:
        return function(options, x_BHWC.permute(0, 3, 1, 2), *others).permute(0, 2, 3, 1)

    return run


@_on_planes
def _convolution(options: Any, x_BCHW: Tensor, weights_OHWI: Tensor, bias: Tensor | None = None) -> Tensor:
    stride = (options.strideH, options.strideW)
    dilation = (options.dilationHFactor, options.dilationWFactor)
    top = left = 0
    if options.padding == _SAME:
        total_y, total_x = (
            max((-(-size // s) - 1) * s + (k - 1) * d + 1 - size, 0)
            for size, k, s, d in zip(x_BCHW.shape[2:], weights_OHWI.shape[1:3], stride, dilation, strict=True)
        )
        top = total_y // 2
        left = total_x // 2
        # The odd pixel comes after; the convolution itself can only pad both sides alike.
        if total_y % 2 or total_x % 2:
            x_BCHW = F.pad(x_BCHW, (left, total_x - left, top, total_y - top))
            top = left = 0
    groups = x_BCHW.shape[1] // weights_OHWI.shape[3]
    return F.conv2d(x_BCHW, weights_OHWI.permute(0, 3, 1, 2), bias, stride, (top, left), dilation, groups)


def _depthwise(options: Any, x_BHWC: Tensor, weights_1HWO: Tensor, bias: Tensor | None = None) -> Tensor:
    return _convolution(options, x_BHWC, weights_1HWO.transpose(0, 3), bias)


@_on_planes
def _transposed_convolution(options: bytes, x_BCHW: Tensor, weights_OHWI: Tensor, bias: Tensor) -> Tensor:
    """Apply MediaPipe's custom operator, whose options are the padding and the strides along x and y."""
    _, stride_x, stride_y = np.frombuffer(options, np.int32, 3).tolist()
    kernel = weights_OHWI.shape[1:3]
    stride = (stride_y, stride_x)
    more = [max(s - k, 0) for k, s in zip(kernel, stride, strict=True)]
    y_BCHW = F.conv_transpose2d(x_BCHW, weights_OHWI.permute(3, 0, 1, 2), bias, stride, output_padding=more)
    # What SAME cuts off before; the size of the output determines how much comes after.
    top, left = (max(k - s, 0) // 2 for k, s in zip(kernel, stride, strict=True))
    height = x_BCHW.shape[2] * stride_y
    width = x_BCHW.shape[3] * stride_x
    return y_BCHW[:, :, top : top + height, left : left + width]


@_on_planes
def _average_pooling(options: Any, x_BCHW: Tensor) -> Tensor:
    kernel = (options.filterHeight, options.filterWidth)
    stride = (options.strideH, options.strideW)
    return F.avg_pool2d(x_BCHW, kernel, stride)


@_on_planes
def _resize_bilinear(options: Any, x_BCHW: Tensor, size: np.ndarray) -> Tensor:
    return F.interpolate(x_BCHW, size.tolist(), mode="bilinear", align_corners=bool(options.alignCorners))


OPERATORS: dict[str, Callable[..., Any]] = {
    "ADD": lambda options, x, y: x + y,
    "AVERAGE_POOL_2D": _average_pooling,
    "CAST": lambda options, x: x.float(),
    "CONV_2D": _convolution,
    "Convolution2DTransposeBias": _transposed_convolution,
    "DEPTHWISE_CONV_2D": _depthwise,
    "DEQUANTIZE": lambda options, x: x,  # weights are float32 once they are loaded
    "HARD_SWISH": lambda options, x: F.hardswish(x),
    "LOGISTIC": lambda options, x: x.sigmoid(),
    "MUL": lambda options, x, y: x * y,
    "RELU": lambda options, x: x.relu(),
    "RESIZE_BILINEAR": _resize_bilinear,
    "SHAPE": lambda options, x: np.array(x.shape),
    "STRIDED_SLICE": lambda options, sizes, begin, end, step: sizes[begin[0] : end[0] : step[0]],
    "SUB": lambda options, x, y: x - y,
}
"""Name of an operator -> function of its options and its inputs, which are tensors, or sizes in NumPy."""
