import hashlib
import json
import logging
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import huggingface_hub
import pytest

from cocon.cli import main
from cocon.errors import AssetError
from cocon.files.hub import check_available, is_cached, model_files
from cocon.registry.published_models import PINNED, view_name

FILES = {"config.json": b"{}", "model.safetensors": b"weights", "code.py": b"", "pytorch_model.bin": b""}
COMMIT = "c" * 40


class Hub:
    """Stands in for the hub's client: one model, in a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.online, self.fetched = folder, True, list[tuple[str, str]]()

    def model_info(self, repository: str, **options: Any) -> Any:
        if not self.online:
            raise ConnectionError
        files = [SimpleNamespace(rfilename=name, size=3_000_000) for name in FILES]
        return SimpleNamespace(sha=COMMIT, siblings=files, card_data=SimpleNamespace(license="mit"))

    def download(self, repository: str, name: str, revision: str) -> str:
        self.fetched.append((name, revision))
        (self.folder / name).write_bytes(FILES[name])
        return str(self.folder / name)


@pytest.fixture
def hub(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Hub:
    (tmp_path / "hub").mkdir()
    made = Hub(tmp_path / "hub")
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(huggingface_hub, "HfApi", lambda: made)
    monkeypatch.setattr(huggingface_hub, "hf_hub_download", made.download)
    monkeypatch.setattr(huggingface_hub, "try_to_load_from_cache", lambda *_, **__: None)
    return made


def test_a_model_is_announced_fetched_once_and_then_needs_no_network(
    hub: Hub, caplog: pytest.LogCaptureFixture
) -> None:
    check_available(["owner/name"])
    assert not hub.fetched
    assert not is_cached("owner/name")
    with caplog.at_level(logging.INFO, "cocon"):
        files = model_files("owner/name")
    assert "downloading owner/name, 6 MB, licence: mit" in caplog.text
    assert hub.fetched == [("config.json", COMMIT), ("model.safetensors", COMMIT)]
    hub.online = False
    check_available(["owner/name"])
    assert is_cached("owner/name")
    assert model_files("owner/name") == model_files(f"owner/name@{COMMIT}") == files


def test_without_a_network_the_hint_names_the_way_without(
    hub: Hub, capsys: pytest.CaptureFixture[str]
) -> None:
    hub.online = False
    assert main(["download", "xclip"]) == 2
    message = capsys.readouterr().err
    assert "cannot be reached" in message
    assert "--published-models none" in message


def test_a_pinned_model_is_verified(hub: Hub, monkeypatch: pytest.MonkeyPatch) -> None:
    pins = {name: hashlib.sha256(FILES[name]).hexdigest() for name in ("config.json", "model.safetensors")}
    monkeypatch.setitem(PINNED, "dinov2", replace(PINNED["dinov2"], files=pins))
    assert model_files("facebook/dinov2-small").source == "dinov2"
    assert {revision for _, revision in hub.fetched} == {PINNED["dinov2"].revision}
    monkeypatch.setitem(FILES, "model.safetensors", b"other weights")
    (hub.folder / "model.safetensors").write_bytes(b"changed")
    with pytest.raises(AssetError, match="is not the pinned file"):
        model_files("dinov2")


def test_a_folder_needs_safetensors_and_is_hashed_again_when_it_changes(hub: Hub) -> None:
    (hub.folder / "config.json").write_text(json.dumps({}))
    with pytest.raises(AssetError, match="pickled weights are not read"):
        check_available([str(hub.folder)])
    checksums = set()
    for content in (b"one", b"other"):
        (hub.folder / "model.safetensors").write_bytes(content)
        checksums.add(model_files(str(hub.folder)).checksum)
    assert len(checksums) == 2
    with pytest.raises(AssetError, match="neither a folder nor the name"):
        model_files(str(hub.folder / "gone"))


def test_only_a_pinned_model_gets_a_reserved_name() -> None:
    sources = [
        "microsoft/xclip-base-patch32",
        "./xclip/",
        "me/rgb",
        "google/ViT-base@refs/pr/1",
        "~/my model",
    ]
    assert list(map(view_name, sources)) == ["xclip", "model_xclip", "model_rgb", "vit_base", "my_model"]
