"""What 0.7.0 and 0.8.0 chose for recordings: their projects must not be computed again."""

import statistics
from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path

from cocon.config import flat, merged
from cocon.config.compat.releases import is_chosen, number, release_for
from cocon.config.reading import read_file
from cocon.config.schema import Config
from cocon.datasets.manifest import TRAIN
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.registry import Listing
from cocon.registry.protocols import STEP
from cocon.registry.views import WHOLE
from cocon.workflow.recipe_choice import OF_RECORDINGS, Choice, choice_for, without_persons
from cocon.workflow.subjects import Subjects, share_of_subject

_CROPPED = "recordings_cropped"
#: share of the picture below which a subject was cropped, and persons were
_SMALL, _SMALL_PERSONS = 0.02, 0.2
#: s; a class whose events usually last less was quick
_SLOW = 1.5


def former_choice(
    config: Config,
    name: str,
    listing: Listing,
    results: Path,
    stored: Path | None,
    step: float,
    subjects: Subjects | None,
    look: Callable[[], Subjects | None],
) -> Choice:
    """What their release chose in the place of :func:`choice_for`.

    Args:
        config: the program's configuration.
        name: of the data set.
        listing: of its recordings.
        results: its folder of results.
        stored: the settings that its shards were made with, if there are both.
        step: its time step, s.
        subjects: as the user gives them.
        look: finds them otherwise.
    """
    assert listing.untrimmed
    only_quick = step < STEP and _was_only_quick(listing.untrimmed.events, stored, name)
    subjects, has_masks = subjects or ("other" if only_quick else look()), is_chosen("mask", results)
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
    """The views of the whole picture that stood beside crops of persons, each with that of its encoder."""
    if config.recipe_of(dataset).clip.follows != "pose" or number(release_for(config, dataset)) > (0, 8, 0):
        return {}
    return {name: view for view, name in WHOLE.items() if view in views}


def _was_only_quick(events: Sequence[Event], stored: Path | None, name: str) -> bool:
    """Whether every class was quick: by the settings that the shards were ``stored`` with, or the table."""
    if stored:
        keys = flat(read_file(stored, str(stored))[0] or {})
        is_cropped = keys.get(f"recipes.{keys.get(f'datasets.{name}.recipe')}.clip.framing") == "mask"
        return is_cropped or not {"mask", "pose"} & {*keys.get(f"datasets.{name}.views", ["pose"])}
    seconds = defaultdict(list)
    for event in events:
        if event.split == TRAIN and event.label != NONE:
            seconds[event.label].append(event.end - event.start)
    return all(statistics.median(own) < _SLOW for own in seconds.values())
