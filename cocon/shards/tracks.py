"""SHIM."""

from cocon.video.tracks import Tracks, pairs  # SHIM

__all__ = ["Tracks", "pairs"]
