"""``cocon export --format``: the code in the model card gives our features where cocon cannot be imported."""

import re
import subprocess
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest
import torch
from torch import Tensor, nn

from cocon import plugins
from cocon.cli import main
from cocon.config.schema import Clip, Network
from cocon.export.config import EncoderConfig, read_config
from cocon.export.embedder import Embedder
from cocon.export.input_text import describe_input, input_shape
from cocon.export.program import DESCRIPTION, write
from cocon.inference.encoder import load_encoder
from cocon.models.foreign import Conventions, ForeignEncoder
from cocon.models.tensor_names import TORCHVISION
from cocon.registry.encoders import ENCODERS, KEYPOINT_MLP, TCN
from cocon.training.initialise import initial_network
from cocon.training.network_file import load_network, save_encoder
from tests.conftest import REPOSITORY
from tests.export.conftest import CLIP
from tests.plugins.conftest import temporary_plugins

#: It runs the examples of a card on the clips in `cases.pt`, and stores their features.
WITHOUT_COCON = """
import sys
sys.modules["cocon"] = sys.modules["view_extractors"] = None
import torch
features = []
for code, clips in torch.load("cases.pt"):
    names = {"given": clips}
    exec(code, names)
    features.append(names["features"].detach())
torch.save(features, "features.pt")
"""


def exported_as(file_format: str, output: Path, *encoders: Path, embedding: str = "encoder") -> int:
    options = ["--output", str(output), "--format", file_format, "--embedding", embedding]
    return main(["export", "--encoders", *map(str, encoders), *options])


def random_clips(config: EncoderConfig, view: str, count: int) -> Tensor:
    generator = torch.Generator().manual_seed(count)
    return torch.randint(256, (count, *input_shape(config, view)), generator=generator, dtype=torch.uint8)


def assert_card_gives_our_features(folder: Path, views: list[str]) -> None:
    section = (folder / "README.md").read_text().partition("## Use without CoCon")[2]
    examples = re.findall(r"```python\n(.*?)```", section, re.DOTALL)
    encoder = load_encoder(folder, "cpu")
    cases = []
    expected = []
    for view, example in zip(views, examples, strict=True):
        for count in (1, 3):
            clips = random_clips(encoder.config, view, count)
            assert f"clips = torch.zeros{(1, *clips.shape[1:])}"[:-1] in example
            cases.append((re.sub("clips = .*", "clips = given", example), clips))
            expected.append(encoder.networks[view](clips).detach())
    torch.save(cases, folder.parent / "cases.pt")
    subprocess.run([sys.executable, "-c", WITHOUT_COCON], cwd=folder.parent, check=True)
    torch.testing.assert_close(torch.load(folder.parent / "features.pt"), expected, rtol=1e-3, atol=1e-5)


def as_if_trained(path: Path) -> Path:
    """Give the batch norms of an encoder's file other values than those of the start."""
    network, info = load_network(path)
    generator = torch.Generator().manual_seed(0)
    for name, tensor in network.state_dict().items():
        if tensor.dim() == 1:
            tensor += 0.2 * torch.rand(tensor.shape, generator=generator) - 0.1 * ("var" not in name)
    save_encoder(path, network, info.view, info.clip, "cocon", extraction=info.extra["extraction"])
    return path


def like_torchvision(name: str) -> Network:
    return Network(encoder=name, width=64, features=1024 if name == "s3d" else 512)


@pytest.mark.thorough
def test_pytorch_alone_runs_the_programs(
    checkpoint: Callable[..., Path], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    views = ["rgb", "flow"]
    network = Network(layers=(1, 1, 1, 1), width=4, features=8, views={"rgb": {"differences": True}})
    clip = CLIP.model_copy(update={"pooling": "inner"})
    files = [
        as_if_trained(checkpoint(tmp_path / f"{view}.safetensors", view, clip, network=network))
        for view in views
    ]
    folder = tmp_path / "encoder"
    assert exported_as("pt2", folder, *files, embedding="probe") == 0
    assert_card_gives_our_features(folder, views)
    text = describe_input(read_config(folder), "flow")
    assert all(part in text for part in ("(B, 2, 2, 2, 20, 20)", "128 + 127 * px / 3", "28 px", "farneback"))
    assert text in capsys.readouterr().out
    assert "the motion until the video's next frame" in text
    config = read_config(folder)
    config.views["flow"].extraction["reference_fps"] = 25.0
    assert "the motion in 1/25 s" in describe_input(config, "flow")
    with zipfile.ZipFile(folder / "flow.pt2") as archive:
        contents = {Path(name).name: archive.read(name) for name in archive.namelist()}
    assert contents[DESCRIPTION].decode() == text
    assert not any(bytes(REPOSITORY) in content for content in contents.values())


@pytest.mark.thorough
@pytest.mark.parametrize("name", [name for name in ENCODERS if name != TCN])
def test_every_encoder_of_pictures_becomes_a_program(exported: Path, tmp_path: Path, name: str) -> None:
    view = "pose" if name == KEYPOINT_MLP else "mask"
    config = read_config(exported)
    config = config.model_copy(update={"views": {view: config.views["rgb"]}})
    embedder = Embedder(
        initial_network(view, Network(encoder=name, width=4, features=8), 0), "encoder_max", view, CLIP
    )
    write(tmp_path / "a.pt2", embedder, config, view)
    program = torch.export.load(tmp_path / "a.pt2").module()
    for count in (1, 5):
        clips = random_clips(config, view, count)
        torch.testing.assert_close(program(clips), embedder(clips), rtol=1e-3, atol=1e-5)


@pytest.mark.thorough
def test_an_encoder_that_torch_cannot_capture_is_named(
    checkpoint: Callable[..., Path], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    class Branching(nn.Module):
        def __init__(self, channels: int, features: int) -> None:
            super().__init__()
            self.linear = nn.Linear(channels, features)

        def forward(self, x: Tensor) -> Tensor:
            return self.linear(x.mean((2, 3, 4)) if x.sum() > 0 else x.amax((2, 3, 4)))

    with temporary_plugins():
        plugins.encoder("branching")(Branching)
        file = checkpoint(
            tmp_path / "rgb.safetensors", "rgb", network=Network(encoder="branching", features=8)
        )
        assert exported_as("pt2", tmp_path / "encoder", file) == 2
    assert "torch.export cannot capture the encoder of rgb" in capsys.readouterr().err
    assert not (tmp_path / "encoder").exists()


@pytest.mark.backends
@pytest.mark.parametrize(
    ("name", "frames", "embedding"),
    [*((name, 9, "encoder") for name in TORCHVISION), ("s3d", 2, "encoder_max")],
)
def test_torchvision_loads_the_weights_strictly_and_gives_our_features(
    checkpoint: Callable[..., Path], tmp_path: Path, name: str, frames: int, embedding: str
) -> None:
    pytest.importorskip("torchvision.models.video")
    clip = Clip(blocks=2, frames_per_block=frames, predicted_blocks=1, crop={"rgb": 24})
    file = as_if_trained(
        checkpoint(tmp_path / "rgb.safetensors", "rgb", clip, network=like_torchvision(name))
    )
    assert exported_as("torchvision", tmp_path / "encoder", file, embedding=embedding) == 0
    assert_card_gives_our_features(tmp_path / "encoder", ["rgb"])


@pytest.mark.thorough
def test_views_that_torchvision_cannot_read_are_named_and_the_others_written(
    checkpoint: Callable[..., Path], checkpoints: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = checkpoint(tmp_path / "rgb.safetensors", "rgb", CLIP, network=like_torchvision("s3d"))
    folder = tmp_path / "encoder"
    assert exported_as("torchvision", folder, file, checkpoints / "flow.safetensors") == 0
    assert "no flow.pth: torchvision's networks read only pictures of three" in capsys.readouterr().err
    (written,) = folder.glob("*.pth")
    state = torch.load(written, weights_only=True)
    assert state["features.0.0.0.weight"].shape == (64, 3, 1, 7, 7)
    assert state["classifier.1.weight"].shape == (400, 1024, 1, 1, 1)
    assert exported_as("torchvision", folder, file, embedding="context") == 2
    assert "torchvision has no aggregator" in capsys.readouterr().err
    assert written.exists(), "the earlier export stays"


@pytest.mark.parametrize("encoder", ["resnet2d3d", "r2plus1d_18"])
def test_another_network_is_told_which_settings_torchvision_has(
    checkpoint: Callable[..., Path], tmp_path: Path, capsys: pytest.CaptureFixture[str], encoder: str
) -> None:
    file = checkpoint(
        tmp_path / "rgb.safetensors", "rgb", network=Network(encoder=encoder, width=4, features=8)
    )
    assert exported_as("torchvision", tmp_path / "encoder", file) == 2
    assert re.search(r"network: \{encoder: r2plus1d_18, width: 64, features: 512\}", capsys.readouterr().err)
    assert not (tmp_path / "encoder").exists()


def test_somebody_elses_encoder_is_refused(
    checkpoints: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    network, info = load_network(checkpoints / "rgb.safetensors")
    network.encoder = ForeignEncoder("rgb", info.network, Conventions((0.5,) * 3, (0.2,) * 3, 16, 2))
    save_encoder(tmp_path / "rgb.safetensors", network, "rgb", CLIP, "theirs")
    assert exported_as("pt2", tmp_path / "encoder", tmp_path / "rgb.safetensors") == 2
    assert "was trained by another code base" in capsys.readouterr().err
