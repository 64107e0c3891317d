"""Upgrades the results of a project of recordings: ``events.json`` and ``motifs.json``."""

from collections.abc import Mapping
from typing import Any

#: Up to 0.8.0, a classifier could label time for itself, and could have a temporal network.
_OF_RETIRED_METHODS = {"self_labelled", "temporal_network"}


def upgraded_evaluation(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document of ``events.json`` in today's form."""
    document = dict(stored)
    document.pop("events_first", None)  # up to 0.19.0, the test time could favour events
    for name in ("delivered", "fast"):
        if isinstance(classifier := stored.get(name), dict):
            document[name] = {
                key: value for key, value in classifier.items() if key not in _OF_RETIRED_METHODS
            }
    return document


def upgraded_motifs(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document of ``motifs.json`` in today's form. 0.10.0 numbered its motifs without gaps."""
    return {**stored, "highest_number": stored.get("highest_number") or len(stored["motifs"])}
