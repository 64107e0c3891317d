"""Published weights: hash, resuming, concurrency, and what a user without a network is told."""

import hashlib
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch

from cocon.errors import AssetError
from cocon.files import weights
from cocon.files.weights import WEIGHTS, Weights, check_finite, load_weights, resolve, weights_folder
from tests.http_server import FileServer, serving

PATH = "/models/toy.pth"
CONTENT = np.random.default_rng(0).bytes(300_000)


@pytest.fixture
def server(tmp_path, monkeypatch) -> Iterator[FileServer]:
    """A server on this machine, and the only weights registered: ``toy``."""
    monkeypatch.setenv("COCON_CACHE", str(tmp_path))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with serving() as running:
        toy = Weights(running.add(PATH, CONTENT), hashlib.sha256(CONTENT).hexdigest()[:8])
        monkeypatch.setattr(weights, "WEIGHTS", {"toy": toy})
        yield running


def test_pinned_digits_are_those_in_the_name():
    """Detectron2 numbers its files in another way."""
    for entry in WEIGHTS.values():
        assert len(entry.sha256) == 64 or entry.sha256 in entry.filename
        if entry.filename.endswith(".pth"):
            assert f"-{entry.sha256[:8]}" in entry.filename


def test_downloaded_once(server):
    path = resolve("toy")
    assert path.read_bytes() == CONTENT
    assert resolve("toy") == path
    assert server.asked == [(PATH, None)]
    assert [file.name for file in weights_folder().iterdir()] == [path.name]


@pytest.mark.parametrize("ranges", [True, False])
def test_broken_download_goes_on_where_it_stopped(server, ranges):
    server.ranges = ranges
    server.limit = 100_000
    with pytest.raises(AssetError, match="broke after 100000 of 300000 bytes"):
        resolve("toy")
    server.limit = 10**9
    assert resolve("toy").read_bytes() == CONTENT
    assert server.asked == [(PATH, None), (PATH, "bytes=100000-")]


def test_complete_download_without_its_name_is_taken(server):
    weights_folder().mkdir()
    (weights_folder() / "toy.pth.part").write_bytes(CONTENT)
    assert resolve("toy").read_bytes() == CONTENT


def test_changed_file_is_refused_and_forgotten(server):
    server.files[PATH] = CONTENT[:-1] + b"?"
    with pytest.raises(AssetError, match="not the pinned file") as error:
        resolve("toy")
    assert hashlib.sha256(server.files[PATH]).hexdigest() in error.value.message
    assert list(weights_folder().iterdir()) == []
    server.files[PATH] = CONTENT
    assert resolve("toy").read_bytes() == CONTENT


def test_damaged_cache_is_noticed(server):
    resolve("toy").write_bytes(b"half")
    with pytest.raises(AssetError, match="not the pinned file") as error:
        resolve("toy")
    assert "remove it" in error.value.hint


def test_without_a_network_the_error_names_file_source_place_and_hash(server):
    server.shutdown()
    server.server_close()
    with pytest.raises(AssetError, match="cannot download") as error:
        resolve("toy")
    entry = weights.WEIGHTS["toy"]
    for needed in (entry.filename, entry.url, str(weights_folder()), entry.sha256):
        assert needed in error.value.hint
    weights_folder().mkdir(exist_ok=True)
    (weights_folder() / entry.filename).write_bytes(CONTENT)
    assert resolve("toy").read_bytes() == CONTENT


def test_missing_page_is_an_error(server):
    server.status = 404
    with pytest.raises(AssetError, match="404"):
        resolve("toy")
    assert list(weights_folder().iterdir()) == []


def test_concurrent_users_download_once(server):
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(resolve, ["toy"] * 4))
    assert server.asked == [(PATH, None)]


def test_loads_tensors_and_executes_nothing(tmp_path, monkeypatch):
    class Trap:
        def __reduce__(self) -> tuple:
            return os.mkdir, (str(tmp_path / "ran"),)

    saved = torch.nn.Linear(3, 2)
    torch.save(saved.state_dict(), tmp_path / "good.pth")
    torch.save({"weight": Trap()}, tmp_path / "bad.pth")
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    for file in tmp_path.glob("*.pth"):
        monkeypatch.setitem(
            WEIGHTS, file.stem, Weights(file.as_uri(), hashlib.sha256(file.read_bytes()).hexdigest())
        )
    network = torch.nn.Linear(3, 2)
    load_weights(network, "good")
    torch.testing.assert_close(network.weight, saved.weight)
    with pytest.raises(AssetError, match=r"bad\.pth is not a file of weights for this network") as error:
        load_weights(network, "bad")
    assert "delete it" in error.value.hint
    assert not (tmp_path / "ran").exists()
    with pytest.raises(AssetError, match="size mismatch"):
        load_weights(torch.nn.Linear(4, 2), "good")


def test_weights_that_are_not_finite_are_refused(tmp_path):
    with pytest.raises(AssetError, match=r"a\.pth has weights that are not finite numbers: bias"):
        check_finite(tmp_path / "a.pth", {"weight": torch.ones(2), "bias": torch.tensor([1, torch.inf])})
