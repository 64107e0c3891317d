"""Upgrades files of scores, of formats 1 to 3. The later ones only added several labels, and the extent."""

from collections.abc import Mapping
from typing import Any


def upgraded_video(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry of a video in today's form."""
    video = {"cells": {}, "file_size": 0, "model": "", **stored}
    # This was no word in the names of pictures, but stood for the first series by the alphabet.
    if stored.get("reading", {}).get("series") == "first":
        video["reading"] = stored["reading"] | {"series": None}
    return video
