"""Reads and compares the extraction parameters of shards."""

from collections.abc import Iterable, Mapping
from typing import Any

from cocon.config.differences import flat
from cocon.config.schema import Extraction
from cocon.errors import ShardError
from cocon.shards.reader import Shard

VERSIONS = ("opencv",)
"""Parameters that are program versions, not settings."""

_ABSENT = "(none)"


def common_parameters(shards: Iterable[Shard]) -> dict[str, Any]:
    """The common parameters of shards of one view; differing program versions are left out.

    Raises:
        ShardError: the shards were extracted with different settings.
    """
    first, *others = shards
    common = dict(first.parameters)
    for other in others:
        ours, theirs = essential(first.view, first.parameters), essential(other.view, other.parameters)
        different = {key for key in ours | theirs if ours.get(key, _ABSENT) != theirs.get(key, _ABSENT)}
        settings = [key for key in different if key not in VERSIONS]
        if settings:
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


def essential(view: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """The parameters that differ from the defaults of the configuration, keys of sections joined by a point.

    A key added by a later version of the program is at its default in shards without it.
    """
    section = getattr(Extraction(), view, None)
    defaults = flat(section.model_dump(mode="json", by_alias=True)) if section else {}
    return {
        key: value for key, value in flat(parameters).items() if key not in defaults or defaults[key] != value
    }


def differences(expected: Mapping[str, Any], found: Mapping[str, Any]) -> dict[str, str]:
    """Parameters of ``expected`` that differ in ``found``, as ``key`` to ``expected -> found``.

    Keys of nested settings are joined by a point. Additional keys of ``found`` are ignored.
    """
    theirs = flat(found)
    return {
        key: f"{value} -> {theirs.get(key, _ABSENT)}"
        for key, value in flat(expected).items()
        if theirs.get(key, _ABSENT) != value
    }
