"""The method in one file, and the manual's section on using the shards in one's own code."""

import runpy
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

from cocon.config.schema import Loss, Network
from cocon.datasets.manifest import Video, write_manifest
from cocon.losses.cocon import CoConLoss
from cocon.models.network import ViewNetwork
from tests.test_documents import python_of
from tests.video_files import moving, write
from view_extractors.cli import main as extract


@pytest.fixture
def example(repository: Path) -> dict[str, Any]:
    """The global variables of the example, which a test may change."""
    return runpy.run_path(str(repository / "examples/cocon_in_one_file.py"))["main"].__globals__


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder whose results/demo has rgb and flow of a texture that moves left or right."""
    folder = tmp_path_factory.mktemp("own_code")
    texture = np.array(moving(8, 168, 48))
    videos = []
    for number in range(12):
        label = ("left", "right")[number % 2]
        frames = texture[:, 10 * number : 10 * number + 48]
        path = folder / f"{number:02}.mp4"
        write(path, list(frames[::-1] if label == "right" else frames))
        videos.append(Video(path.stem, path, label, "", {"1": "train" if number < 8 else "test"}))
    manifest = folder / "results/demo/manifest.csv"
    write_manifest(manifest, videos)
    files = [str(video.path) for video in videos]
    for view, settings in {
        "rgb": "{short_side: 36}",
        "flow": "{short_side: 36, backend: dis, bound: 4}",
    }.items():
        shard = manifest.parent / "shards" / view / "00000.h5"
        assert extract([view, *files, "--settings", settings, "--output", str(shard)]) == 0
    return folder


@pytest.mark.parametrize(
    ("preset", "crops"), [("cpc", {"rgb": 32}), ("cocon", {"rgb": 224, "flow": 128, "mask": 64})]
)
def test_loss_and_gradients_are_the_engines(
    example: dict[str, Any], preset: str, crops: dict[str, int]
) -> None:
    example.update(TAU=0.2, LAMBDA=10, ALPHA=0.7, MU=0.9)
    engine = CoConLoss(Loss(temperature=0.2, cooperation=10, similarity=0.7, margin=0.9), preset)
    torch.manual_seed(0)
    outputs = {}
    weights = []
    for view, side in crops.items():
        network = ViewNetwork(1, Network(layers=(1, 1, 1, 1), width=4, features=8)).double()
        outputs[view] = network(torch.randn(2, 3, 1, 1, side, side).double(), 2)
        weights += network.parameters()
    losses = [example["cocon_loss"](outputs), engine(outputs).total]
    torch.testing.assert_close(*losses)
    torch.testing.assert_close(*(torch.autograd.grad(loss, weights, retain_graph=True) for loss in losses))


def test_the_example_leads_through_both_stages_to_a_probe(
    example: dict[str, Any], project: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    del example["CHANNELS"]["mask"]  # these videos show nobody
    example["CLIP"] = example["CLIP"].model_copy(update={"framing": "whole"})
    example["main"](project / "results/demo", epochs_alone=1, epochs_together=1)
    assert capsys.readouterr().out.splitlines()[-1] == "stage 2, flow: 100.0%"


def test_the_page_trains_a_network_and_reads_frames(
    repository: Path, project: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(project)
    torch.manual_seed(0)
    names: dict[str, Any] = {}
    exec(python_of(repository / "docs/plugins.md", "Use the shards"), names)
    assert capsys.readouterr().out == "tensor(1.)\n"
    assert len(names["frames"]) == names["info"].frames
