"""The settings with which new videos are extracted for an exported encoder."""

import json

import pytest

from cocon.errors import CheckpointError
from cocon.export.parameters import settings_of

POSE = {"backend": "torchvision", "short_side": 60}


def test_an_encoder_of_a_corrected_backend_embeds_with_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    assert json.loads(settings_of("pose", POSE))["short_side"] == 60
    assert "trained on pose of version 1 of torchvision" in caplog.text
    caplog.clear()
    settings_of("pose", {**POSE, "version": 2})
    assert not caplog.records


def test_a_backend_of_a_later_release_is_refused() -> None:
    with pytest.raises(CheckpointError, match="version 9 of torchvision, this is version 2"):
        settings_of("pose", {**POSE, "version": 9})
