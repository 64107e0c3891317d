"""Upgrades ``model.json``, of formats 1 to 11. A bundle is a model with a folder of networks.

Each of these formats only added keys, whose defaults describe the models that lack them.
"""

import functools
import logging
from collections.abc import Mapping
from typing import Any

from cocon.migrations.extraction import with_upgraded_parameters
from cocon.migrations.signals import has_unjoined_hands

log = logging.getLogger(__name__)


def upgraded_model(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document in today's form. It keeps its ``checksum``, by which other files know the model."""
    document = dict(stored)
    if by_view := stored.get("extraction"):
        document["extraction"] = with_upgraded_parameters(by_view, *by_view)
        if any(map(has_unjoined_hands, by_view.values())):
            _warn_of_other_hands(stored["dataset"])
    table = dict(stored.get("table", {}))
    # Projects from before 0.12.0 read the first series of pictures by the alphabet. Their later models noted
    # this where that series was not the one in colour.
    if table.pop("series", None):
        _warn_of_other_series(stored["dataset"])
    document["table"] = table
    return document


@functools.cache
def _warn_of_other_series(dataset: str) -> None:
    log.warning(
        "the model of %s was trained on other pictures than the colour frames of its folders, but is given "
        "the colour frames of new ones; `cocon run` in its project trains it again",
        dataset,
    )


@functools.cache
def _warn_of_other_hands(dataset: str) -> None:
    log.warning(
        "the model of %s was trained on MediaPipe's hands at the wrong depth, but is given new ones at the "
        "depth of the wrists; `cocon run` in its project trains it again",
        dataset,
    )
