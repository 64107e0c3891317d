"""Upgrades files of scores, of formats 1 and 2. The second only added videos with several labels."""

from collections.abc import Mapping
from typing import Any


def upgraded_video(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry of a video with the keys that the first files lack."""
    return {"cells": {}, "file_size": 0, "model": "", **stored}
