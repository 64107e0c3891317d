"""Each of the three clients meets each obstacle, on the loopback address, and names it."""

import contextlib
import os
import shutil
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import huggingface_hub
import pytest
from huggingface_hub import constants

from cocon.errors import AssetError
from cocon.files.assets import Wheel, pip_download
from cocon.files.download import Pin, download
from cocon.files.download_causes import cause_of
from cocon.files.hub import check_available
from tests.http_server import serving

Client = Callable[[str], AssetError]


@pytest.fixture(params=["urllib", "hub", "pip"])
def fails(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Client]:
    """Returns the error of a client that is sent to a host."""
    for name in os.environ:
        if name.lower().endswith("_proxy") or name.startswith("PIP_"):
            monkeypatch.delenv(name)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path))
    monkeypatch.setattr("cocon.files.download.PAUSE", 0.001)

    def ask(host: str) -> None:
        if request.param == "urllib":
            download([f"{host}/a.rar"], tmp_path / "a.rar", Pin())
        elif request.param == "hub":
            monkeypatch.setattr(constants, "ENDPOINT", host)
            monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
            huggingface_hub.close_session()
            check_available(["owner/name"])
        else:
            for name, value in {"INDEX_URL": host, "CONFIG_FILE": os.devnull, "RETRIES": "1"}.items():
                monkeypatch.setenv(f"PIP_{name}", value)
            pip_download(Wheel("toy-1-py3-none-any.whl", ""), tmp_path)

    def error_of(host: str) -> AssetError:
        with pytest.raises(AssetError) as error:
            ask(host)
        return error.value

    yield error_of
    huggingface_hub.close_session()


@pytest.fixture
def closed() -> Iterator[str]:
    """An address at which nothing listens."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{unused.getsockname()[1]}"


@contextlib.contextmanager
def answering(status: int) -> Iterator[str]:
    """A proxy that gives one answer to everything."""

    class Handler(BaseHTTPRequestHandler):
        def do_CONNECT(self) -> None:
            self.send_error(status)

        def log_message(self, *_: object) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{proxy.server_port}"
        finally:
            proxy.shutdown()


@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl makes the certificate")
def test_the_certificate_of_a_company(fails: Client, tmp_path: Path) -> None:
    make = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key -out certificate"
    subprocess.run(make.split(), cwd=tmp_path, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "certificate", tmp_path / "key")
    with serving(tls) as untrusted:
        error = fails(f"https://127.0.0.1:{untrusted.server_port}")
    assert "a certificate that is not trusted" in error.message
    assert "SSL_CERT_FILE and PIP_CERT" in error.hint


def test_a_proxy_that_is_down_is_blamed_without_its_password(
    fails: Client, closed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("https_proxy", f"http://me:secret@{closed}")
    error = fails(f"https://{closed}")
    assert "the proxy refuses the connection" in error.message
    assert "unset https_proxy" in error.hint
    assert "secret" not in str(error)


@pytest.mark.parametrize(("status", "words"), [(407, "asks for a login"), (403, "does not connect to it")])
def test_a_proxy_that_refuses(
    fails: Client, closed: str, monkeypatch: pytest.MonkeyPatch, status: int, words: str
) -> None:
    with answering(status) as proxy:
        monkeypatch.setenv("https_proxy", f"http://{proxy}")
        assert f"the proxy {words}" in fails(f"https://{closed}").message


@pytest.mark.parametrize("fails", ["hub"], indirect=True)
def test_a_proxy_of_another_kind(fails: Client, closed: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("https_proxy", f"http://{closed}")
    monkeypatch.setenv("ALL_PROXY", f"socks://me:secret@{closed}")
    assert "a proxy is not an HTTP proxy" in fails(f"https://{closed}").message


def test_a_host_that_is_down_is_not_blamed_on_a_proxy_that_is_passed_by(
    fails: Client, closed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("https_proxy", f"http://{closed}")
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    assert ": the host refuses the connection" in fails(f"https://{closed}").message


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (
            socket.gaierror(-3, "Temporary failure in name resolution"),
            "the host cannot be found by its name",
        ),
        (TimeoutError("timed out"), "the host does not answer"),
        (OSError(101, "Network is unreachable"), "cannot be reached from this network"),
        (ssl.SSLError("certificate verify failed: certificate has expired (_ssl.c:1)"), "computer's date"),
    ],
)
def test_other_causes(monkeypatch: pytest.MonkeyPatch, error: Exception, words: str) -> None:
    monkeypatch.setenv("no_proxy", "*")
    assert words in " ".join(cause_of(error, "https://a.example/file"))


def test_an_unknown_cause_is_not_guessed() -> None:
    assert cause_of(ValueError("something else"), "https://a.example/file") is None
