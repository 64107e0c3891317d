import hashlib
import json
import logging
import os
import re
import shutil
import threading
from collections.abc import Iterator
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import huggingface_hub
import pytest
from huggingface_hub import constants

from cocon.cli import main
from cocon.errors import AssetError
from cocon.files import hub_client
from cocon.files.hub import check_available, is_cached, model_files
from cocon.registry.published_models import PINNED, view_name
from tests.full_disk import files_up_to

FILES = {"config.json": b"{}", "model.safetensors": b"weights", "code.py": b"", "pytorch_model.bin": b""}
COMMIT = "c" * 40
Answer = tuple[int, dict[str, str]]


class Hub(HTTPServer):
    """A hub on loopback, for the real client: every name is one model.

    Attributes:
        refusals: the next answers, in place of the true ones, by the part of the path that they are for.
    """

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.main, self.fetched, self.requests = COMMIT, list[tuple[str, str]](), list[tuple[str, str]]()
        self.refusals: dict[str, list[Answer]] = {}


class Handler(BaseHTTPRequestHandler):
    server: Hub

    def do_GET(self) -> None:
        hub, path = self.server, self.path.partition("?")[0]
        hub.requests.append((path, self.headers["User-Agent"]))
        *_, revision, name = path.split("/")
        for part, answers in hub.refusals.items():
            if part in path and answers:
                return self.answer(*answers.pop(0))
        if path.startswith("/api/"):
            files = [{"rfilename": each, "size": 3_000_000} for each in FILES]
            info = {"id": "owner/name", "siblings": files, "cardData": {"license": "mit"}}
            return self.answer(
                200, {}, json.dumps(info | {"sha": hub.main if name == "main" else name}).encode()
            )
        if self.command == "GET":
            hub.fetched.append((name, revision))
        commit, tag = hub.main if revision == "main" else revision, hashlib.sha256(FILES[name]).hexdigest()
        return self.answer(200, {"X-Repo-Commit": commit, "ETag": tag}, FILES[name])

    def do_HEAD(self) -> None:
        self.do_GET()

    def answer(self, status: int, headers: dict[str, str], body: bytes = b"") -> None:
        self.send_response(status)
        for name, value in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body if self.command == "GET" else b"")

    def log_message(self, *_: Any) -> None:
        pass


@pytest.fixture
def hub(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Hub]:
    with Hub() as server:
        address = f"http://127.0.0.1:{server.server_port}"
        for name, value in {
            "COCON_CACHE": tmp_path / "cache",
            "HF_ENDPOINT": address,
            "no_proxy": "*",
        }.items():
            monkeypatch.setenv(name, str(value))
        template = address + "/{repo_id}/resolve/{revision}/{filename}"
        monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", template)
        monkeypatch.setattr(constants, "ENDPOINT", address)
        monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path / "hub"))
        monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
        monkeypatch.setattr(hub_client, "_PAUSE_SECONDS", 0)
        huggingface_hub.close_session()
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()
        huggingface_hub.close_session()


def go_offline() -> None:
    constants.HF_HUB_OFFLINE = True  # the fixture restores it


def test_a_model_is_announced_fetched_once_and_then_needs_no_network(
    hub: Hub, caplog: pytest.LogCaptureFixture
) -> None:
    check_available(["owner/name"])
    assert hub.fetched == [("config.json", COMMIT)]
    assert not is_cached("owner/name")
    with caplog.at_level(logging.INFO, "cocon"):
        files = model_files("owner/name")
    assert "downloading owner/name, 6 MB, licence: mit" in caplog.text
    assert hub.fetched == [("config.json", COMMIT), ("model.safetensors", COMMIT)]
    assert not any("agent" in path or "torch" in agent for path, agent in hub.requests), "no telemetry"
    go_offline()
    check_available(["owner/name"])
    assert is_cached("owner/name")
    assert model_files("owner/name") == model_files(f"owner/name@{COMMIT}") == files


def test_without_a_network_the_hint_names_the_way_without(
    hub: Hub, capsys: pytest.CaptureFixture[str]
) -> None:
    go_offline()
    assert main(["download", "xclip"]) == 2
    message = capsys.readouterr().err
    assert "cannot be reached: the offline mode is on" in message
    assert "--published-models none" in message


@pytest.mark.parametrize("source", ["dinov2", f"owner/name@{COMMIT}"])
@pytest.mark.parametrize("is_down", [True, False], ids=["down", "busy"])
def test_files_that_are_put_where_the_hint_says_are_used(
    hub: Hub, monkeypatch: pytest.MonkeyPatch, source: str, is_down: bool
) -> None:
    pins = {name: hashlib.sha256(FILES[name]).hexdigest() for name in ("config.json", "model.safetensors")}
    monkeypatch.setitem(PINNED, "dinov2", replace(PINNED["dinov2"], files=pins))
    hub.refusals["/api/"] = [(503, {})] * 9
    if is_down:
        hub.shutdown()
        hub.server_close()
    with pytest.raises(AssetError, match="refuses the connection" if is_down else "Unavailable") as error:
        model_files(source)
    assert "model.safetensors" in error.value.hint
    folder = Path(re.search(r"put them into (.*?);", error.value.hint)[1])
    folder.mkdir(parents=True)
    for name in pins:
        (folder / name).write_bytes(FILES[name])
    check_available([source])
    assert model_files(source).files == pins


def test_a_full_disk_names_the_variable_of_the_cache(hub: Hub, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(FILES, "model.safetensors", bytes(200_000))
    monkeypatch.delenv("HF_HUB_CACHE", raising=False)
    with files_up_to(100_000), pytest.raises(AssetError, match="hub: File too large") as error:
        model_files("owner/name")
    assert error.value.hint.startswith("set HF_HOME")


def test_a_pinned_model_is_verified(hub: Hub, monkeypatch: pytest.MonkeyPatch) -> None:
    pins = {name: hashlib.sha256(FILES[name]).hexdigest() for name in ("config.json", "model.safetensors")}
    monkeypatch.setitem(PINNED, "dinov2", replace(PINNED["dinov2"], files=pins))
    files = model_files("facebook/dinov2-small")
    assert files.source == "dinov2"
    assert {revision for _, revision in hub.fetched} == {PINNED["dinov2"].revision}
    Path(files.folder, "model.safetensors").write_bytes(b"changed")
    with pytest.raises(AssetError, match="is not the pinned file") as error:
        model_files("dinov2")
    Path(error.value.hint.removeprefix("delete ").removesuffix(" and run again")).unlink()
    assert Path(model_files("dinov2").folder, "model.safetensors").read_bytes() == b"weights"


def test_a_folder_needs_safetensors_and_is_hashed_again_when_it_changes(hub: Hub, tmp_path: Path) -> None:
    (tmp_path / "config.json").write_text(json.dumps({"_attn_implementation_autoset": True}))
    with pytest.raises(AssetError, match="pickled weights are not read"):
        check_available([str(tmp_path)])
    checksums = set()
    for content in (b"one", b"other"):
        (tmp_path / "model.safetensors").write_bytes(content)
        checksums.add(model_files(str(tmp_path)).checksum)
    assert len(checksums) == 2
    with pytest.raises(AssetError, match="neither a folder nor the name"):
        model_files(str(tmp_path / "gone"))


@pytest.mark.parametrize("source", ["owner/name", f"owner/name@{COMMIT}"])
def test_a_model_that_the_client_has_cached_needs_no_network(hub: Hub, source: str) -> None:
    huggingface_hub.hf_hub_download("owner/name", "config.json")
    go_offline()
    with pytest.raises(AssetError, match="cannot be reached"):
        check_available([source])
    constants.HF_HUB_OFFLINE = False
    huggingface_hub.hf_hub_download("owner/name", "model.safetensors")
    go_offline()
    check_available([source])
    assert model_files(source).source == f"owner/name@{COMMIT}"


def test_a_model_stays_at_its_commit_when_its_files_are_copied_or_lost(hub: Hub, tmp_path: Path) -> None:
    first = model_files("owner/name")
    hub.main, hub.requests = "d" * 40, []
    os.utime(Path(first.folder, "model.safetensors"), (1, 1))
    assert replace(model_files("owner/name"), states=first.states) == first
    assert not hub.requests
    shutil.rmtree(tmp_path / "hub")
    assert replace(model_files("owner/name"), states=first.states) == first


def test_a_busy_hub_is_asked_again(hub: Hub) -> None:
    hub.refusals["/api/"] = [(429, {}), (503, {})]
    check_available(["owner/name"])
    assert hub.fetched == [("config.json", COMMIT)]


@pytest.mark.parametrize(
    ("part", "status", "headers", "words"),
    [
        ("/api/", 429, {}, "Too Many Requests (429) try again later"),
        ("/resolve/", 403, {"X-Error-Code": "GatedRepo"}, "accept its terms"),
        ("/resolve/", 403, {}, "refuses it: Forbidden (403)"),
        ("/api/", 401, {"X-Error-Message": "Token is expired"}, "refuses it: Token is expired (401)"),
        ("/api/", 401, {"X-Error-Code": "RepoNotFound"}, "a private model needs a valid HF_TOKEN"),
        ("/api/", 404, {"X-Error-Code": "RevisionNotFound"}, "no such revision"),
        ("/api/", 404, {}, "Not Found (404) check the name, HF_ENDPOINT"),
    ],
)
def test_a_refusal_is_explained(hub: Hub, part: str, status: int, headers: dict, words: str) -> None:
    hub.refusals[part] = [(status, headers)] * 3
    with pytest.raises(AssetError) as refusal:
        check_available(["owner/name"])
    assert words in f"{refusal.value.message} {refusal.value.hint}"


@pytest.mark.parametrize(
    ("config", "words"),
    [
        ({"attn_implementation": "someone/kernel"}, "fetch code"),
        ({"attn_implementation": {"vision_config": "flash_attention_2"}}, "fetch code"),
        ({"vision_config": {"_attn_implementation_internal": "someone/kernel"}}, "fetch code"),
        ({"quantization_config": {"quant_method": "mxfp4"}}, "fetch code"),
        ({"configuration_files": ["config.4.0.0.json"]}, "read other files"),
        ({"model_type": "video_swin", "num_frames": 16}, "a kind of video model that is not supported"),
        ({"model_type": "qwen2_vl", "vision_config": {}, "video_token_id": 9}, "a kind of video model"),
        ({"model_type": "VideoMAEv2_Base", "auto_map": {"AutoModel": "own.Model"}}, "running its code"),
        ({"model_type": "bert", "vocab_size": 100}, "neither images nor videos"),
        ({"model_type": "siglip2", "vision_config": {}}, "NaFlex"),
        ({"architecture": "resnet18"}, "timm"),
    ],
)
def test_a_model_is_refused_by_its_configuration_before_its_weights_are_fetched(
    hub: Hub, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, config: dict, words: str
) -> None:
    monkeypatch.setitem(FILES, "config.json", json.dumps(config).encode())
    for name, content in FILES.items():
        (tmp_path / name).write_bytes(content)
    for source in ("owner/name", str(tmp_path)):
        with pytest.raises(AssetError, match=words):
            model_files(source)
    assert hub.fetched == [("config.json", COMMIT)]


def test_only_a_pinned_model_gets_a_reserved_name() -> None:
    sources = [
        "microsoft/xclip-base-patch32",
        "./xclip/",
        "me/rgb",
        "google/ViT-base@refs/pr/1",
        "~/my model",
    ]
    assert list(map(view_name, sources)) == ["xclip", "model_xclip", "model_rgb", "vit_base", "my_model"]
