"""Published weights give the features of the model that they were published for."""

from pathlib import Path

import pytest
import torch
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.errors import AssetError
from cocon.files import weights
from cocon.models.encoder import EncoderNetwork, build_encoder
from cocon.models.published import KINETICS_MEAN, KINETICS_STD, adapt_input, load_torchvision
from cocon.models.tensor_names import TORCHVISION
from cocon.registry.views import VIEWS
from cocon.training.initialise import initial_network

SIZES = {"r2plus1d_18": 512, "s3d": 1024}


def encoder_of(name: str) -> EncoderNetwork:
    return build_encoder(3, Network(encoder=name, width=64, features=SIZES[name])).eval()


@pytest.mark.backends
@pytest.mark.parametrize("name", SIZES)
def test_features_are_those_of_torchvision(name: str) -> None:
    """With the same random weights and statistics, up to the ReLU that ends their network."""
    video = pytest.importorskip("torchvision.models.video")
    theirs = getattr(video, name)(weights=None).eval()
    for module in theirs.modules():
        if isinstance(module, nn.BatchNorm3d):
            nn.init.uniform_(module.weight, 0.5, 1.5)
            nn.init.normal_(module.bias, std=0.1)
            nn.init.normal_(module.running_mean, std=0.1)
            nn.init.uniform_(module.running_var, 0.5, 1.5)
    ours = encoder_of(name)
    load_torchvision(ours, dict(sorted(theirs.state_dict().items())), name)
    maps: list[Tensor] = []
    last = ours.stage4[-1] if name == "r2plus1d_18" else ours.last
    last.register_forward_hook(lambda _module, _inputs, output: maps.append(output.relu()))
    x = torch.randn(1, 3, 16, 64, 64)
    with torch.no_grad():
        ours(x)
        stages = theirs.features if name == "s3d" else nn.Sequential(*list(theirs.children())[:5])
        expected = stages(x)
    torch.testing.assert_close(maps[0], expected, rtol=1e-3, atol=1e-4)


def test_the_normalisation_is_that_of_the_weights() -> None:
    encoder, adapted = encoder_of("s3d"), encoder_of("s3d")
    adapted.load_state_dict(encoder.state_dict())
    adapt_input(adapted)
    pixels = torch.rand(1, 3, 1, 32, 32)

    def stem(network: EncoderNetwork, mean: tuple[float, ...], std: tuple[float, ...]) -> Tensor:
        shape = (3, 1, 1, 1)
        return network.stem1[0]((pixels - torch.tensor(mean).view(shape)) / torch.tensor(std).view(shape))

    with torch.no_grad():
        expected, found = (
            stem(encoder, KINETICS_MEAN, KINETICS_STD),
            stem(adapted, VIEWS["rgb"].mean, VIEWS["rgb"].std),
        )
    torch.testing.assert_close(found[..., 2:-2, 2:-2], expected[..., 2:-2, 2:-2])


@pytest.mark.thorough
def test_only_rgb_starts_from_them(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    file = tmp_path / "s3d.pth"
    published = encoder_of("s3d")
    state = published.state_dict()
    torch.save(TORCHVISION["s3d"].their_state(published), file)
    monkeypatch.setattr("cocon.models.published.resolve", lambda name: {"s3d": file}[name])
    chosen = Network(encoder="s3d", width=64, features=1024, weights="kinetics400")
    plain = chosen.model_copy(update={"weights": "random"})
    assert chosen.of("flow").weights == "random"
    assert "weights" not in plain.model_dump()
    rgb, flow = (initial_network(view, chosen, 0).encoder.state_dict() for view in ("rgb", "flow"))
    name = "stage4.0.branches.0.0.weight"
    assert torch.equal(flow[name], initial_network("flow", plain, 0).encoder.state_dict()[name])
    assert torch.equal(rgb[name], state[name])


def test_without_a_connection_the_message_says_what_to_do(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def refused(urls: list[str], *_: object) -> None:
        raise AssetError(f"cannot download {urls[0]}: no network")

    monkeypatch.setenv("COCON_CACHE", str(tmp_path))
    monkeypatch.setattr(weights, "download", refused)
    with pytest.raises(AssetError, match=r"s3d-d76dad2f\.pth") as error:
        initial_network("rgb", Network(encoder="s3d", width=64, features=1024, weights="kinetics400"), 0)
    assert str(tmp_path / "weights") in str(error.value.hint)


def test_another_size_is_refused() -> None:
    with pytest.raises(ValueError, match="encoder: s3d, width: 64, features: 1024"):
        Network(encoder="s3d", weights="kinetics400")
