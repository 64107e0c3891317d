"""The recipe that 0.7.0 and 0.8.0 chose for recordings: another one would replace their results."""

import statistics
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

from cocon.config import flat
from cocon.config.compat.releases import is_chosen
from cocon.config.reading import read_file
from cocon.datasets.manifest import TRAIN
from cocon.datasets.own.untrimmed.events import NONE
from cocon.datasets.registry import Listing
from cocon.registry.protocols import STEP
from cocon.workflow.recipe_choice import Choice, share_of_subject
from cocon.workflow.subjects import Subjects

_REASON = "The release that made these results chose this recipe."


def former_choice(
    results: Path,
    settings: Path,
    listing: Listing,
    step: float,
    subjects: Subjects | None,
    look: Callable[[], Subjects | None],
    has_mask: bool,
) -> Choice:
    """As the release of some results chose.

    Args:
        results: their folder.
        settings: the file that is about to be written.
        listing: of the recordings.
        step: the time step, s.
        subjects: as the user names them.
        look: finds them.
        has_mask: whether the mask is among the views.
    """
    only_quick = step < STEP and _has_only_quick_events(results, settings, listing)
    subjects, share = subjects or ("other" if only_quick else look()), share_of_subject(listing.stored)
    is_small = 0 < share < (0.2 if subjects == "persons" else 0.02)
    if subjects == "other" and has_mask and is_chosen("mask", results):
        if is_small and step < STEP:
            return Choice("recordings", _REASON, subjects, "crops")
        if 0.02 <= share < 0.125 and not only_quick:
            return Choice("recordings", _REASON, subjects, "silhouette")
    return Choice("recordings_cropped" if is_small else "recordings", _REASON, subjects)


def _has_only_quick_events(results: Path, settings: Path, listing: Listing) -> bool:
    """By the table that the stored frames were made for, whose trace is in the settings; else by this one."""
    if settings.exists() and (results / "shards").exists():
        keys, section = flat(read_file(settings, str(settings))[0] or {}), f"datasets.{results.name}"
        is_cropped = keys.get(f"recipes.{keys.get(f'{section}.recipe')}.clip.framing") == "mask"
        return is_cropped or not {"mask", "pose"} & {*keys.get(f"{section}.views", ["pose"])}
    seconds = defaultdict(list)
    for event in listing.untrimmed.events if listing.untrimmed else ():
        if event.split == TRAIN and event.label != NONE:
            seconds[event.label].append(event.end - event.start)
    return all(statistics.median(own) < 1.5 for own in seconds.values())
