"""The open file of a shard."""

import os
import sys
from pathlib import Path

import pytest

from cocon.shards.format import ShardFile


def test_it_closes_without_any_python_that_ctrl_c_could_interrupt(tmp_path: Path) -> None:
    path = tmp_path / "a.h5"
    path.write_bytes(b"shard")
    file = ShardFile(path)
    assert file.read(3, 2) == b"ard"
    descriptor = file._file.fileno()
    events = []
    sys.setprofile(lambda frame, event, argument: events.append(event))
    del file
    sys.setprofile(None)
    assert "call" not in events
    with pytest.raises(OSError, match="Bad file descriptor"):
        os.fstat(descriptor)
