"""SHIM."""

from cocon.shards.compare import common_parameters, differences, read_with  # SHIM
from cocon.shards.writer import VERSIONS, essential  # SHIM

__all__ = ["VERSIONS", "common_parameters", "differences", "essential", "read_with"]
