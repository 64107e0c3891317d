"""Moved."""  # SHIM

from cocon.datasets.findings import without_file

__all__ = ["without_file"]
