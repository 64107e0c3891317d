"""Tells a project of release 0.9.0 if that release has misread its tracks, its sensors or their events."""

import logging
import math
from collections.abc import Iterator

from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError
from cocon.signals.clock import SignalFile
from cocon.signals.swaps import FREQUENT_SWAPS
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.timelines.annotations import read
from cocon.timelines.recordings.listing import Untrimmed, list_untrimmed
from cocon.workflow.project import Project

log = logging.getLogger(__name__)

#: Times that differ by fewer seconds are the same.
_SAME_TIME = 0.05


def warn_of_misreading(project: Project, dataset: str) -> None:
    """Log the :func:`misreading_notice` of a data set, if it has one."""
    settings = project.config.datasets.get(dataset)
    if not (isinstance(settings, FolderDataset) and settings.legacy_signals and settings.observed):
        return
    listing = project.lists.listing(dataset)
    if isinstance(listing, Untrimmed) and (notice := misreading_notice(dataset, settings, listing)):
        log.warning("%s", printable(notice))


def misreading_notice(name: str, settings: FolderDataset, listing: Untrimmed) -> str:
    """Return a sentence on the first thing that a new project would read differently; "" if there is none.

    Args:
        name: the name of the data set.
        settings: its section of the configuration.
        listing: its recordings, as the project reads them.
    """
    # The notes on a reading of the events that the project does not use would only confuse.
    read.log.disabled = True
    try:
        current = list_untrimmed(settings.model_copy(update={"legacy_signals": False}))
        fault = next(_differences(listing, current), "")
    except DatasetError as error:
        fault = error.message
    finally:
        read.log.disabled = False
    if not fault:
        return ""
    return (
        f"{name} was misread by the release that made it: {fault}. Its results stay as they are; "
        "`cocon run` with --new-defaults rereads the files and retrains"
    )


def _differences(kept: Untrimmed, current: Untrimmed) -> Iterator[str]:
    for view, (files, _) in kept.observed.items():
        for recording, file in files.items():
            yield from _file_differences(file, current.observed[view].files[recording])
    for old, new in zip(kept.events, current.events, strict=False):
        if abs(old.start - new.start) > _SAME_TIME:
            yield f"the events of {old.recording} seem to be times of day, and were counted from its start"


def _file_differences(kept: SignalFile, current: SignalFile) -> Iterator[str]:
    old = kept.outline
    new = current.outline
    if kept.path != current.path and old.checksum != new.checksum:
        yield f"{current.path} is newer than the file that was read, and differs from it"
    if len(old.layout.individuals) != len(new.layout.individuals):
        yield f"{kept.path} has {len(new.layout.individuals)} individuals, not {len(old.layout.individuals)}"
    if old.layout.dimensions != new.layout.dimensions:
        yield f"the keypoints of {kept.path} were mistaken for channels"
    if len(old.layout.columns) > len(new.layout.columns):
        columns = [column for column in new.details.left_out if column not in old.details.left_out]
        yield f"{listed(columns)} of {kept.path} was used for training, and is not a measurement"
    if not all(
        math.isclose(*times, abs_tol=_SAME_TIME) for times in zip(kept.extent, current.extent, strict=True)
    ):
        yield "{} runs from {:g} to {:g} s, not from {:g} to {:g} s".format(
            kept.path, *current.extent, *kept.extent
        )
    if new.swap_share > FREQUENT_SWAPS:
        yield f"the animals of {kept.path} often swap their identities, which was not repaired"
