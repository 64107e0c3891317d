"""Tells which corrections have changed the answers of a saved model, so that an archive computes them again.

They stand apart from :mod:`cocon.corrections.table`, since a prediction must not import the workflow.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from cocon.migrations.extraction import has_sampled_borders
from cocon.migrations.releases import number
from cocon.migrations.signals import has_furniture, has_unjoined_hands
from cocon.registry.views import view_named


def _has_learned_misread_skeletons(model: Mapping[str, Any]) -> bool:
    by_view = model.get("extraction", {})
    return any(has_furniture(parameters) or has_unjoined_hands(parameters) for parameters in by_view.values())


def _has_placed_files_wrongly(model: Mapping[str, Any]) -> bool:
    views = model.get("observed", {}).values()
    has_stretched = any(view["role"] == "view" and view.get("naming") is None for view in views)
    return has_stretched or (bool(views) and _was_saved_before(model, "0.10.0"))


def _has_read_first_series(model: Mapping[str, Any]) -> bool:
    return model.get("table", {}).get("series") == "first" or _was_saved_before(model, "0.12.0")


def _has_cut_sampled_borders(model: Mapping[str, Any]) -> bool:
    return any(map(has_sampled_borders, model.get("extraction", {}).values()))


def _was_saved_before(model: Mapping[str, Any], release: str) -> bool:
    return number(model.get("made_with", {}).get("cocon", "0")) < number(release)


#: Whether a correction touches a model, by its name. The names are part of the keys of kept results.
_TOUCHES = {
    "skeletons": _has_learned_misread_skeletons,
    "pairing": _has_placed_files_wrongly,
    "series": _has_read_first_series,
    "borders": _has_cut_sampled_borders,
}


def corrected_answers(model: Mapping[str, Any]) -> list[str]:
    """Return the names of the corrections that have changed the answers of a model, given its JSON."""
    return [name for name, touches in _TOUCHES.items() if touches(model)]


def corrected_labels(views: Iterable[str]) -> list[str]:
    """Return the names of the corrections that have changed the labels from these views, but no embedding."""
    return ["blank"] if any(not view_named(view).is_observed for view in views) else []
