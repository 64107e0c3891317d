"""SHIM."""

from cocon.shards.compare import check_videos as check  # SHIM

__all__ = ["check"]
