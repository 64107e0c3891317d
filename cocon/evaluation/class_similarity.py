"""Moved to :mod:`cocon.evaluation.relations`."""

from cocon.evaluation.relations import likeness as likeness  # SHIM
