"""Reads the table that a model's timelines are scored on, in the way that its training table was read."""

import logging
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cocon.config.schema import Columns
from cocon.datasets.own.untrimmed.events import Event
from cocon.datasets.own.untrimmed.listing import annotated_time
from cocon.errors import ConfigError, DatasetError

log = logging.getLogger(__name__)


def true_events(
    folder: Path,
    table: Path,
    training: Mapping[str, Any],
    columns: Mapping[str, Any] | None = None,
    unmarked: str | None = None,
) -> dict[Path, list[Event]]:
    """The events and the background of each annotated recording, by its resolved path.

    Args:
        folder: of the recordings.
        table: their annotations.
        training: ``table`` of ``model.json``.
        columns: in place of the training's.
        unmarked: in place of the training's.

    Raises:
        CoConError: an argument, the folder or the table has a fault.
    """
    if unmarked not in (None, "auto", "background", "unknown"):
        raise ConfigError(f"unmarked is '{unmarked}'", "choose auto, background or unknown")
    if not unmarked and "unmarked" in training:
        log.info("unmarked time is %s, as in training; --unmarked changes this", training["unmarked"])
    meaning = unmarked or training.get("unmarked", "auto")
    if columns or "columns" not in training:
        return annotated_time(folder, table, Columns().changed_by(columns), meaning)
    trained, errors = Columns().changed_by(training["columns"]), list[DatasetError]()
    # It may have other observers than the training's table, or come from another tool.
    for tried in dict.fromkeys([trained, trained.changed_by({"observer": "", "reference": ""}), Columns()]):
        try:
            events = annotated_time(folder, table, tried, meaning)
        except DatasetError as error:
            errors.append(error)
            continue
        if errors:
            text = "the usual columns are read, since those of the training do not fit: %s"
            log.warning(text, errors[0].message)
        else:
            log.info("the columns of %s are read as in training; --column changes this", table)
        return events
    raise errors[0]
