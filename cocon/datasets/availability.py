"""Moved."""  # SHIM

from cocon.datasets.findings import check_videos

__all__ = ["check_videos"]
