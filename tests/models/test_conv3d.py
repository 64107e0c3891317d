import pytest
import torch
import torch.nn.functional as F

from cocon.models.conv3d import Sizes, TapwiseConv
from tests.models.agreement import assert_same

SIZES = [(5, 6, 6), (3, 3, 3), (2, 2, 2), (2, 1, 1), (1, 1, 1), (1, 4, 7)]


@pytest.mark.parametrize("stride", [(1, 1, 1), (2, 2, 2), (3, 1, 2)])
@pytest.mark.parametrize("kernel", [(3, 3, 3), (3, 1, 1), (5, 1, 1), (7, 1, 1), (1, 3, 5), (1, 1, 1)])
@pytest.mark.parametrize("size", SIZES)
def test_equals_the_library_convolution(size: Sizes, kernel: Sizes, stride: Sizes) -> None:
    torch.manual_seed(0)
    conv = TapwiseConv(3, 4, kernel, stride).double()
    x = torch.randn(2, 3, *size, dtype=torch.float64, requires_grad=True)
    expected = F.conv3d(x, conv.weight, stride=stride, padding=tuple(taps // 2 for taps in kernel))
    assert_same(conv(x), expected, (x, conv.weight))


@pytest.mark.parametrize("frozen", [False, True])
def test_weight_or_input_may_be_fixed(frozen: bool) -> None:
    conv = TapwiseConv(2, 2, (3, 3, 3), (1, 1, 1)).requires_grad_(not frozen)
    x = torch.randn(1, 2, 2, 2, 2, requires_grad=frozen)
    assert_same(conv(x), F.conv3d(x, conv.weight, padding=1), (x if frozen else conv.weight,))


@pytest.mark.parametrize("frames", [1, 2, 3, 5])
@pytest.mark.parametrize("stride", [1, 2])
@pytest.mark.parametrize("size", [(3, 3, 3), (3, 1, 1)])
def test_gradients_in_bfloat16(size: Sizes, frames: int, stride: int) -> None:
    """Against float32; oneDNN's own weight gradient is off by any factor for 2 frames."""
    torch.manual_seed(0)
    layer = TapwiseConv(32, 32, size, (stride,) * 3)
    x = torch.randn(4, 32, frames, 2, 2)
    gradients = []
    grad = torch.randn(layer(x).shape)
    for enabled in (False, True):
        inputs = x.clone().requires_grad_()
        with torch.autocast("cpu", torch.bfloat16, enabled=enabled):
            y = layer(inputs)
        assert y.dtype == (torch.bfloat16 if enabled else torch.float32)
        gradients.append(torch.autograd.grad((y.float() * grad).sum(), (inputs, layer.weight)))
    for exact, rounded in zip(*gradients, strict=True):
        assert rounded.dtype == torch.float32
        assert (rounded - exact).abs().max() < 0.03 * exact.abs().max()
