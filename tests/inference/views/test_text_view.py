"""The choice of the pretrained model that reads a text."""

from pathlib import Path

import pytest

from cocon.errors import ConfigError
from cocon.inference.views.published import text_view


@pytest.mark.parametrize("model", ["mobilenet", "dinov2", "vjepa2"])
def test_a_model_without_a_text_encoder_is_not_asked_for(
    model: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    for name in ("HF_HOME", "COCON_CACHE"):
        monkeypatch.setenv(name, str(tmp_path))
    with pytest.raises(ConfigError, match="a text encoder, and this project has none"):
        text_view({model: model}, "this project", "add xclip")
