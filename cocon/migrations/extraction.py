"""Upgrades the parameters of a view's extraction, which shards, networks, exports and models all store."""

from collections.abc import Mapping
from typing import Any


def upgraded_parameters(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the parameters of one view in today's form.

    Borders are always cut by today's rule. A pretrained network stays the one that was used.
    """
    parameters = dict(stored)
    parameters.pop("legacy_borders", None)
    if parameters.get("cut_borders"):
        parameters["empty_borders"] = True
    # From 0.14.0 to 0.19.0, this key stood for both corrections of the networks. Before, they had neither.
    if not parameters.pop("legacy_networks", True):
        if parameters.get("precision") != "float32":
            parameters["exact_first_layers"] = True
        if "video" in parameters:
            parameters["pooled_norm"] = True
    return parameters


def has_sampled_borders(stored: Mapping[str, Any]) -> bool:
    """Return whether stored parameters say that borders were judged on 12 frames of a file, as in 0.17.0."""
    were_checked = stored.get("empty_borders") or stored.get("legacy_borders") is False
    return bool(stored.get("cut_borders")) and not were_checked


def with_upgraded_parameters(document: Mapping[str, Any], *keys: str) -> dict[str, Any]:
    """Return a document with upgraded parameters under these keys. What is damaged is left to its opener."""
    upgraded = dict(document)
    for key in keys:
        if isinstance(document.get(key), dict):
            upgraded[key] = upgraded_parameters(document[key])
    return upgraded
