import hashlib
import shutil
import socket
import ssl
import subprocess
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import AssetError
from cocon.files.download import ATTEMPTS, OVERLAP, Offer, Pin, download, download_any
from tests.full_disk import files_up_to
from tests.http_server import FileServer, serving

CONTENT = np.random.default_rng(0).bytes(300_000)
PIN = Pin(len(CONTENT), hashlib.sha256(CONTENT).hexdigest())


@pytest.mark.parametrize("pin", [PIN, Pin()], ids=["pinned", "by the size of the answer"])
def test_an_unsteady_connection_brings_the_whole_file(server: FileServer, tmp_path: Path, pin: Pin) -> None:
    url = server.add("/a.rar", CONTENT)
    server.limit = 70_000 + OVERLAP
    assert download([url], tmp_path / "new" / "a.rar", pin) == url
    assert (tmp_path / "new" / "a.rar").read_bytes() == CONTENT
    assert [wanted for _, wanted in server.asked] == [
        None,
        *(f"bytes={start}-" for start in (70_000, 140_000, 210_000, 280_000)),
    ]
    assert [path.name for path in (tmp_path / "new").iterdir()] == ["a.rar"]


@pytest.mark.parametrize(("resumes", "part"), [(True, 1000), (True, len(CONTENT)), (False, 1000)])
def test_a_killed_download_goes_on(server: FileServer, tmp_path: Path, resumes: bool, part: int) -> None:
    url = server.add("/a.rar", CONTENT)
    server.ranges = resumes
    (tmp_path / "a.rar.part").write_bytes(CONTENT[:part])
    download([url], tmp_path / "a.rar", PIN)
    assert server.asked == [("/a.rar", f"bytes={part - OVERLAP}-")]
    assert (tmp_path / "a.rar").read_bytes() == CONTENT


def test_the_next_address_is_tried(server: FileServer, tmp_path: Path) -> None:
    """The first is gone, the second answers with its start page, the third has a changed file."""
    url = server.add("/good", CONTENT)
    urls = [
        url.replace("good", "gone"),
        server.add("/home", b"<html>We have moved</html>"),
        server.add("/changed", CONTENT[:-1] + b"?"),
        url,
    ]
    with pytest.raises(AssetError, match=r"no address has a\.rar") as error:
        download(urls[:3], tmp_path / "a.rar", PIN)
    for answer in (
        "gone: HTTP Error 404",
        "home sent a web page",
        "changed is not the pinned file",
    ):
        assert answer in error.value.message
    assert list(tmp_path.iterdir()) == []
    server.asked.clear()
    assert download(urls, tmp_path / "a.rar", PIN) == url
    assert (tmp_path / "a.rar").read_bytes() == CONTENT
    assert [path for path, _ in server.asked] == ["/gone", "/home", "/changed", "/good"]


def test_a_busy_server_is_asked_again_and_then_given_up(server: FileServer, tmp_path: Path) -> None:
    url = server.add("/a.rar", CONTENT)
    server.status = 503
    with pytest.raises(AssetError, match="503"):
        download([url], tmp_path / "a.rar", PIN)
    assert len(server.asked) == ATTEMPTS


def test_a_full_disk_is_not_the_fault_of_the_server(server: FileServer, tmp_path: Path) -> None:
    url = server.add("/a.rar", CONTENT)
    with files_up_to(100_000), pytest.raises(OSError, match="File too large") as error:
        download([url, url], tmp_path / "a.rar", PIN)
    assert error.value.filename == str(tmp_path / "a.rar.part")
    assert len(server.asked) == 1
    assert download([url], tmp_path / "a.rar", PIN) == url
    assert server.asked[-1] == ("/a.rar", f"bytes={100_000 - OVERLAP}-")


@pytest.mark.parametrize("resumes", [True, False])
@pytest.mark.parametrize(
    ("sent", "pin", "said"),
    [
        (b"\n<!DOCTYPE html>Our lab", Pin(0, PIN.sha256), "sent a (web page|different file)"),
        (CONTENT + b"more", PIN, "has 300,004 bytes, not 300,000"),
        (CONTENT[::-1], PIN, "sent a different file"),
        (CONTENT[::-1], Pin(), "sent a different file"),
        (b"quota exceeded", Pin(), "sent a different file"),
    ],
    ids=["page", "longer", "other", "other, no hash", "short, no hash"],
)
def test_a_reply_that_is_not_the_file_leaves_what_has_arrived(
    server: FileServer, tmp_path: Path, resumes: bool, sent: bytes, pin: Pin, said: str
) -> None:
    url = server.add("/a.rar", sent)
    server.ranges = resumes
    (tmp_path / "a.rar.part").write_bytes(CONTENT[:200_000])
    with pytest.raises(AssetError, match=f"{url} {said}"):
        download([url], tmp_path / "a.rar", pin)
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {"a.rar.part": CONTENT[:200_000]}


def test_so_does_a_server_that_starts_over_and_breaks_off(server: FileServer, tmp_path: Path) -> None:
    server.ranges, server.limit = False, 1000
    (tmp_path / "a.rar.part").write_bytes(CONTENT[:200_000])
    with pytest.raises(AssetError, match="the connection broke"):
        download([server.add("/a.rar", CONTENT)], tmp_path / "a.rar", PIN)
    assert (tmp_path / "a.rar.part").read_bytes() == CONTENT[:200_000]


@pytest.mark.parametrize("part", [b"<html>", CONTENT * 2], ids=len)
def test_the_beginning_of_another_file_is_named(server: FileServer, tmp_path: Path, part: bytes) -> None:
    url = server.add("/a.rar", CONTENT)
    (tmp_path / "a.rar.part").write_bytes(part)
    with pytest.raises(AssetError, match="sent a different file") as error:
        download([url], tmp_path / "a.rar", PIN)
    Path(error.value.hint.partition("delete ")[2]).unlink()
    download([url], tmp_path / "a.rar", PIN)
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {"a.rar": CONTENT}


def test_a_damaged_beginning_is_not_resumed_twice(server: FileServer, tmp_path: Path) -> None:
    url = server.add("/a.rar", CONTENT)
    (tmp_path / "a.rar.part").write_bytes(b"?" + CONTENT[1:9000])
    with pytest.raises(AssetError, match="is not the pinned file"):
        download([url], tmp_path / "a.rar", PIN)
    download([url], tmp_path / "a.rar", PIN)
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {"a.rar": CONTENT}


def test_a_silent_host_is_asked_once_before_the_next(
    server: FileServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("cocon.files.download.PATIENCE", 1)
    caplog.set_level("INFO", "cocon")
    good = Offer(server.add("/a.zip", CONTENT), tmp_path / "a.zip", PIN)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        host = f"http://127.0.0.1:{silent.getsockname()[1]}"
        assert download_any([Offer(f"{host}/1", tmp_path / "a.rar", PIN), good]) == good
    said = [line for line in caplog.messages if host in line]
    assert said == [f"getting {host}/1", f"cannot download {host}/1: no answer within 1 s"]


def test_busy_hosts_are_waited_for_after_all_were_asked(server: FileServer, tmp_path: Path) -> None:
    server.status = 503
    with pytest.raises(AssetError, match="503"):
        download([server.add("/a", CONTENT), server.add("/b", CONTENT)], tmp_path / "a.rar", PIN)
    assert "".join(path for path, _ in server.asked) == "/a/b" + "/a" * ATTEMPTS + "/b" * ATTEMPTS


@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl makes the certificate")
@pytest.mark.usefixtures("server")
def test_a_bad_certificate_is_final(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    make = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key -out certificate"
    subprocess.run(make.split(), cwd=tmp_path, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "certificate", tmp_path / "key")
    with serving(tls) as untrusted, pytest.raises(AssetError, match="certificate that is not trusted"):
        download([untrusted.add("/a.rar", CONTENT).replace("http", "https")], tmp_path / "a.rar", PIN)
    assert not untrusted.asked
    assert "trying again" not in caplog.text


@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl makes the certificate")
@pytest.mark.usefixtures("server")
def test_a_python_without_certificates_takes_certifis(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    make = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key -out certificate"
    make += " -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(make.split(), cwd=tmp_path, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "certificate", tmp_path / "key")
    monkeypatch.setattr("certifi.where", lambda: str(tmp_path / "certificate"))
    for variable in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.setenv(variable, str(tmp_path / "missing"))
    with serving(tls) as trusted:
        download([trusted.add("/a.rar", CONTENT).replace("http", "https")], tmp_path / "a.rar", PIN)
    assert (tmp_path / "a.rar").read_bytes() == CONTENT


def test_a_mirror_of_the_hub_is_asked_in_its_place(
    server: FileServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = server.add("/hub/datasets/a.rar", CONTENT)
    monkeypatch.setenv("https_proxy", server.add("", b""))  # whatever happens, no request leaves
    monkeypatch.setenv("HF_ENDPOINT", url.removesuffix("datasets/a.rar"))
    assert download(["https://huggingface.co/datasets/a.rar"], tmp_path / "a.rar", PIN) == url
    monkeypatch.setenv("HF_ENDPOINT", "127.0.0.1")
    with pytest.raises(AssetError, match="has to begin with https://"):
        download(["https://huggingface.co/datasets/a.rar"], tmp_path / "a.rar", PIN)


@pytest.mark.parametrize("pin", [PIN, Pin()], ids=["pinned", "unknown"])
@pytest.mark.parametrize(("tells_size", "shift"), [(True, 0), (False, 0), (True, -500)])
def test_a_range_may_come_in_parts(
    server: FileServer, tmp_path: Path, pin: Pin, tells_size: bool, shift: int
) -> None:
    server.part, server.tells_size, server.shift = 70_000, tells_size, shift
    (tmp_path / "a.rar.part").write_bytes(CONTENT[:1000])
    download([server.add("/a.rar", CONTENT)], tmp_path / "a.rar", pin)
    assert (tmp_path / "a.rar").read_bytes() == CONTENT


@pytest.mark.parametrize(("key", "sentence"), [("shift", "different file"), ("part", "after 1,000 bytes")])
def test_a_range_that_leaves_a_hole_or_brings_nothing_is_no_file(
    server: FileServer, tmp_path: Path, key: str, sentence: str
) -> None:
    setattr(server, key, OVERLAP)
    (tmp_path / "a.rar.part").write_bytes(bytes(1000))
    with pytest.raises(AssetError, match=sentence):
        download([server.add("/a.rar", bytes(5000))], tmp_path / "a.rar", Pin())


def test_the_bytes_before_a_stall_are_kept(
    server: FileServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.files.download.TIMEOUT", 0.5)
    server.limit, server.stalls = 200_000, True
    download([server.add("/a.rar", CONTENT)], tmp_path / "a.rar", PIN)
    assert server.asked[-1] == ("/a.rar", f"bytes={200_000 - OVERLAP}-")
