"""Moved."""  # SHIM

from cocon.datasets.published import Extent
from cocon.datasets.registry import Source

__all__ = ["Extent", "Source"]
