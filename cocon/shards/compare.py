"""Compares the parameters of shards: with each other, and with those that are expected."""

from collections.abc import Iterable, Mapping
from typing import Any

from cocon.config import flat
from cocon.errors import ShardError
from cocon.shards.reader import Shard
from cocon.shards.writer import VERSIONS, differing


def common_parameters(shards: Iterable[Shard]) -> dict[str, Any]:
    """The common parameters of shards of one view; differing program versions are left out.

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
    """Of each view's parameters those that change what is read from the same stored frames, as in a
    configuration."""
    sigmas = {view: common_parameters(of_view).get("sigma") for view, of_view in shards.items()}
    return {"extraction": {view: {"sigma": sigma} for view, sigma in sigmas.items() if sigma is not None}}


def differences(expected: Mapping[str, Any], found: Mapping[str, Any]) -> dict[str, str]:
    """Parameters of ``expected`` that differ in ``found``, as ``key`` to ``expected -> found``.

    Keys of nested settings are joined by a point. Additional keys of ``found`` are ignored.
    """
    theirs = flat(found)
    return {
        key: f"{value} -> {theirs.get(key, '(none)')}"
        for key, value in flat(expected).items()
        if theirs.get(key, "(none)") != value
    }
