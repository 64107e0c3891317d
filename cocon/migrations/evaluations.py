"""Upgrades summaries, audits and the metadata of fine-tuned classifiers."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

#: Such notes once named the views of an ensemble. The tables have their weights.
_VIEWS_OF_ENSEMBLE = ": the ensemble is of "


def upgraded_summary(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the content of a ``summary.json`` in today's form, without the notes that are no warnings."""
    notes = [note for note in stored.get("notes", ()) if _VIEWS_OF_ENSEMBLE not in note]
    document = {**stored, "notes": notes}
    by_class = document.pop("by_class", None)
    if by_class and not counts_training_clips(stored):
        document["by_class"] = _without(by_class, "with_training")
    return document


def counts_training_clips(summary: Mapping[str, Any]) -> bool:
    """Return whether a summary's classes were also judged by folds of training clips, as up to 0.19.0."""
    by_class = summary.get("by_class") or {}
    return any(counts.get("with_training") for counts in by_class.get("classes", ()))


def _without(stored: Any, key: str) -> Any:
    """Return a part of a JSON document without one key, at any depth."""
    if isinstance(stored, dict):
        return {name: _without(value, key) for name, value in stored.items() if name != key}
    return [_without(value, key) for value in stored] if isinstance(stored, list) else stored


def upgraded_audit(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the content of an ``audit.json`` with a learning curve only if that is of training folds.

    Curves of test videos and of unlabelled ones lacked the model's self-training.
    """
    stored = {key: value for key, value in stored.items() if key != "held_out"}  # up to 0.19.0
    curve = stored.get("learning_curve", ())
    if all("on" not in point or point["on"] == "folds" for point in curve):
        return dict(stored)
    return {**stored, "learning_curve": []}


def training_shard(classifier: Path, dataset: str, view: str) -> Path | None:
    """Return a shard of the project that a classifier lies in. The first ones lack its parameters."""
    projects = [folder for folder in classifier.resolve().parents[:6] if folder.name == dataset]
    files = (shard for folder in projects for shard in sorted(folder.glob(f"shards/{view}/[0-9]*.h5")))
    return next(files, None)
