"""Operators against closed forms and LiteRT on small files, and the real networks against LiteRT."""

from pathlib import Path
from typing import Any

import flatbuffers
import numpy as np
import pytest
import torch
from ai_edge_litert import schema_py_generated as schema

from cocon.errors import AssetError
from cocon.files import assets
from tests.view_extractors.networks.helpers import needs_gpu, with_litert
from view_extractors.networks.tflite import TfliteNetwork

HERE = torch.device("cpu")
SAME, VALID = schema.Padding.SAME, schema.Padding.VALID
RELU, RELU6 = schema.ActivationFunctionType.RELU, schema.ActivationFunctionType.RELU6
TYPES = {"float32": 0, "float16": 1, "int32": 2, "int8": 9}


class File:
    """A file of TensorFlow Lite in the making; tensor 0 is the input. LiteRT works out the shapes."""

    def __init__(self, path: Path) -> None:
        self.path, self.graph = path, schema.SubGraphT(tensors=[], operators=[], inputs=[0])
        self.model = schema.ModelT(3, operatorCodes=[], subgraphs=[self.graph], buffers=[schema.BufferT()])
        self.tensor((1, 1, 1, 1), "float32")

    def tensor(self, shape: tuple[int, ...], dtype: str, name: str = "", buffer: int = 0) -> int:
        self.graph.tensors.append(schema.TensorT(list(shape), TYPES[dtype], buffer, name or "unnamed"))
        return len(self.graph.tensors) - 1

    def constant(self, array: np.ndarray) -> int:
        self.model.buffers.append(schema.BufferT(list(array.tobytes())))
        return self.tensor(array.shape, str(array.dtype), buffer=len(self.model.buffers) - 1)

    def add(self, name: str, *inputs: Any, label: str = "", dtype: str = "float32", **options: Any) -> int:
        """An operator on tensors by number and on arrays, with its options; and its output."""
        number = getattr(schema.BuiltinOperator, name, schema.BuiltinOperator.CUSTOM)
        self.model.operatorCodes.append(schema.OperatorCodeT(number, customCode=name, builtinCode=number))
        operator = schema.OperatorT(len(self.model.operatorCodes) - 1)
        operator.customOptions = list(np.int32(options.pop("custom", [])).tobytes())
        operator.inputs = [x if isinstance(x, int) else self.constant(x) for x in inputs]
        operator.outputs = [self.tensor((1, 1, 1, 1), dtype, label)]
        kind = name.removeprefix("AVERAGE_").title().replace("_", "") + "Options"
        if hasattr(schema.BuiltinOptions, kind):
            operator.builtinOptionsType = getattr(schema.BuiltinOptions, kind)
            operator.builtinOptions = getattr(schema, f"{kind}T")(**options)
        self.graph.operators.append(operator)
        return operator.outputs[0]

    def write(self, *outputs: int) -> Path:
        self.graph.outputs = list(outputs)
        builder = flatbuffers.Builder(0)
        builder.Finish(self.model.Pack(builder), b"TFL3")
        self.path.write_bytes(builder.Output())
        return self.path


@pytest.fixture
def file(tmp_path) -> File:
    return File(tmp_path / "a.tflite")


def in_torch(path: Path, x: np.ndarray, *outputs: str) -> np.ndarray:
    (y,) = TfliteNetwork(path, HERE, outputs)(torch.from_numpy(x))
    return y.numpy()


def noise(*shape: int) -> np.ndarray:
    return np.random.default_rng(0).normal(size=shape).astype(np.float32)


X = np.float32([-4, -1.5, 0, 1.5, 4])
SUMS = ("CONV_2D", [np.ones((1, 1, 3, 1), np.float32)], {"padding": SAME, "strideH": 2, "strideW": 2})


@pytest.mark.parametrize(
    ("name", "constants", "options", "row", "expected"),
    [
        (*SUMS, [1, 2, 4, 8], [7, 12]),  # all padding comes after
        (*SUMS, [1, 2, 4, 8, 16], [3, 14, 24]),  # on both sides
        ("RESIZE_BILINEAR", [np.int32([1, 4])], {"halfPixelCenters": True}, [0, 4], [0, 1, 3, 4]),
        ("RESIZE_BILINEAR", [np.int32([1, 4])], {"alignCorners": True}, [0, 3], [0, 1, 2, 3]),
        ("RELU", [], {}, X, X.clip(0)),
        ("LOGISTIC", [], {}, X, 1 / (1 + np.exp(-X))),
        ("HARD_SWISH", [], {}, X, X * (X + 3).clip(0, 6) / 6),
    ],
)
def test_closed_forms_on_a_row_of_pixels(file, name, constants, options, row, expected):
    path = file.write(file.add(name, 0, *constants, **options))
    found = in_torch(path, np.float32(row).reshape(1, 1, -1, 1))
    np.testing.assert_allclose(found.ravel(), expected, atol=1e-6)


@pytest.mark.parametrize("depthwise", [False, True])
@pytest.mark.parametrize("padding", [SAME, VALID])
@pytest.mark.parametrize(
    ("kernel", "stride", "dilation"), [(1, 1, 1), (2, 1, 1), (2, 2, 1), (3, 1, 1), (3, 2, 1), (3, 1, 2)]
)
@pytest.mark.parametrize("size", [(9, 12), (8, 7)])
def test_convolutions_are_those_of_litert(file, depthwise, padding, stride, kernel, dilation, size):
    options = {"padding": padding, "strideH": stride, "strideW": stride, "fusedActivationFunction": RELU6}
    options |= {"dilationHFactor": dilation, "dilationWFactor": dilation}
    if depthwise:
        weights = noise(1, kernel, kernel, 8)
        made = file.add("DEPTHWISE_CONV_2D", 0, weights, noise(8), depthMultiplier=2, **options)
    else:
        made = file.add("CONV_2D", 0, noise(5, kernel, kernel, 4), noise(5), **options)
    path, x = file.write(made), noise(3, *size, 4)
    (expected,) = with_litert(path, x)
    assert 0 < (expected == 0).mean() < 1
    np.testing.assert_allclose(in_torch(path, x), expected, atol=1e-5)


def test_sizes_that_the_network_computes_are_those_of_its_input(file):
    """Doubling, as MoveNet does it: shape, a part of it, times two."""
    shape = file.add("SHAPE", 0, dtype="int32", outType=TYPES["int32"])
    part = file.add("STRIDED_SLICE", shape, *np.int32([[1], [3], [1]]), dtype="int32")
    double = file.add("MUL", part, np.int32([2, 2]), dtype="int32")
    path, x = file.write(file.add("RESIZE_BILINEAR", 0, double, halfPixelCenters=True)), noise(2, 5, 4, 1)
    assert in_torch(path, x).shape == (2, 10, 8, 1)
    np.testing.assert_allclose(in_torch(path, x), with_litert(path, x)[0], atol=1e-6)


def test_sums_products_and_means(file):
    less = file.add("SUB", file.add("MUL", 0, np.float32(2)), np.float32([0, 1, 2]))
    more = file.add("ADD", less, 0, fusedActivationFunction=RELU)
    pool = {"filterHeight": 2, "filterWidth": 3, "strideH": 2, "strideW": 3, "padding": VALID}
    path, x = file.write(more, file.add("AVERAGE_POOL_2D", more, **pool)), noise(2, 4, 6, 3)
    expected = (3 * x - np.float32([0, 1, 2])).clip(0)
    sums, means = TfliteNetwork(path, HERE)(torch.from_numpy(x))
    np.testing.assert_allclose(sums, expected, atol=1e-6)
    np.testing.assert_allclose(means[1, 1, 0], expected[1, 2:, :3].mean(axis=(0, 1)), atol=1e-6)


@pytest.mark.parametrize(("kernel", "first", "last"), [(2, 0, 0), (3, 0, 1), (4, 1, 1)])
def test_transposed_convolution_spreads_every_pixel(file, kernel, first, last):
    """``first`` and ``last``: what SAME cuts off the spread kernels."""
    x, weights, bias = noise(2, 3, 5, 4), noise(2, kernel, kernel, 4), noise(2)
    whole = np.zeros((2, 2 * 3 - 2 + kernel, 2 * 5 - 2 + kernel, 2), np.float32)
    for row in range(3):
        for column in range(5):
            spread = np.einsum("bi,oyxi->byxo", x[:, row, column], weights)
            whole[:, 2 * row : 2 * row + kernel, 2 * column : 2 * column + kernel] += spread
    expected = whole[:, first : whole.shape[1] - last, first : whole.shape[2] - last] + bias
    path = file.write(file.add("Convolution2DTransposeBias", 0, weights, bias, custom=[1, 2, 2]))
    found = in_torch(path, x)
    assert found.shape == (2, 6, 10, 2)
    np.testing.assert_allclose(found, expected, atol=1e-5)


def test_a_tensor_by_name_from_bytes_and_half_precision_needs_no_later_operator(file):
    weights = file.add("DEQUANTIZE", np.float16([2, 2, 2]))
    path = file.write(file.add("COS", file.add("MUL", file.add("CAST", 0), weights, label="twice;more")))
    x = np.arange(240, 252, dtype=np.uint8).reshape(1, 2, 2, 3)
    np.testing.assert_array_equal(in_torch(path, x, "twice"), 2 * np.float32(x), strict=True)
    with pytest.raises(AssetError, match="has no tensor thrice"):
        TfliteNetwork(path, HERE, ["twice", "thrice"])


@pytest.mark.parametrize(
    ("name", "source", "options", "variant"),
    [
        ("COS", 0, {}, ""),
        ("ADD", 0, {"fusedActivationFunction": 4}, " with the activation 4"),
        ("AVERAGE_POOL_2D", 0, {"padding": SAME}, " with padding"),
        ("CAST", 0, {"dtype": "int32"}, " with the type 2"),
        ("Convolution2DTransposeBias", 0, {"custom": [2, 2, 2]}, " with padding VALID"),
        ("DEQUANTIZE", np.int8([2]), {}, " with quantised weights"),
        ("RESIZE_BILINEAR", 0, {}, " with pixels that are aligned to their upper left corner"),
        ("STRIDED_SLICE", 0, {"endMask": 1}, " with masks"),
    ],
)
def test_unknown_operators_and_variants_are_named(file, name, source, options, variant):
    with pytest.raises(AssetError, match=f"the operator {name}{variant}, which is not supported"):
        TfliteNetwork(file.write(file.add(name, source, **options)), HERE)


@pytest.mark.parametrize("content", [b"<html>not found</html>", b"\x10\0\0\0TFL3\xff\xff\xff\xff"])
def test_another_file_is_refused(tmp_path, content):
    (tmp_path / "a.tflite").write_bytes(content)
    with pytest.raises(AssetError, match="is not a TensorFlow Lite file"):
        TfliteNetwork(tmp_path / "a.tflite", HERE)


def test_selfie_segmentation_is_that_of_litert(movenet_weights):
    path, x = assets.fetch("selfie"), np.random.default_rng(0).random((3, 256, 256, 3), np.float32)
    # Noise shows nobody; so small probabilities say something about the logits.
    np.testing.assert_allclose(in_torch(path, x), with_litert(path, x)[0], rtol=1e-2, atol=1e-30)


@needs_gpu
def test_a_gpu_gives_what_a_cpu_gives(movenet_weights):
    path, x = assets.fetch("selfie"), np.random.default_rng(0).random((3, 256, 256, 3), np.float32)
    (found,) = TfliteNetwork(path, torch.device("cuda"))(torch.from_numpy(x).cuda())
    np.testing.assert_allclose(found.cpu(), in_torch(path, x), atol=1e-3)
