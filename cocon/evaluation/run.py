"""Moved to :mod:`cocon.evaluation.splits`."""

from cocon.evaluation.splits import groups_in as groups_in  # SHIM
