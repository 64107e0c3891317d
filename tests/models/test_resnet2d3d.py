import pytest
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.models.resnet2d3d import ResNet2d3d
from tests.models.agreement import assert_same, parameters

RESNET18 = (2, 2, 2, 2)


def test_resnet18_has_the_parameters_of_the_paper() -> None:
    assert parameters(ResNet2d3d(3, RESNET18, 64, 256)) == 14_057_536


def test_width_and_features_set_the_channels_of_the_stages() -> None:
    network = ResNet2d3d(2, (1, 2, 1, 1), width=6, features=10)
    assert network.stem.conv.weight.shape == (6, 2, 7, 7)
    stages = (network.stage1, network.stage2, network.stage3, network.stage4)
    assert [stage[-1].norm2.num_features for stage in stages] == [6, 12, 24, 10]
    assert [block.final_relu for stage in stages for block in stage] == [True] * 4 + [False]


def as_3d(network: ResNet2d3d, x: Tensor) -> Tensor:
    """The encoder once more, with 3D operations only and the order of the paper: norm, ReLU, pool."""

    def conv(x: Tensor, weight: Tensor, stride: int, temporal: bool) -> Tensor:
        if not temporal:
            weight = weight.unsqueeze(2)
        strides = (stride if temporal else 1, stride, stride)
        padding = tuple(size // 2 for size in weight.shape[2:])
        return F.conv3d(x, weight, None, strides, padding)

    def norm(x: Tensor, layer: nn.Module) -> Tensor:
        return F.batch_norm(x, None, None, layer.weight, layer.bias, training=True)  # type: ignore[arg-type]

    y = F.relu(norm(conv(x, network.stem.conv.weight, 2, False), network.stem.norm))
    y = F.max_pool3d(y, (1, 3, 3), (1, 2, 2), (0, 1, 1))
    for stage in (network.stage1, network.stage2, network.stage3, network.stage4):
        for block in stage:
            temporal = isinstance(block.conv1, nn.Conv3d)
            stride = block.conv1.stride[-1]
            h = F.relu(norm(conv(y, block.conv1.weight, stride, temporal), block.norm1))
            h = norm(conv(h, block.conv2.weight, 1, temporal), block.norm2)
            if isinstance(block.shortcut, nn.Sequential):
                pointwise = block.shortcut[0].weight[..., None, None]
                pointwise = pointwise[..., None] if temporal else pointwise
                y = norm(conv(y, pointwise, stride, temporal), block.shortcut[1])
            y = F.relu(h + y) if block.final_relu else h + y
    return y.mean(2)


@pytest.mark.parametrize("channels", [1, 3])
def test_equals_the_plain_3d_network_in_values_and_gradients(channels: int) -> None:
    torch.manual_seed(0)
    network = ResNet2d3d(channels, (1, 2, 1, 1), width=4, features=8).double()
    x = torch.randn(3, channels, 5, 40, 40, dtype=torch.float64)
    assert_same(network(x), as_3d(network, x), tuple(network.parameters()))


def test_kaiming_initialisation() -> None:
    torch.manual_seed(0)
    weight = ResNet2d3d(3, RESNET18, 64, 256).stage4[0].conv2.weight
    assert weight.std().item() == pytest.approx((2 / (256 * 27)) ** 0.5, rel=0.01)


@pytest.mark.parametrize("frames", [1, 2, 5])
def test_the_differences_of_frames_are_further_channels(frames: int) -> None:
    network = ResNet2d3d(3, (1, 1, 1, 1), 4, 8, differences=True).eval()
    plain = ResNet2d3d(6, (1, 1, 1, 1), 4, 8).eval()
    plain.load_state_dict(network.state_dict())
    x_FCKHW = torch.randn(2, 3, frames, 16, 16)
    changes_FCKHW = torch.zeros_like(x_FCKHW)
    for frame in range(frames if frames > 1 else 0):
        earlier = min(frame, frames - 2)
        changes_FCKHW[:, :, frame] = 2 * (x_FCKHW[:, :, earlier + 1] - x_FCKHW[:, :, earlier])
    torch.testing.assert_close(network(x_FCKHW), plain(torch.cat([x_FCKHW, changes_FCKHW], 1)))
