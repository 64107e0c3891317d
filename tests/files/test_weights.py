"""Published weights: hash, resuming, concurrency, and what a user without a network is told."""

import hashlib
import os
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch

from cocon.errors import AssetError
from cocon.files.download import OVERLAP
from cocon.files.weights import WEIGHTS, Weights, check_finite, load_weights, resolve
from tests.full_disk import files_up_to

PATH = "/models/toy.pth"
CONTENT = np.random.default_rng(0).bytes(300_000)


@pytest.fixture
def toy(server, monkeypatch) -> Weights:
    entry = Weights(server.add(PATH, CONTENT), hashlib.sha256(CONTENT).hexdigest()[:8])
    monkeypatch.setitem(WEIGHTS, "toy", entry)
    return entry


def test_pinned_digits_are_those_in_the_name():
    """Detectron2 numbers its files in another way, and MMPose has replaced one under its former name."""
    for entry in WEIGHTS.values():
        assert len(entry.sha256) == 64 or entry.sha256 in entry.filename
        if entry.filename.endswith(".pth") and entry != WEIGHTS["rtmpose-m-aic-coco"]:
            assert f"-{entry.sha256[:8]}" in entry.filename


def test_openmmlab_has_other_addresses_for_files_with_a_whole_hash(server, monkeypatch):
    host = server.add("/other" + PATH, CONTENT).removesuffix("/other" + PATH)
    monkeypatch.setattr("cocon.files.weights._OPENMMLAB", f"{host}/gone")
    monkeypatch.setattr("cocon.files.weights._OPENMMLAB_MIRRORS", (f"{host}/other",))
    digits = hashlib.sha256(CONTENT).hexdigest()
    monkeypatch.setitem(WEIGHTS, "toy", Weights(f"{host}/gone{PATH}", digits[:8]))
    with pytest.raises(AssetError, match="no address has"):
        resolve("toy")
    monkeypatch.setitem(WEIGHTS, "toy", Weights(f"{host}/gone{PATH}", digits))
    assert resolve("toy").read_bytes() == CONTENT


def test_concurrent_users_download_once(server, toy):
    with ThreadPoolExecutor(4) as pool:
        (path,) = set(pool.map(resolve, ["toy"] * 4))
    assert (path.read_bytes(), list(path.parent.iterdir()), server.asked) == (CONTENT, [path], [(PATH, None)])


def test_broken_download_goes_on_where_it_stopped(server, toy):
    server.limit = 200_000
    assert resolve("toy").read_bytes() == CONTENT
    assert server.asked == [(PATH, None), (PATH, f"bytes={200_000 - OVERLAP}-")]


def test_a_changed_file_is_refused_on_the_server_and_in_the_cache(server, toy):
    server.files[PATH] = b"half"
    with pytest.raises(AssetError, match=f"not the pinned file: .*{hashlib.sha256(b'half').hexdigest()}"):
        resolve("toy")
    server.files[PATH] = CONTENT
    cached = resolve("toy")
    cached.write_bytes(b"half")
    with pytest.raises(AssetError, match=r"(?s)not the pinned file.*remove it"):
        resolve("toy")
    cached.unlink()
    assert resolve("toy").read_bytes() == CONTENT


def test_without_a_network_the_error_names_file_source_place_and_hash(server, toy, tmp_path):
    server.shutdown()
    server.server_close()
    with pytest.raises(AssetError, match="cannot download") as error:
        resolve("toy")
    for needed in (toy.filename, toy.url, str(tmp_path / "weights"), toy.sha256):
        assert needed in error.value.hint
    (tmp_path / "weights" / toy.filename).write_bytes(CONTENT)
    assert resolve("toy").read_bytes() == CONTENT


def test_a_full_disk_names_the_variable_of_the_cache(toy, tmp_path):
    with files_up_to(100_000), pytest.raises(AssetError, match=f"in {tmp_path}: File too large") as error:
        resolve("toy")
    assert "set COCON_CACHE" in error.value.hint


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
