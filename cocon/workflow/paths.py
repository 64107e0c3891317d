"""SHIM."""

from cocon.workflow.project import ENSEMBLE, Paths  # SHIM

__all__ = ["ENSEMBLE", "Paths"]
