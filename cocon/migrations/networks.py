"""Upgrades the metadata of encoders and fine-tuned classifiers, and the checkpoints of their trainings."""

from collections.abc import Mapping
from typing import Any

from cocon.migrations.extraction import with_upgraded_parameters

#: What a training was made with whose record or checkpoint lacks these keys.
WITHOUT_GLOBAL_BATCH: dict[str, Any] = {
    "pretraining.stage1.global_batch_size": None,
    "pretraining.stage2.global_batch_size": None,
}
#: What a run was made with whose checkpoints are older than these keys of the description.
UNDESCRIBED = {"version": 1, "finetune.as_authors": False, **WITHOUT_GLOBAL_BATCH}
#: The first networks did not store the normalisation of their view, and checkpoints up to 0.19.0 stored it
#: only if it differed from this one.
_FIRST_NORMALISATIONS = {
    "rgb": {"mean": [0.485, 0.456, 0.406], "std": [0.229, 0.224, 0.225]},
    "flow": {"mean": [128 / 255] * 2, "std": [127 / 255] * 2},
    "mask": {"mean": [0.0], "std": [1.0]},
    "pose": {"mean": [0.0] * 17, "std": [1.0] * 17},
}


def upgraded_network(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the metadata of a network in today's form."""
    document = with_upgraded_parameters(stored, "extraction", "followed")
    if first := _FIRST_NORMALISATIONS.get(str(document.get("view"))):
        document.setdefault("normalisation", first)
    return document


def upgraded_description(stored: Mapping[str, Any], today: Mapping[str, Any]) -> dict[str, Any]:
    """Return the description in a checkpoint with the keys that were added since.

    Args:
        stored: the description of the run that wrote the checkpoint.
        today: that of the run that may continue it. It gives the normalisation of a plugin's view.
    """
    description = dict(stored)
    if "normalisation" in today:
        unstored = {
            view: _FIRST_NORMALISATIONS.get(view, now) for view, now in today["normalisation"].items()
        }
        description["normalisation"] = unstored | stored.get("normalisation", {})
    return description
