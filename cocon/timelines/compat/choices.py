"""Repeats what 0.7.0 and 0.8.0 chose for recordings, so that their projects are not computed again."""

import statistics
from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path

from cocon.config import flat, merged
from cocon.config.compat.releases import is_chosen, number, release_for
from cocon.config.reading import read_file
from cocon.config.schema import Config
from cocon.datasets.manifest import TRAIN
from cocon.datasets.own.subjects import Subjects, share_of_subject
from cocon.registry.protocols import STEP
from cocon.registry.views import WHOLE
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.workflow.recipe_choice import OF_RECORDINGS, choice_for
from cocon.workflow.setup.recipe_choice import Choice, without_persons

_CROPPED = "recordings_cropped"
#: share of the picture below which animals and persons, respectively, were cropped
_SMALL = 0.02
_SMALL_PERSONS = 0.2
#: a class counted as quick if its median event lasted fewer seconds than this
_SLOW = 1.5


def former_choice(
    config: Config,
    name: str,
    listing: Untrimmed,
    results: Path,
    stored: Path | None,
    step: float,
    subjects: Subjects | None,
    look: Callable[[], Subjects | None],
) -> Choice:
    """Return what the project's release chose in the place of :func:`choice_for`.

    Args:
        config: the program's configuration.
        name: the name of the data set.
        listing: its recordings and events.
        results: its folder of results.
        stored: the settings that its shards were made with, if there are both.
        step: its time step, in seconds.
        subjects: what the recordings show, if the user has said so.
        look: finds the subjects in the recordings otherwise.
    """
    only_quick = step < STEP and _was_only_quick(listing.events, stored, name)
    subjects = subjects or ("other" if only_quick else look())
    has_masks = is_chosen("mask", results)
    share = share_of_subject(listing.stored)
    is_small = 0 < share < (_SMALL_PERSONS if subjects == "persons" else _SMALL)
    may_have_mask = subjects == "other" and has_masks and "mask" in config.views
    if may_have_mask and (step < STEP if is_small else not only_quick):
        return choice_for(config, name, listing.stored, subjects, share)
    recipe = _CROPPED if is_small else OF_RECORDINGS
    settings = without_persons(config, name, recipe, listing.stored)[1] if subjects == "other" else {}
    if settings and is_small and has_masks:
        settings = merged(settings, {"recipes": {recipe: {"evaluation": {"motion": True}}}})
    reason = "The release that began this project has chosen so."
    return reason, merged({"datasets": {name: {"recipe": recipe}}}, settings)


def former_whole_views(config: Config, dataset: str, views: Sequence[str]) -> dict[str, str]:
    """Return the uncropped views that 0.8.0 added to crops of persons, with their encoders' views."""
    if config.recipe_of(dataset).clip.follows != "pose" or number(release_for(config, dataset)) > (0, 8, 0):
        return {}
    return {name: view for view, name in WHOLE.items() if view in views}


def _was_only_quick(events: Sequence[Event], stored: Path | None, name: str) -> bool:
    """Return whether all classes had short events, by the ``stored`` settings or else by the table."""
    if stored:
        keys = flat(read_file(stored, str(stored))[0] or {})
        is_cropped = keys.get(f"recipes.{keys.get(f'datasets.{name}.recipe')}.clip.framing") == "mask"
        return is_cropped or not {"mask", "pose"} & {*keys.get(f"datasets.{name}.views", ["pose"])}
    seconds = defaultdict(list)
    for event in events:
        if event.split == TRAIN and event.label != NONE:
            seconds[event.label].append(event.end - event.start)
    return all(statistics.median(durations) < _SLOW for durations in seconds.values())
