"""Moved."""

from cocon.config import PROGRAM as PROGRAM  # SHIM
from cocon.config import merged as merged  # SHIM
from cocon.config.load import stacked as stacked  # SHIM
