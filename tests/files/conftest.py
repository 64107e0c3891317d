from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.http_server import FileServer, serving


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FileServer]:
    """A server on this machine, and an empty cache."""
    monkeypatch.setenv("COCON_CACHE", str(tmp_path))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setattr("cocon.files.download.PAUSE", 0.001)
    with serving() as running:
        yield running
