"""Programs written against 0.1.0, by its documents: each still does what it did."""

import json
import os
import subprocess
from pathlib import Path

import numpy as np
import pytest

from tests import warm
from tests.releases.archives import unpacked

HERE = Path(__file__).parent


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpacked("0.1.0", tmp_path_factory.mktemp("project"))


def python(program: str, *arguments: object) -> str:
    """What a program prints; warnings go elsewhere."""
    command = warm.python("-c", program, *arguments)
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, cwd=HERE.parents[1]).stdout


def cocon(*arguments: object) -> str:
    """The messages of a command that succeeds."""
    command = [warm.folder() / "cocon", *map(str, arguments)]
    result = subprocess.run(command, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stderr


@pytest.mark.parametrize("protocol", ["linear", "retrieval"])
def test_a_command_for_each_protocol(project: Path, tmp_path: Path, protocol: str) -> None:
    results, output = project / "results" / "mine", tmp_path / "rgb.json"
    features = results / "features" / "cocon" / "rgb.h5"
    options = ["--manifest", results / "manifest.csv", "--features", features, "--split", "1"]
    said = cocon(protocol, *options, "--output", output)
    assert f"`cocon evaluate --protocol {protocol}`" in said
    assert json.loads(output.read_text())["protocol"] == protocol


def test_finetune_with_a_preset(project: Path, tmp_path: Path) -> None:
    results, output = project / "results" / "mine", tmp_path / "rgb.json"
    options = ["--manifest", results / "manifest.csv", "--shards", results / "shards", "--view", "rgb"]
    options += ["--checkpoint", results / "pretrain" / "cocon" / "rgb.safetensors", "--split", "1"]
    settings = json.dumps({"finetune_dpc": {"epochs": 1, "batch_size": 2}, "bootstrap": 100})
    options += ["--settings", settings, "--state", tmp_path / "state", "--output", output]
    assert "called --protocol" in cocon("finetune", "--preset", "finetune_dpc", *options)
    assert json.loads(output.read_text())["protocol"] == "finetune_dpc"


def test_exported_encoders_embed_videos(project: Path) -> None:
    program = """
import pathlib, sys
from cocon import load_encoder
encoder = load_encoder(sys.argv[1], device="cpu")
videos = sorted(map(str, pathlib.Path(sys.argv[2]).rglob("*.mp4")))[:3]
print(encoder.views, encoder.embed(videos, threads=1).multi_view.shape)
"""
    assert python(program, project / "exported", project / "data") == "['rgb', 'pose'] (3, 32)\n"


def test_a_backend_of_one_s_own(project: Path, tmp_path: Path) -> None:
    program = """
import pathlib, sys
import numpy as np
from view_extractors.base import Output, Resources
from view_extractors.flow.base import FlowExtractor
from view_extractors.registry import EXTRACTORS, extractor_class
from view_extractors.run import extract
from cocon.config.schema import FlowExtraction
class Still(FlowExtractor):
    backend = "still"
    def flows(self, pictures):
        return np.zeros((len(pictures) - 1, *pictures.shape[1:3], 2), np.float32)
if __name__ == "__main__":
    sys.modules["own_flow"] = sys.modules["__main__"]
    EXTRACTORS["flow"]["still"] = "own_flow:Still"
    video, output = map(pathlib.Path, sys.argv[1:])
    made = Output(extractor_class("flow", "still")(FlowExtraction(short_side=24)), output)
    print(extract({"a": video}, [made], resources=Resources(1, "cpu")).ok)
"""
    video = project / "data" / "clips" / "bow" / "bow_s01_t1.mp4"
    assert python(program, video, tmp_path / "00000.h5") == "1\n"


def test_a_network_that_views_share() -> None:
    program = """
from view_extractors.base import Extractor, Network
class Net(Network):
    weights = "mine"
class Mean(Extractor):
    view, backend, network = "mask", "mean", Net
print(Mean.network.__name__)
"""
    assert python(program) == "Net\n"


def test_a_loss_of_one_s_own() -> None:
    program = """
import torch
from cocon.config.schema import Loss
from cocon.losses.cocon import PRESETS, CoConLoss
PRESETS["sync_only"] = ("sync",)
torch.manual_seed(0)
outputs = {v: (torch.randn(2, 4, 8, 1, 1), torch.randn(2, 1, 8, 1, 1)) for v in ("rgb", "flow")}
print(*(float(CoConLoss(Loss(), name)(outputs).total) for name in ("cpc", "cocon", "sync_only")))
"""
    assert list(map(float, python(program).split())) == pytest.approx([583.285, 593.087, 3.323], abs=0.005)


def test_a_shard_of_one_s_own(tmp_path: Path) -> None:
    from cocon.shards import Shard, ShardWriter, VideoRecord
    from cocon.shards.codecs import encode_as

    path, picture = tmp_path / "00000.h5", np.arange(48, dtype=np.uint8).reshape(6, 8, 1)
    state = os.stat(__file__)
    settings = {"view": "mask", "video_ids": ["a"], "parameters": {"short_side": 6}, "codec": "delta"}
    with pytest.warns(FutureWarning, match="FileState"):
        made = ShardWriter(path, **settings, sources=[(state.st_size, state.st_mtime_ns)])
    with made as writer:
        writer.add(VideoRecord("a", 6, 8, 6, 8, 25.0, frames=[encode_as("delta", picture, 0)]))
        writer.finish()
    assert (Shard(path).read("a", [0])[0] == picture).all()
