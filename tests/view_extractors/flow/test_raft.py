import numpy as np
import pytest

pytest.importorskip("torchvision", reason="needs torchvision: make test-backends")
import torch

from cocon.shards.codecs import decode
from cocon.video import Instant
from tests.view_extractors.flow.frames import prepared, results_of, stored_by
from tests.view_extractors.networks.helpers import needs_gpu
from view_extractors.base import NotFiniteError, Resources
from view_extractors.flow import raft
from view_extractors.flow.base import bytes_to_flow
from view_extractors.flow.raft import Raft, bytes_per_pair, padding

pytestmark = pytest.mark.backends


@pytest.fixture(autouse=True)
def _no_weights(monkeypatch) -> None:
    """Networks stay as they are initialised."""
    monkeypatch.setattr(raft, "load_weights", lambda network, name: None)


def seeded(model="small", updates=2, short_side=130) -> Raft:
    torch.manual_seed(0)
    return prepared("raft", short_side=short_side, bound=20, raft={"model": model, "updates": updates})


@pytest.mark.parametrize("model", ["small", "large"])
def test_flow_per_pixel_and_pair(moving, model):
    extractor = seeded(model=model)
    frames = moving(3, 130, 150)
    flow = extractor.flows(np.stack(frames))
    assert (flow.shape, flow.dtype) == ((2, 130, 150, 2), np.float32)
    assert np.isfinite(flow).all()
    stored = stored_by(extractor, frames)
    assert len(stored) == 3
    assert extractor.parameters["weights"].startswith(f"raft_{model}")
    assert np.abs(bytes_to_flow(stored[0], 20) - np.clip(flow[0], -20, 20)).mean() < 0.5


@pytest.mark.parametrize("size", [(8, 8), (37, 200), (128, 129), (1, 300)])
def test_any_size_is_padded_to_what_the_network_takes(moving, size):
    assert seeded().flows(np.stack(moving(2, *size))).shape == (1, *size, 2)


@pytest.mark.parametrize("size", [1, 100, 128, 129, 136, 250])
def test_padding_is_least_and_centred(size):
    before, after = padding(size)
    padded = size + before + after
    assert padded % 8 == 0
    assert padded >= 128
    assert padded == 128 or padded < size + 8
    assert after - before in (0, 1)


def coordinates(first, second, updates):
    """In place of RAFT: u is the red of the first picture, v the difference of the greens, as bytes."""
    assert updates == 3
    flow = torch.stack([127.5 * (first[:, 0] + 1), 127.5 * (second[:, 1] - first[:, 1])], dim=1)
    return [torch.zeros_like(flow)] * (updates - 1) + [flow]


def test_flow_lands_on_its_own_pixel():
    """Padding is taken off again where it was put on; channels and pairs keep their order."""
    extractor = seeded(updates=3)
    extractor._network = coordinates
    pictures = np.random.default_rng(0).integers(0, 256, (4, 37, 53, 3), np.uint8)
    flow = extractor.flows(pictures)
    np.testing.assert_allclose(flow[..., 0], pictures[:-1, ..., 0], atol=1e-3)
    greens = pictures[..., 1].astype(float)
    np.testing.assert_allclose(flow[..., 1], greens[1:] - greens[:-1], atol=1e-3)


def test_batches_do_not_matter(moving, monkeypatch):
    extractor = seeded()
    pictures = np.stack(moving(6, 130, 150, step=2))
    one_by_one = extractor.flows(pictures)
    for pairs in (2, 5):
        monkeypatch.setattr(raft, "at_once", lambda device, each, pairs=pairs: pairs)
        np.testing.assert_allclose(extractor.flows(pictures), one_by_one, atol=1e-3)


@pytest.mark.filterwarnings("ignore:.*CUDA is not available")
def test_a_gpu_stores_what_a_cpu_stores(moving):
    """With a CPU in the GPU's place: the flow is scaled, clipped and rounded on the device."""
    frames = moving(4, 130, 150, step=2)
    stored = []
    for on_gpu in (False, True):
        extractor = seeded(short_side=65)
        extractor._on_gpu = on_gpu
        results = results_of(extractor, frames, [3])
        assert all((result.dtype == np.uint8) == on_gpu for result in results)
        stored.append(np.stack([decode(extractor.store(result), 2) for result in results]).astype(int))
    assert stored[0].shape == (4, 65, 75, 2)
    assert stored[0].std() > 1
    assert np.abs(stored[1] - stored[0]).max() <= 1


@pytest.mark.filterwarnings("ignore:.*CUDA is not available")
def test_a_gpu_scales_the_flow_as_a_cpu_does(moving):
    pair, stored = tuple(moving(2, 130, 150, step=2)), {}
    for on_gpu, scale in ((False, 1.0), (False, 3.0), (True, 3.0)):
        extractor = seeded(short_side=65)
        extractor._on_gpu = on_gpu
        extractor.start(130, 150)
        (result,) = extractor.process_instants([Instant(pair[0], pair, scale)])
        stored[on_gpu, scale] = decode(extractor.store(result), 2).astype(int)
    assert np.abs(stored[False, 3.0] - stored[False, 1.0]).max() > 2
    assert np.abs(stored[True, 3.0] - stored[False, 3.0]).max() <= 1


def test_correlations_are_computed_in_float32_beside_half_precision(moving, monkeypatch):
    monkeypatch.setattr("view_extractors.networks.devices._GPUS", ("cpu",))
    monkeypatch.setattr("view_extractors.networks.devices._HALF", "bfloat16")
    extractor = seeded()
    features = []
    extractor._network.feature_encoder.register_forward_hook(lambda *call: features.append(call[-1].dtype))
    extractor.flows(np.stack(moving(2, 130, 150)))
    assert features == [torch.bfloat16]
    assert {level.dtype for level in extractor._network.corr_block.corr_pyramid} == {torch.float32}


@pytest.mark.filterwarnings("ignore:.*CUDA is not available")
def test_nan_does_not_become_a_byte(moving):
    extractor = seeded()
    extractor._on_gpu = True
    extractor._network = lambda first, *_: [torch.full_like(first[:, :2], torch.nan)]
    with pytest.raises(NotFiniteError):
        results_of(extractor, moving(3, 130, 150), [3])


def test_memory_grows_with_the_square_of_the_pixels():
    small, large = bytes_per_pair(256, 344), bytes_per_pair(1080, 1920)
    assert 50e6 < small < 500e6
    assert 8e9 < large < 16e9


@needs_gpu
def test_gpu_in_half_precision_agrees_with_the_cpu(moving):
    pictures = np.stack(moving(4, 130, 150))
    on_cpu, on_gpu = seeded("large", 4), seeded("large", 4)
    on_gpu.prepare(Resources(device="cuda"))
    on_gpu._network.load_state_dict(on_cpu._network.state_dict())
    expected = on_cpu.flows(pictures)
    assert np.abs(on_gpu.flows(pictures) - expected).mean() < 0.02 * np.abs(expected).mean()
