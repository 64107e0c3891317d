"""The settings with which new videos are extracted for an exported encoder."""

import json

import pytest

from cocon.errors import CheckpointError
from cocon.export.parameters import settings_of

POSE = {"backend": "torchvision", "short_side": 60}


def test_an_encoder_gets_no_input_from_another_version_of_its_backend() -> None:
    assert json.loads(settings_of("pose", {**POSE, "version": 2}))["short_side"] == 60
    with pytest.raises(CheckpointError, match="version 1 of torchvision, whose results differ"):
        settings_of("pose", POSE)


def test_a_backend_of_a_later_release_is_refused() -> None:
    with pytest.raises(CheckpointError, match="version 9 of torchvision, this is version 2"):
        settings_of("pose", {**POSE, "version": 9})
