"""Lets a model of release 0.9.0 read new tracks and sensors as that release has misread its training's."""

import logging
from dataclasses import replace

from cocon.errors import DatasetError
from cocon.signals.clock import SignalFile
from cocon.signals.measures import Measures

log = logging.getLogger(__name__)


def as_in_training(files: dict[str, SignalFile], measures: Measures) -> dict[str, SignalFile]:
    """Read the files as release 0.9.0 did, if only that gives the points which its model has learned."""
    if not files or not measures.options.literal:
        return files
    literal = {
        name: replace(file, options=file.options._replace(literal=True)) for name, file in files.items()
    }
    for name, file in files.items():
        if _fits(file, measures):
            break
        if _fits(literal[name], measures):
            log.warning(
                "the model was trained by a release that misread the animals or columns of files such as %s, "
                "so they are read in that way; `cocon run --new-defaults` retrains it",
                file.path,
            )
            return literal
    return files


def _fits(file: SignalFile, measures: Measures) -> bool:
    try:
        return measures.layout.holds(file.outline.layout)
    except DatasetError:
        return False
