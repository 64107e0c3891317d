import sys
from pathlib import Path

import numpy as np
import pytest
import torch

import cocon
from cocon.classifiers.clips.logistic import softmax
from cocon.cli import main
from cocon.config.schema import Clip, Network
from cocon.data.cropping import scaled
from cocon.data.reader import read_windows
from cocon.errors import CheckpointError
from cocon.evaluation.classifier import window_probabilities
from cocon.features.clips.encode import window_features
from cocon.inference.saved_model.config import read_config
from cocon.inference.saved_model.load import Model
from cocon.inference.saved_model.onnx_export import converted
from cocon.inference.saved_model.onnx_files import verified_onnx
from cocon.inference.views.extraction import Machine
from cocon.inference.views.onnx_encoder import OnnxEncoder
from cocon.inference.views.window_network import WindowClassifier, WindowNetwork
from cocon.models.classifier import Classifier
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from cocon.timelines.features.network import StepNetwork
from cocon.training.initialise import initial_network
from tests.inference.project import CLIP, Project
from tests.releases.archives import unpacked

RESNET = Network(layers=(1, 1, 1, 1), width=4, features=8, keypoint_encoder=True)
CONVNET = Network(encoder="convnet", width=4, features=8)


def step_network(view: str, settings: Network) -> StepNetwork:
    clip = Clip(frames_per_block=3, crop={view: 52})
    return StepNetwork(initial_network(view, settings, seed=0), view, clip, mirror=True)


@pytest.mark.parametrize(("view", "settings"), [("flow", CONVNET), *((view, RESNET) for view in VIEWS)])
def test_both_engines_give_the_same_features(view: str, settings: Network) -> None:
    network = step_network(view, settings)
    x_BKHWC = np.random.default_rng(1).integers(256, size=(17, 3, 52, 52, VIEWS[view].channels), dtype="u1")
    x_BKHWC[0] = VIEWS[view].zero
    found_BD = OnnxEncoder(converted(network), threads=2)(x_BKHWC)
    np.testing.assert_allclose(found_BD, network.encode(x_BKHWC), atol=1e-4)


@pytest.mark.parametrize(
    ("view", "pooling", "mirror"),
    [("rgb", "plain", True), ("flow", "temporal", True), ("pose", "temporal", False)],
)
def test_windows_have_the_features_of_the_training(
    project: Project, view: str, pooling: str, mirror: bool
) -> None:
    clip = CLIP.model_copy(update={"pooling": pooling, "blocks": 3, "frames_per_block": 2})
    network = initial_network(view, RESNET, seed=0)
    shards = ShardSet.of_folder(project.folder / "shards" / view)
    (expected_WD,) = window_features(view, shards, ["0_5"], clip, network=network, mirror=mirror)
    encoder = OnnxEncoder(converted(WindowNetwork(network, view, clip, mirror)), part=1)
    np.testing.assert_allclose(encoder(read_windows(shards, "0_5", clip, view)), expected_WD, atol=1e-4)


def test_differences_and_inner_stages_are_converted(project: Project) -> None:
    clip = CLIP.model_copy(update={"pooling": "inner", "blocks": 3, "frames_per_block": 2})
    network = initial_network("rgb", RESNET.model_copy(update={"differences": True}), seed=0)
    shards = ShardSet.of_folder(project.folder / "shards/rgb")
    (expected_WD,) = window_features("rgb", shards, ["0_5"], clip, network=network)
    assert expected_WD.shape[1] == 5 * 8 + 48 * 4
    encoder = OnnxEncoder(converted(WindowNetwork(network, "rgb", clip, mirror=True)), part=1)
    np.testing.assert_allclose(encoder(read_windows(shards, "0_5", clip, "rgb")), expected_WD, atol=1e-4)


@pytest.mark.parametrize("head", ["probe", "encoder"])
def test_a_classifier_has_the_probabilities_of_its_evaluation(project: Project, head: str) -> None:
    clip = CLIP.model_copy(update={"blocks": 3, "frames_per_block": 2})
    classifier = Classifier(initial_network("flow", RESNET, seed=0), 3, 0.5, head=head)
    classifier.linear.weight.data *= 10
    shards = ShardSet.of_folder(project.folder / "shards/flow")
    options = {"device": torch.device("cpu"), "batch_size": 4}
    (expected_WC,) = window_probabilities(classifier, shards, ["0_5"], clip, **options)
    network = OnnxEncoder(converted(WindowClassifier(classifier, "flow", clip)), part=1)
    logits_WC = network(read_windows(shards, "0_5", clip, "flow"))
    np.testing.assert_allclose(softmax(logits_WC), expected_WC, atol=1e-4)


@pytest.mark.parametrize("side", [20, 40, 80])
def test_frames_are_scaled_alike_without_torch(side: int, monkeypatch: pytest.MonkeyPatch) -> None:
    frames_THWC = np.random.default_rng(0).integers(256, size=(2, side, side + 3, 17), dtype="u1")
    expected_THWC = scaled(frames_THWC, 32).astype(int)
    monkeypatch.setitem(sys.modules, "torch", None)
    np.testing.assert_allclose(scaled(frames_THWC, 32), expected_THWC, atol=2)


def test_an_encoder_that_is_traced_wrongly_is_refused() -> None:
    network = step_network("rgb", CONVNET)
    network.encoder.grid = lambda x_FCKHW: x_FCKHW.mean((2, 3, 4)) * len(x_FCKHW)
    with pytest.raises(
        CheckpointError, match="rgb cannot be converted to ONNX: its output differs from torch's"
    ):
        converted(network)


@pytest.fixture
def earlier(tmp_path: Path) -> Path:
    """A model without ONNX files."""
    return unpacked("0.7.0", tmp_path) / "results" / "rec" / "model"


def test_an_earlier_model_gains_the_files_and_keeps_its_answers(
    earlier: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    project, before = earlier.parents[2], read_config(earlier)
    assert main(["model", "--output", str(earlier)]) == 0
    assert read_config(earlier) == before
    assert not verified_onnx(earlier, before.model_copy(update={"mirror": not before.mirror}))
    monkeypatch.delattr(StepNetwork, "encode")
    with cocon.load(earlier, "cpu") as model:
        (found,) = model.annotate(project / "new" / "day.mp4", timeline=True)
    (then,) = cocon.Results.load(project / "scores.npz").decode()
    assert [each.label for each in found.segments] == [each.label for each in then.segments]
    np.testing.assert_allclose(found.over_time.probabilities, then.over_time.probabilities, atol=0.05)


def test_a_damaged_file_is_named_and_written_again(earlier: Path) -> None:
    assert main(["model", "--output", str(earlier)]) == 0
    (earlier / "rgb.onnx").write_bytes(b"cut")
    with pytest.raises(CheckpointError, match=r"rgb\.onnx is missing or damaged"):
        Model(earlier)
    assert main(["model", "--output", str(earlier)]) == 0
    assert list(verified_onnx(earlier, read_config(earlier))) == ["rgb", "flow"]


def test_torch_encodes_on_a_gpu_and_is_asked_for_without_the_files(
    earlier: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "torch", None)
        with pytest.raises(CheckpointError, match="this model has no ONNX files"):
            Model(earlier).features._block_encoder("rgb")
    assert main(["model", "--output", str(earlier)]) == 0
    monkeypatch.setattr(Machine, "on_gpu", True)
    assert not isinstance(Model(earlier).features._block_encoder("rgb"), OnnxEncoder)
