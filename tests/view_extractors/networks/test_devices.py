import os
from functools import partial
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
import torch

from cocon.config.schema import FlowExtraction, RcnnParameters
from cocon.errors import CoConError
from cocon.machine.gpu import choice as gpu
from view_extractors.base import Resources
from view_extractors.flow.raft import Raft
from view_extractors.networks.devices import (
    at_once,
    half_precision,
    import_for,
    is_gpu,
    placed,
    torch_device,
    upload,
)
from view_extractors.networks.openmmlab import import_packages
from view_extractors.networks.rcnn import KeypointRcnn, MaskRcnn


def test_the_cpu_is_asked_for_or_all_there_is(monkeypatch):
    monkeypatch.setattr(torch, "set_num_threads", Mock())
    monkeypatch.setenv("COCON_GPU_CHECK", "0")
    monkeypatch.setattr(torch.cuda, "set_device", Mock())
    monkeypatch.setattr(gpu, "ask_torch", lambda: gpu.Survey((gpu.Card(0, "A", 1, "8.6"),)))
    assert torch_device(Resources(threads=1, device="cpu")).type == "cpu"
    assert torch_device(Resources(device="auto")).type == "cuda"
    monkeypatch.setattr(gpu, "ask_torch", gpu.Survey)
    assert torch_device(Resources(threads=2, device="auto")).type == "cpu"
    torch.set_num_threads.assert_called_with(2)
    with pytest.raises(CoConError, match="no CUDA device") as error:
        torch_device(Resources(device="cuda"))
    assert "cpu" in error.value.hint


def test_pictures_keep_their_pixels():
    pictures = np.random.default_rng(0).integers(0, 256, (2, 4, 6, 3), np.uint8)[:, :, ::-1]
    np.testing.assert_array_equal(upload(list(pictures), torch.device("cpu")), pictures.transpose(0, 3, 1, 2))


@pytest.mark.filterwarnings("ignore:CUDA is not available")
def test_only_a_gpu_has_half_precision():
    assert is_gpu(torch.device("cuda", 1))
    assert not is_gpu(torch.device("cpu"))
    with half_precision(torch.device("cpu")):
        assert not torch.is_autocast_enabled("cpu")
    assert half_precision(torch.device("cuda")).fast_dtype == torch.float16


class Head(torch.nn.Module):
    """A layer, the last layers of two levels as a list, and a part that takes a list of tensors."""

    class Pooler(torch.nn.Module):
        def forward(self, levels, boxes):
            assert {x.dtype for x in levels} == {torch.float32}
            assert boxes == [{"box": 1}], "everything else stays"
            return levels[0] + levels[1]

    def __init__(self) -> None:
        super().__init__()
        self.conv = torch.nn.Conv2d(3, 8, 3)
        self.last = torch.nn.ModuleList(torch.nn.Conv2d(8, 2, 1) for _ in range(2))
        self.other = torch.nn.ModuleList(torch.nn.Conv2d(8, 2, 1) for _ in range(2))
        self.pooler = self.Pooler()

    def forward(self, x):
        x = self.conv(x)
        kept = [last(x) for last in self.last]
        return x, kept, [other(x) for other in self.other], self.pooler(kept, [{"box": 1}])


@torch.no_grad()
def test_a_gpu_has_the_channels_last_and_its_last_layers_in_float32(as_on_a_gpu):
    torch.manual_seed(0)
    head, pictures, cpu = Head(), torch.rand(2, 3, 9, 9), torch.device("cpu")
    before = head(pictures)
    torch.testing.assert_close(placed(head, cpu, ["last", "pooler"])(pictures), before, rtol=0, atol=0)
    assert head.conv.weight.is_contiguous()
    assert not head.training
    as_on_a_gpu()
    assert placed(head, cpu).conv.weight.is_contiguous(memory_format=torch.channels_last)
    with half_precision(cpu):
        x, kept, others, pooled = head(pictures)
    assert {y.dtype for y in (x, *others)} == {torch.float16}
    assert {y.dtype for y in (*kept, pooled)} == {torch.float32}
    # Exact but for the input's own precision.
    exact = torch.nn.functional.conv2d(x.float(), head.last[0].weight, head.last[0].bias)
    np.testing.assert_allclose(kept[0], exact, atol=1e-6)


def test_a_gpu_takes_what_fits_into_half_of_its_free_memory(monkeypatch):
    assert at_once(torch.device("cpu"), 1) == 1
    monkeypatch.setattr(torch.cuda, "mem_get_info", lambda device: (700, 1000))
    monkeypatch.setattr(torch.cuda, "memory_reserved", lambda device: 200)
    monkeypatch.setattr(torch.cuda, "memory_allocated", lambda device: 100)
    assert at_once(torch.device("cuda"), 100) == 4
    assert at_once(torch.device("cuda"), 10_000) == 1


@pytest.mark.parametrize(
    ("missing", "message"),
    [("mmpose", "the package mmpose, which is not installed"), ("mmcv", "which needs the module mmcv")],
)
def test_the_missing_package_of_openmmlab_is_named(missing, message, forget, monkeypatch, tmp_path):
    (tmp_path / "mmpose.py").write_text("import mmcv")
    monkeypatch.syspath_prepend(tmp_path)
    forget("mmpose")
    forget(missing, missing=True)
    with pytest.raises(CoConError, match=f"the backend 'mmpose' needs .*{message}"):
        import_packages()


@pytest.mark.parametrize("network", [MaskRcnn, KeypointRcnn, None])
def test_missing_torchvision_is_named(network, forget):
    forget("torchvision", missing=True)
    start = partial(network, RcnnParameters()) if network else Raft(FlowExtraction(backend="raft")).prepare
    with pytest.raises(CoConError, match="needs the package torchvision") as error:
        start(Resources())
    assert "pip install" in error.value.hint


def test_a_package_is_imported_without_the_plots_of_a_notebook(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "draws_plots.py").write_text("import os\nBACKEND = os.environ.get('MPLBACKEND')")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("MPLBACKEND", "module://matplotlib_inline.backend_inline")
    assert import_for("mmpose", "draws_plots").BACKEND is None
    assert os.environ["MPLBACKEND"] == "module://matplotlib_inline.backend_inline"
