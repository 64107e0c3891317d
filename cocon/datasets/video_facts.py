"""Moved."""  # SHIM

from cocon.datasets.manifest import glance

__all__ = ["glance"]
