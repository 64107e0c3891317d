"""MobileNetV3 against the implementation that its weights come from."""

from pathlib import Path

import pytest
import torch

from cocon.files.hub import model_files
from cocon.student.mobilenet import load_mobilenet


@pytest.mark.hub
def test_the_pinned_network_computes_what_timm_does() -> None:
    """The values are of ``forward_features`` in timm, for the same picture."""
    network = load_mobilenet(Path(model_files("mobilenet").folder, "model.safetensors"))
    x_NCHW = torch.sin(torch.arange(3 * 192 * 192.0) / 50).view(1, 3, 192, 192)
    _, last_NCHW = network(x_NCHW)
    assert last_NCHW.mean((0, 2, 3))[:4].tolist() == pytest.approx([-0.1415, -0.1067, 1.3688, 0.0], abs=1e-3)
