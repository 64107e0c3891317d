import hashlib
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import AssetError
from cocon.files.download import ATTEMPTS, Pin, download
from tests.full_disk import files_up_to
from tests.http_server import FileServer

CONTENT = np.random.default_rng(0).bytes(300_000)
PIN = Pin(len(CONTENT), hashlib.sha256(CONTENT).hexdigest())


@pytest.mark.parametrize("pin", [PIN, Pin()], ids=["pinned", "by the size of the answer"])
def test_an_unsteady_connection_brings_the_whole_file(server: FileServer, tmp_path: Path, pin: Pin) -> None:
    url = server.add("/a.rar", CONTENT)
    server.limit = 70_000
    assert download([url], tmp_path / "new" / "a.rar", pin) == url
    assert (tmp_path / "new" / "a.rar").read_bytes() == CONTENT
    assert [wanted for _, wanted in server.asked] == [
        None,
        *(f"bytes={start}-" for start in (70_000, 140_000, 210_000, 280_000)),
    ]
    assert [path.name for path in (tmp_path / "new").iterdir()] == ["a.rar"]


@pytest.mark.parametrize(("resumes", "part"), [(True, 100), (True, len(CONTENT)), (False, 100)])
def test_a_killed_download_goes_on(server: FileServer, tmp_path: Path, resumes: bool, part: int) -> None:
    url = server.add("/a.rar", CONTENT)
    server.ranges = resumes
    (tmp_path / "a.rar.part").write_bytes(CONTENT[:part] if resumes else b"x" * part)
    download([url], tmp_path / "a.rar", PIN)
    assert server.asked == [("/a.rar", f"bytes={part}-")]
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
        "home has 26 bytes, not 300,000",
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
    assert server.asked[-1] == ("/a.rar", "bytes=100000-")
