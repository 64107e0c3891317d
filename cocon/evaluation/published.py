"""Moved to :mod:`cocon.evaluation.paper`."""

from cocon.evaluation.paper import AGREEING_CLASSES, SOURCES, Published, published  # SHIM

__all__ = ["AGREEING_CLASSES", "SOURCES", "Published", "published"]
