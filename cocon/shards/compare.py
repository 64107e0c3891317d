"""Compares the parameters of shards: with each other, and with those that are expected."""

from collections.abc import Iterable, Mapping
from typing import Any

from cocon.config import flat
from cocon.errors import ShardError
from cocon.shards.reader import Shard
from cocon.shards.writer import VERSIONS, differing


def common_parameters(shards: Iterable[Shard]) -> dict[str, Any]:
    """Return the parameters that all shards of one view share, without library versions that differ.

    Raises:
        ShardError: the shards were extracted with different settings.
    """
    first, *others = shards
    common = dict(first.parameters)
    for other in others:
        different = differing(first.view, first.parameters, other.parameters)
        if settings := different - {*VERSIONS}:
            raise ShardError(
                f"{first.path} and {other.path} were extracted with different settings: "
                + ", ".join(sorted(settings)),
                "extract the view again, all of it with the same settings",
            )
        for key in different:
            common.pop(key, None)
    return common


def read_with(shards: Mapping[str, Iterable[Shard]]) -> dict[str, Any]:
    """Return the shards' settings that affect reading (the heatmaps' sigma), nested as in a recipe."""
    sigmas = {view: common_parameters(view_shards).get("sigma") for view, view_shards in shards.items()}
    return {"extraction": {view: {"sigma": sigma} for view, sigma in sigmas.items() if sigma is not None}}


def differences(expected: Mapping[str, Any], found: Mapping[str, Any]) -> dict[str, str]:
    """Return the text ``expected -> found`` for each parameter that differs, by dotted key.

    Keys that only ``found`` has are ignored.
    """
    actual = flat(found)
    return {
        key: f"{value} -> {actual.get(key, '(none)')}"
        for key, value in flat(expected).items()
        if actual.get(key, "(none)") != value
    }
