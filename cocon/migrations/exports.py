"""Upgrades the ``config.json`` of an exported encoder, of formats 1 to 3.

Each of these formats only added keys, whose defaults describe the exports that lack them.
"""

from collections.abc import Mapping
from typing import Any

from cocon.migrations.extraction import with_upgraded_parameters


def upgraded_export(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document in today's form. People may edit it, so it can have any shape."""
    document = with_upgraded_parameters(stored, "keypoints")
    if isinstance(views := stored.get("views"), dict):
        document["views"] = {
            name: with_upgraded_parameters(view, "extraction") if isinstance(view, dict) else view
            for name, view in views.items()
        }
    return document
