"""Configurations that a test writes into its working folder."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.errors import ConfigError

#: what follows it is in line 9; indented, it belongs to the recipe
VALID = """\
datasets:
  demo:
    kind: demo
    recipe: my
    shards: 3
recipes:
  my:
    clip: {blocks: 4, predicted_blocks: 1}
"""


def write(name: str, text: str) -> Path:
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    return path


def load(*texts: str, overrides: dict[str, Any] | None = None) -> Config:
    """Of the files 0.yaml, 1.yaml, ... on top of each other."""
    return load_config(*(write(f"{n}.yaml", text) for n, text in enumerate(texts)), overrides=overrides)


def problem(*texts: str, overrides: dict[str, Any] | None = None) -> str:
    with pytest.raises(ConfigError) as error:
        load(*texts, overrides=overrides)
    return str(error.value)
