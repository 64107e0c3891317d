"""Copies between host and GPU, with and without pinned memory."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import torch

from cocon.data.loader import Loader
from cocon.machine.host_to_device import PendingCopy, Pinning, empty_on_host, sent
from cocon.training.devices import World
from cocon.training.state import RunState
from tests.data.test_transfer import Cutouts
from tests.training.small import silent_context
from tests.training.test_host_waits import finetuning, losses

pytestmark = [pytest.mark.gpu, pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU")]
GPU = torch.device("cuda", 0)


@pytest.fixture(autouse=True)
def as_in_a_new_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Pinning, "is_on", True)


@pytest.fixture
def refuse(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Refuses every request for pinned memory."""
    refusal = Mock(side_effect=RuntimeError("CUDA error: out of memory\nFor debugging consider ..."))
    empty = torch.empty

    def empty_or_refused(*size: Any, pin_memory: bool = False, **options: Any) -> torch.Tensor:
        return refusal() if pin_memory else empty(*size, **options)

    monkeypatch.setattr(torch.Tensor, "pin_memory", refusal)
    monkeypatch.setattr(torch, "empty", empty_or_refused)
    return refusal


def test_memory_is_pinned_for_a_gpu_only() -> None:
    assert empty_on_host((2,), torch.uint8, GPU).is_pinned()
    assert not empty_on_host((2,), torch.uint8, torch.device("cpu")).is_pinned()


@pytest.mark.parametrize("first_request", ["upload", "download"])
def test_a_refusal_is_said_once_and_the_copies_go_on(
    refuse: Mock, caplog: pytest.LogCaptureFixture, first_request: str
) -> None:
    numbers = torch.tensor([1.0, 2.0])
    on_gpu = sent(numbers, GPU) if first_request == "upload" else numbers.to(GPU)
    assert PendingCopy(on_gpu + 1).read() == [2, 3]
    assert refuse.call_count == 1
    assert caplog.messages == [
        "pinned memory was refused (CUDA error: out of memory); copies are slower without it"
    ]


def test_without_pin_memory_no_later_loader_asks_for_it(
    refuse: Mock, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(torch.cuda, "cudart", refuse)
    losses(finetuning(silent_context(RunState(tmp_path, {}), World(GPU)), 4, pin_memory=False))
    clips = Cutouts()
    assert len(list(Loader(clips, [[(0, 1)]], clips.item_bytes, GPU))) == 1
    refuse.assert_not_called()
