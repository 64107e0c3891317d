"""Two documents of settings, compared key by key."""

from collections.abc import Mapping
from typing import Any

from cocon.config.schema import Recipe, Training

_SECTIONS = frozenset({"extraction", "clip", "network", "pretraining", "evaluation"})


def flat(document: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """The values of a document by their dotted keys."""
    found: dict[str, Any] = {}
    for key, value in document.items():
        if isinstance(value, Mapping):
            found |= flat(value, f"{prefix}{key}.")
        else:
            found[f"{prefix}{key}"] = list(value) if isinstance(value, tuple) else value
    return found


def defaults_of(recipe: Recipe | None = None) -> dict[str, Any]:
    """The values of a recipe by their dotted keys; without one, all defaults."""
    return flat((recipe or Recipe()).model_dump(mode="json", by_alias=True))


def differences(
    then: Mapping[str, Any], now: Mapping[str, Any], usual: Mapping[str, Any], *, complete: bool = False
) -> dict[str, tuple[Any, Any]]:
    """The keys of ``now`` that had another value ``then``, with both values.

    Keys of ``then`` alone do not count: what reads them was chosen by another key, which differs as well.

    Args:
        then: what a result was made with; a key of a recipe that it lacks had its default.
        now: what it would be made with.
        usual: the defaults of a recipe, by dotted key.
        complete: whether a key that is none of a recipe's counts where ``then`` lacks it.
    """
    was, found = flat(then), {}
    for key, value in flat(now).items():
        if key not in was and key.partition(".")[0] not in _SECTIONS and not complete:
            continue
        places = (was, key), (was, _of_all_views(key)), (usual, key), (usual, _of_all_views(key))
        before = next((values[name] for values, name in places if name in values), None)
        # In 0.1.0 all results have these values, written out: they were the defaults.
        unset = Training.as_default.get(key.rpartition(".")[2], value) == before
        if before != value and not (unset and value == usual.get(key)):
            found[key] = (before, value)
    return found


def _of_all_views(key: str) -> str:
    """The key of ``network`` that counts where a view has none of its own."""
    section, _, rest = key.partition(".views.")
    return f"{section}.{rest.partition('.')[2]}"
