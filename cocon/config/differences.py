"""Moved."""

from cocon.config import flat as flat  # SHIM
from cocon.config.defaults import defaults_of as defaults_of  # SHIM
from cocon.config.keys_read import differences as differences  # SHIM
