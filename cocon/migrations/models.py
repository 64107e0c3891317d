"""Upgrades ``model.json``, of formats 1 to 11. A bundle is a model with a folder of networks.

Each of these formats only added keys, whose defaults describe the models that lack them.
"""

from collections.abc import Mapping
from typing import Any

from cocon.migrations.extraction import with_upgraded_parameters
from cocon.migrations.signals import has_unjoined_hands
from cocon.registry.views import by_origin


def upgraded_model(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document in today's form. It keeps its ``checksum``, by which other files know the model."""
    document = dict(stored)
    by_view = stored.get("extraction") or {}
    if by_view:
        document["extraction"] = with_upgraded_parameters(by_view, *by_view)
    misread = [view for view, parameters in by_view.items() if has_unjoined_hands(parameters)]
    table = dict(stored.get("table", {}))
    # Projects from before 0.12.0 read the first series of pictures by the alphabet. Their later models noted
    # this where that series was not the one in colour.
    if table.pop("series", None):
        misread += by_origin(by_view).get("", ())
    document["table"] = table
    document.setdefault("misread", misread)
    return document
