"""MobileNet with random weights, which stands in a cache where the pinned one would."""

from collections.abc import Iterator
from dataclasses import asdict, replace
from pathlib import Path

import pytest
import torch
from safetensors.torch import save_file

from cocon.files import hub, write_json
from cocon.registry.published_models import PINNED
from cocon.student.mobilenet import MobileNet


def put_mobilenet_into_cache(folder: Path) -> None:
    """Write random weights to a folder, and a record in ``COCON_CACHE`` that they are the pinned ones."""
    torch.manual_seed(0)
    network = MobileNet()
    for layer in network.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.momentum = 1.0
    with torch.no_grad():  # without statistics in its norms, the maps would vanish
        network(torch.nn.functional.interpolate(torch.randn(4, 3, 12, 12), 192, mode="bilinear"))
    folder.mkdir()
    save_file(network.state_dict(), folder / "model.safetensors")
    (folder / "config.json").write_text("{}")
    pinned = PINNED["mobilenet"]
    files = hub._hash_files("mobilenet", str(folder), pinned.licence, list(pinned.files))
    write_json(hub._record_path("mobilenet"), asdict(replace(files, files=dict(pinned.files))))


@pytest.fixture(scope="module")
def cached_mobilenet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Make a cache with the stand-in the current one."""
    cache = tmp_path_factory.mktemp("cache")
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setenv("COCON_CACHE", str(cache))
        put_mobilenet_into_cache(cache / "weights")
        yield cache
