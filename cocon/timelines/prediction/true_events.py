"""Reads the table that a model's timelines are scored on, in the way that its training table was read."""

import logging
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cocon.config.schema import Columns
from cocon.errors import ConfigError, DatasetError
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.listing import annotated_time

log = logging.getLogger(__name__)


def true_events(
    folder: Path,
    table: Path,
    training: Mapping[str, Any],
    columns: Mapping[str, Any] | None = None,
    unmarked: str | None = None,
) -> dict[Path, list[Event]]:
    """Return the events and the background of each annotated recording, by its resolved path.

    Args:
        folder: the folder of the recordings.
        table: their annotations.
        training: how the training table was read; the entry ``table`` of ``model.json``.
        columns: overrides the column names of the training.
        unmarked: overrides what time without an event means: auto, background or unknown.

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
    training_columns = Columns().changed_by(training["columns"])
    # The table may have other observers than the training's, or come from another tool.
    without_observers = training_columns.changed_by({"observer": "", "reference": ""})
    errors: list[DatasetError] = []
    for candidate in dict.fromkeys([training_columns, without_observers, Columns()]):
        try:
            events = annotated_time(folder, table, candidate, meaning)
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
