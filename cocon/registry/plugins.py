"""Loads plugins: modules whose import adds entries to the tables.

A table may therefore grow after it was imported. Read it when it is needed, and keep no copy of it.
"""

import importlib
import importlib.util
import sys

#: Our own plugins. The pipeline also works if their packages have been deleted.
BUILT_IN = ("cocon.timelines.plugin", "cocon.inference.plugin", "cocon.labelling.plugin")


def load_built_in() -> None:
    """Import those of our own plugins that are present."""
    for name in BUILT_IN:
        package = name.rpartition(".")[0]
        if name in sys.modules or importlib.util.find_spec(package):
            importlib.import_module(name)
