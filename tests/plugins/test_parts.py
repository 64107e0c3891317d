"""Each kind of part gets the right input, and a wrong output gets a sentence."""

import re
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
import torch.nn.functional as F

from cocon import plugins
from cocon.config.schema import AnyDataset, Clip, Evaluation, Loss, Network
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.registry import list_videos
from cocon.errors import CheckpointError, ConfigError, DatasetError
from cocon.export.parameters import settings_of
from cocon.inference.saved_model.onnx_export import converted
from cocon.losses.cocon import CoConLoss
from cocon.models.network import build_network
from cocon.models.plugin import try_encoder
from cocon.registry.parts import PARTS
from cocon.registry.protocols import PROTOCOLS
from cocon.shards import ShardSet
from cocon.timelines.features.network import StepNetwork
from cocon.workflow.stages.extraction import environment
from tests.evaluation.conftest import TASK, make_features, make_videos
from tests.export.conftest import write_video
from tests.plugins.conftest import EXAMPLE, MORE_PARTS, Load, temporary_plugins
from tests.workflow.conftest import config_with
from view_extractors.cli import main as view_extractors
from view_extractors.registry import extractor_of


@pytest.mark.parametrize(
    ("module", "message"),
    [
        (
            "torch.nn.Conv3d(c, d, 1)",
            "maps (3, 1, 5, 8, 8) to (3, 4, 5, 8, 8), but it must return vectors (3, 4)",
        ),
        (
            "torch.nn.Linear(7, d)",
            "fails on blocks of mask with the shape (3, 1, 5, 8, 8): RuntimeError: mat1",
        ),
        ("torch.nn.Sequential(torch.nn.Flatten(), torch.nn.AdaptiveAvgPool1d(d))", "has no weights"),
        ("[][0]", "cannot be built (mine.py, line 2): IndexError"),
        ("[]", "is a list, not a torch.nn.Module"),
    ],
)
def test_the_trial_of_an_encoder_explains_a_fault(load: Load, module: str, message: str) -> None:
    load(f"plugins.encoder('mine')(lambda c, d: {module})")
    with pytest.raises(ConfigError, match="^" + re.escape(f"the encoder 'mine' of mine.py {message}")):
        try_encoder("mask", Network(encoder="mine", features=4).of("mask"), Clip(crop={"mask": 8}))


def test_the_transformer_of_the_example_is_written_as_onnx_and_a_spectrum_is_not(load: Load) -> None:
    plugins.load(EXAMPLE)
    load("""
        @plugins.encoder("spectrum")
        class Spectrum(torch.nn.Linear):
            def forward(self, x):
                return super().forward(torch.fft.rfft(x).abs().mean((2, 3, 4)))
    """)

    def as_onnx(encoder: str) -> bytes:
        network = build_network("edges", Network(encoder=encoder, features=4))
        return converted(StepNetwork(network, "edges", Clip(crop={"rgb": 8}), mirror=False))

    assert as_onnx("transformer"), "the conversion compares its features with torch's"
    with pytest.raises(CheckpointError, match="cannot be converted to ONNX"):
        as_onnx("spectrum")


def test_terms_get_corresponding_rows_and_their_weight() -> None:
    plugins.load(MORE_PARTS)
    correlation = PARTS["term", "of_views"].code
    rgb_BND, mask_BND, p_BND = F.normalize(torch.randn(3, 4, 1, 8), dim=3)
    outputs = {
        view: (z_BND[..., None, None], p_BND[..., None, None])
        for view, z_BND in (("rgb", rgb_BND), ("mask", mask_BND))
    }
    found = CoConLoss(Loss(of_views={"weight": 3}), "correlated")(outputs, ["a", "b", "b", "a"])
    of_views = correlation(rgb_BND[:, 0], mask_BND[:, 0])
    torch.testing.assert_close(found.terms["of_views/rgb-mask"], of_views)
    torch.testing.assert_close(found.terms["of_clips/rgb"], correlation(rgb_BND[:2, 0], rgb_BND[[3, 2], 0]))
    torch.testing.assert_close(found.terms["of_predictions/rgb"], correlation(p_BND[:, 0], rgb_BND[:, 0]))
    torch.testing.assert_close(found.total, sum(found.terms.values()) + 2 * of_views)


@pytest.mark.parametrize(
    ("value", "message"), [("a - b", "must return a scalar"), ("a.sum().detach()", "gradient")]
)
def test_a_term_returns_a_scalar_with_a_gradient(load: Load, value: str, message: str) -> None:
    load(f"plugins.term('t')(lambda a, b: {value})\nplugins.pretraining('p', terms=['t'])")
    z_BNDSS = torch.randn(2, 2, 4, 1, 1, requires_grad=True)
    with pytest.raises(ConfigError, match=message):
        CoConLoss(Loss(), "p")(dict.fromkeys(("rgb", "flow"), (z_BNDSS, z_BNDSS)))


def test_vicreg_of_the_example_has_its_closed_forms() -> None:
    plugins.load(EXAMPLE)
    vicreg = PARTS["term", "vicreg"].code
    spread_MD = torch.cat([torch.eye(4), -torch.eye(4)])
    collapsed_MD = torch.full((8, 4), 0.5)
    line_MD = torch.cat([collapsed_MD, -collapsed_MD])
    assert vicreg(spread_MD, spread_MD) == 0
    assert vicreg(spread_MD, -spread_MD) == pytest.approx(25 * 4)
    assert vicreg(collapsed_MD, collapsed_MD) == pytest.approx(25 * 0.99)
    assert vicreg(line_MD, line_MD) == pytest.approx(2 * 3 * (16 / 15) ** 2)


@pytest.mark.parametrize("channels", [1, 5])
def test_a_function_becomes_a_view(load: Load, tmp_path: Path, channels: int) -> None:
    load(f"""
        import numpy as np
        @plugins.view("levels", backend="plain", channels={channels})
        def levels(frame, *, first: int = 1):
            return np.full((*frame.shape[:2], {channels}), first + np.arange({channels}), np.uint8)
    """)
    video = write_video(tmp_path / "a.mp4", 3, 0)
    options = ["--output", str(tmp_path / "a.h5"), "--settings", "{short_side: 12, plain: {first: 70}}"]
    assert view_extractors(["levels", str(video), *options]) == 0
    stored_THWC = ShardSet([tmp_path / "a.h5"]).read("a", range(3))
    np.testing.assert_array_equal(stored_THWC, np.full((3, 12, 15, channels), 70 + np.arange(channels)))


def test_a_backend_has_its_environment_and_returns_bytes(load: Load, tmp_path: Path) -> None:
    (tmp_path / "env.yml").touch()
    load("plugins.backend('red', view='mask', conda='env.yml')(lambda frame: frame[:, :, 0] / 255)")
    config = config_with({"extraction": {"mask": {"backend": "red"}}})
    assert environment(config, "mine", "mask") == str(tmp_path / "env.yml")
    with pytest.raises(ConfigError, match=r"returns float64 \(4, 4\), but it must return uint8"):
        extractor_of("mask", "{backend: red}").process([np.zeros((4, 4, 3), np.uint8)])


def test_the_backend_of_the_manual_finds_a_motion(repository: Path, load: Load) -> None:
    blocks = re.findall(r"```python\n(.*?)```", (repository / "docs" / "plugins.md").read_text(), re.S)
    with temporary_plugins():
        load(next(block for block in blocks if "FlowExtractor" in block))
        extractor = extractor_of("flow", "{backend: shift}")
        parameters = extractor.parameters
    noise = np.random.default_rng(0).normal(128, 40, size=(90, 120)).astype(np.float32)
    wide = cv2.GaussianBlur(noise, (0, 0), 1).astype(np.uint8)
    # The window goes right and down, so what it shows goes left and up.
    frames = [np.repeat(wide[2 * i : 2 * i + 64, 3 * i : 3 * i + 80, None], 3, axis=2) for i in range(4)]
    extractor.start(64, 80)
    flows = [*extractor.process(frames[:2]), *extractor.process(frames[2:]), *extractor.finish()]
    np.testing.assert_allclose(np.array(flows), np.broadcast_to([-3.0, -2.0], (4, 64, 80, 2)), atol=0.2)
    with pytest.raises(CheckpointError, match="needs the backend 'shift', which is not loaded"):
        settings_of("flow", parameters)


def test_a_protocol_classifies_features(load: Load) -> None:
    plugins.load(MORE_PARTS)
    load("plugins.protocol('logits')(lambda train, labels, test: test[:, :3])")
    videos = make_videos(6, 4)
    arguments = TASK, labelled_split(videos, "1"), make_features(videos, 5 * np.eye(3, 8), 0.3)
    assert PROTOCOLS["knn"].load()(*arguments, Evaluation().section("knn")).hits().tolist() == [True] * 12
    with pytest.raises(ConfigError, match="not probabilities"):
        PROTOCOLS["logits"].load()(*arguments, Evaluation().section("logits"))


def test_a_data_set_lists_videos(load: Load, tmp_path: Path) -> None:
    plugins.load(MORE_PARTS)
    load("plugins.dataset('wrong')(lambda videos: [{'video': '0.mp4', 'split': 'val'}])")
    for name in ("0.mp4", "3.mp4"):
        (tmp_path / name).touch()
    section = {"recipe": "r", "shards": 1, "videos": tmp_path}
    videos = list_videos(AnyDataset.model_validate({"kind": "numbered", **section}).root)
    assert [(video.path, video.label, video.splits) for video in videos] == [
        (tmp_path / "0.mp4", "0", {"1": "train"}),
        (tmp_path / "3.mp4", "1", {"1": "test"}),
    ]
    with pytest.raises(DatasetError, match=r"gives 0\.mp4 the split 'val'"):
        list_videos(AnyDataset.model_validate({"kind": "wrong", **section}).root)
