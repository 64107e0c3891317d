from pathlib import Path

import pytest

from cocon.errors import CheckpointError
from cocon.export.config import read_config


def test_a_huge_description_is_refused_by_its_size(tmp_path: Path) -> None:
    with (tmp_path / "config.json").open("wb") as file:
        file.truncate(300_000_000)
    with pytest.raises(CheckpointError, match=r"has 0\.3 GB, which is too large for an exported encoder"):
        read_config(tmp_path)
